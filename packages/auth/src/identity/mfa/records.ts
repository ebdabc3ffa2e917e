import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type MfaConfig,
  mfaConfigCodec,
  type MfaSecret,
  mfaSecretsCodec,
  type PendingLogin,
  pendingLoginCodec,
} from '../facts.generated.ts';
import { mfaConfigStorageKey, mfaSecretsStorageKey, pendingLoginStorageKey } from './keys.ts';

type PointReader = Pick<ReadableState, 'get'>;

const decodeConfig = memoizeParser((bytes): MfaConfig => mfaConfigCodec.decode(bytes));

/** Reads a namespace's MFA methods and enforcements from the state of its identity mount. */
export function readMfaConfig(state: PointReader): MfaConfig {
  const stored = state.get(mfaConfigStorageKey);
  return stored === undefined ? mfaConfigCodec.initial : decodeConfig(stored);
}

export function readMfaSecrets(state: PointReader, entityId: string): readonly MfaSecret[] {
  const stored = state.get(mfaSecretsStorageKey(entityId));
  return stored === undefined ? [] : mfaSecretsCodec.decode(stored).secrets;
}

export function readPendingLogin(state: PointReader, id: string): PendingLogin | undefined {
  const stored = state.get(pendingLoginStorageKey(id));
  return stored === undefined ? undefined : pendingLoginCodec.decode(stored);
}
