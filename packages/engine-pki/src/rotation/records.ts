import type { ReadableState } from '@lockstep/contract/state';
import {
  type RotationConfig,
  rotationConfigCodec,
  type RotationProgress,
  rotationProgressCodec,
} from '../facts.generated.ts';
import { rotationConfigKey, rotationStorageKey } from '../keys.ts';

export function readRotationConfig(state: Pick<ReadableState, 'get'>): RotationConfig {
  const stored = state.get(rotationConfigKey);
  return stored === undefined ? { ...rotationConfigCodec.initial, parent: 'self' } : rotationConfigCodec.decode(stored);
}

export function readRotationProgress(state: Pick<ReadableState, 'get'>): RotationProgress {
  const stored = state.get(rotationStorageKey);
  return stored === undefined ? rotationProgressCodec.initial : rotationProgressCodec.decode(stored);
}

/** Reports whether another mount signs the successors. `parent` is then its path. */
export const hasParentMount = ({ parent }: RotationConfig): boolean => parent !== 'self' && parent !== 'external';
