import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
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

/** Reports whether another mount signs the successors. `parent` is then its path. */
export const hasParentMount = ({ parent }: RotationConfig): boolean => parent !== 'self' && parent !== 'external';

/** Reports whether a rotation awaits the external CA, and `issuer` has the successor's key or, as in its chain, no key. */
export function isAwaitedByRotation(issuer: Issuer | undefined, state: Pick<ReadableState, 'get'>): boolean {
  const { next } = readRotationState(state);
  return next?.stage === 'awaiting-signature' && (issuer?.keyId === next.keyId || issuer?.keyId === '');
}
