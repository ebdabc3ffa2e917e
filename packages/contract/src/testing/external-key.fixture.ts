import { constants, createPublicKey, type KeyObject, sign } from 'node:crypto';
import { LockstepError } from '../errors.ts';
import type { ExternalKey } from '../external-key.ts';

/** An external key in memory, for `TryEngineOptions.externalKeys`. */
export interface SoftwareExternalKey extends ExternalKey {
  /** While this is set, `sign` rejects with this code. */
  failure: 'unavailable' | 'failed-precondition' | undefined;
  /** The number of calls to `sign`, including those that failed. */
  signCount: number;
}

export function createSoftwareExternalKey(privateKey: KeyObject): SoftwareExternalKey {
  const pss = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
  const key: SoftwareExternalKey = {
    publicKey: createPublicKey(privateKey).export({ type: 'spki', format: 'der' }),
    failure: undefined,
    signCount: 0,
    sign: async (message, { hash, isPss }) => {
      key.signCount += 1;
      if (key.failure !== undefined) throw new LockstepError(key.failure, 'the external key cannot sign');
      return sign(hash, message, { key: privateKey, ...(isPss ? pss : {}) });
    },
  };
  return key;
}
