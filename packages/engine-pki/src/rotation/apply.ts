import type { FactApplyContext } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { MountCondition } from '@lockstep/contract/mount-condition';
import type { WritableState } from '@lockstep/contract/state';
import { applyBundleReportFact } from '@lockstep/x509/bundle-reports';
import { delegationCodec, rotationConfigCodec, rotationProgressCodec } from '../facts.generated.ts';
import type { RotationFact } from '../facts.ts';
import { delegationPrefix, rotationConfigKey, rotationStorageKey } from '../keys.ts';
import { readRotationConfig } from './records.ts';
import { decodeRotationState, type RotationState } from './state.ts';

export function applyRotationFact(state: WritableState, fact: RotationFact): undefined {
  switch (fact.type) {
    case 'rotationConfigured':
      state.put(rotationConfigKey, rotationConfigCodec.encode(fact));
      return undefined;
    case 'rotationAdvanced': {
      const progress = decodeRotationState(fact);
      state.put(rotationStorageKey, rotationProgressCodec.encode(fact));
      state.wake(rotationStorageKey, progress.dueMs);
      state.setCondition('rotation', findCondition(state, progress));
      return undefined;
    }
    case 'delegationWritten':
      assert(fact.delegation !== undefined, 'the delegation must be present');
      state.put(delegationPrefix + fact.name, delegationCodec.encode(fact.delegation));
      return undefined;
    case 'delegationDeleted':
      state.delete(delegationPrefix + fact.name);
      return undefined;
    case 'bundleReported':
      return applyBundleReportFact(state, fact);
    default:
      fact satisfies never;
      return undefined;
  }
}

function findCondition(state: WritableState, { problem, next }: RotationState): MountCondition | undefined {
  if (problem !== undefined) return 'rotation-blocked';
  return next?.stage === 'awaiting-signature' && readRotationConfig(state).isEnabled ? 'awaiting-signature' : undefined;
}

/**
 * Makes rotation examine the issuers after any change to them, so that no other handler has to know about it. Rotation's
 * own transactions end with `rotationAdvanced`, which sets the timer again.
 */
export function wakeRotation(state: WritableState, at: FactApplyContext): void {
  if (state.get(rotationStorageKey) !== undefined) state.wake(rotationStorageKey, at.timeMs);
}
