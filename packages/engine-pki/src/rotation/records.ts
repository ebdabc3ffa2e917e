import { shiftTimeBack } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { isMisdated } from '@lockstep/x509/ca-time';
import { type Issuer, type RotationConfig, rotationConfigCodec, rotationProgressCodec } from '../facts.generated.ts';
import { rotationConfigKey, rotationStorageKey } from '../keys.ts';
import { decodeRotationState, type RotationState } from './state.ts';

export function readRotationConfig(state: Pick<ReadableState, 'get'>): RotationConfig {
  const stored = state.get(rotationConfigKey);
  return stored === undefined ? { ...rotationConfigCodec.initial, parent: 'self' } : rotationConfigCodec.decode(stored);
}

const initialState = decodeRotationState(rotationProgressCodec.initial);
const parseState = memoizeParser((bytes) => decodeRotationState(rotationProgressCodec.decode(bytes)));

export function readRotationState(state: Pick<ReadableState, 'get'>): RotationState {
  const stored = state.get(rotationStorageKey);
  return stored === undefined ? initialState : parseState(stored);
}

/** Like {@link readRotationState}, but each grace period keeps the remaining time that it had before a rewind. */
export function readRewoundRotationState(call: Call): RotationState {
  const stored = readRotationState(call.state);
  const rewoundMs = call.state.rewoundMs(rotationStorageKey);
  const taints = stored.taints.map((taint) =>
    taint.stage === 'replaced' ? { ...taint, revokeAtMs: shiftTimeBack(taint.revokeAtMs, rewoundMs) } : taint,
  );
  return { ...stored, taints };
}

/** Reports whether rotation manages an issuer, and a rewind has left it dated in the future. */
export const isMisdatedIssuer = (
  call: Call,
  { id, issuer }: { readonly id: string; readonly issuer: { readonly certificate: { readonly notBeforeMs: number } } },
): boolean =>
  isMisdated(call, issuer.certificate.notBeforeMs) &&
  readRotationState(call.state).retirements.some(({ issuerId }) => issuerId === id);

/** Reports whether another mount signs the successors. `parent` is then its path. */
export const hasParentMount = ({ parent }: RotationConfig): boolean => parent !== 'self' && parent !== 'external';

/**
 * Reports whether a rotation awaits the external CA, and `issuer` has the successor's key or, as in its chain, no key.
 */
export function isAwaitedByRotation(issuer: Issuer | undefined, state: Pick<ReadableState, 'get'>): boolean {
  const { next } = readRotationState(state);
  return next?.stage === 'awaiting-signature' && (issuer?.keyId === next.keyId || issuer?.keyId === '');
}
