import { readTimedRecord, shiftFieldsBack } from '@lockstep/contract/cluster-time';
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

type PointReader = Pick<ReadableState, 'get' | 'rewoundMs'>;

const decodeConfig = memoizeParser((bytes): MfaConfig => mfaConfigCodec.decode(bytes));

/** Reads a namespace's MFA methods and enforcements from the state of its identity mount. */
export function readMfaConfig(state: Pick<ReadableState, 'get'>): MfaConfig {
  const stored = state.get(mfaConfigStorageKey);
  return stored === undefined ? mfaConfigCodec.initial : decodeConfig(stored);
}

export function readMfaSecrets(state: PointReader, entityId: string): readonly MfaSecret[] {
  const stored = state.get(mfaSecretsStorageKey(entityId));
  if (stored === undefined) return [];
  const rewoundMs = state.rewoundMs(mfaSecretsStorageKey(entityId));
  const { secrets } = mfaSecretsCodec.decode(stored);
  return secrets.map((secret) => shiftFieldsBack(secret, ['createdMs', 'lockedUntilMs'], rewoundMs));
}

export function readPendingLogin(state: PointReader, id: string): PendingLogin | undefined {
  return readTimedRecord(state, pendingLoginStorageKey(id), pendingLoginCodec.decode, ['expiresMs']);
}

/** Returns the IDs of an entity's pending logins, oldest first. */
export function readPendingLoginIds(state: PointReader, entityId: string): readonly string[] {
  const stored = state.get(pendingLoginIdsStorageKey(entityId));
  return stored === undefined ? [] : pendingLoginIdsCodec.decode(stored).ids;
}
