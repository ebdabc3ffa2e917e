// An ML-DSA private key is stored as its seed, as in OpenBao.
import type { KeyObject } from 'node:crypto';
import { encodeMlDsaPkcs8 } from '@lockstep/x509/ml-dsa';
import { extractPublicKey, loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import type { KeyVersion } from './facts.generated.ts';
import type { MlDsaType } from './key-types.ts';

export function loadMlDsaKey(type: MlDsaType, seed: Uint8Array): KeyObject {
  return loadStoredPrivateKey(encodeMlDsaPkcs8(type, seed));
}

export function buildMlDsaMaterial(type: MlDsaType, seed: Uint8Array): Pick<KeyVersion, 'secret' | 'publicKey'> {
  return {
    secret: seed,
    publicKey: extractPublicKey(loadMlDsaKey(type, seed)).export({ format: 'der', type: 'spki' }),
  };
}
