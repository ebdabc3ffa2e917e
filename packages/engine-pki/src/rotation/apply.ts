import type { FactApplyContext } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { MountCondition } from '@lockstep/contract/mount-condition';
import type { WritableState } from '@lockstep/contract/state';
import { applyBundleReportFact } from '@lockstep/x509/bundle-reports';
import { readCrlSigning } from '../external-keys/records.ts';
import {
  childCertifiedCodec,
  delegationCodec,
  rotationConfigCodec,
  rotationProgressCodec,
} from '../facts.generated.ts';
import type { RotationFact } from '../facts.ts';
import { childCaPrefix, delegationPrefix, rotationConfigKey, rotationStorageKey } from '../keys.ts';
import { readRotationConfig, readRotationState } from './records.ts';
import { decodeRotationState } from './state.ts';

export function applyRotationFact(state: WritableState, fact: RotationFact): undefined {
  switch (fact.type) {
    case 'rotationConfigured':
      state.put(rotationConfigKey, rotationConfigCodec.encode(fact));
      return undefined;
    case 'rotationAdvanced': {
      state.put(rotationStorageKey, rotationProgressCodec.encode(fact));
      state.wake(rotationStorageKey, decodeRotationState(fact).dueMs);
      return updateCondition(state);
    }
    case 'delegationWritten':
      assert(fact.delegation !== undefined, 'the delegation must be present');
      state.put(delegationPrefix + fact.name, delegationCodec.encode(fact.delegation));
      return undefined;
    case 'delegationDeleted':
      state.delete(delegationPrefix + fact.name);
      if (state.get(childCaPrefix + fact.name) !== undefined) state.delete(childCaPrefix + fact.name);
      return undefined;
    case 'childCertified':
      state.put(childCaPrefix + fact.name, childCertifiedCodec.encode(fact));
      return undefined;
    case 'bundleReported':
      return applyBundleReportFact(state, fact);
    default:
      fact satisfies never;
      return undefined;
  }
}

/** Reports the most urgent of the conditions that `rotation` explains. */
export function updateCondition(state: WritableState): undefined {
  state.setCondition('rotation', findCondition(state));
  return undefined;
}

function findCondition(state: WritableState): MountCondition | undefined {
  const { problem, next, awaitsKey } = readRotationState(state);
  const signing = readCrlSigning(state);
  if (signing?.problem) return signing.isBudgetLow ? 'outage-budget-low' : 'external-key-failing';
  if (problem !== undefined) return 'rotation-blocked';
  if (awaitsKey) return 'awaiting-key';
  return next?.stage === 'awaiting-signature' && readRotationConfig(state).isEnabled ? 'awaiting-signature' : undefined;
}

/**
 * Makes rotation examine the issuers after any change to them, so that no other handler has to know about it.
 * Rotation's own transactions end with `rotationAdvanced`, which sets the timer again.
 */
export function wakeRotation(state: WritableState, at: FactApplyContext): void {
  if (state.get(rotationStorageKey) !== undefined) state.wake(rotationStorageKey, at.timeMs);
}
