import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type MfaConfig,
  mfaConfigCodec,
  type MfaSecret,
  mfaSecretsCodec,
  type PendingLogin,
  pendingLoginCodec,
  pendingLoginIdsCodec,
} from '../facts.generated.ts';
import {
  mfaConfigStorageKey,
  mfaSecretsStorageKey,
  pendingLoginIdsStorageKey,
  pendingLoginStorageKey,
} from './keys.ts';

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

/** Returns the IDs of an entity's pending logins, oldest first. */
export function readPendingLoginIds(state: PointReader, entityId: string): readonly string[] {
  const stored = state.get(pendingLoginIdsStorageKey(entityId));
  return stored === undefined ? [] : pendingLoginIdsCodec.decode(stored).ids;
}
