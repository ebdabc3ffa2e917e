import type { Call } from '@lockstep/contract/engine';
import { generateKey } from '@lockstep/x509/generate-key';
import { mlDsaSeedBytes } from '@lockstep/x509/ml-dsa';
import type { KeySettings, KeyVersion } from './facts.generated.ts';
import { convergentSchemeVersion } from './convergent.ts';
import { isKeyTypeUnknownToVault, type KeyType } from './key-types.ts';
import { buildMlDsaMaterial } from './ml-dsa.ts';
import { runCryptoOperation } from './run-work.ts';

/** Size of each version's HMAC key: 256 bits, regardless of the key type and hash. */
const hmacKeyBytes = 32;

/** Generates the key material for a new key version. */
export async function generateKeyVersion(call: Call, type: KeyType, settings: KeySettings): Promise<KeyVersion> {
  const material = await generateKeyMaterial(call, type, settings);
  return {
    createdMs: call.now,
    hmacKey: type.family === 'hmac' ? material.secret : call.random(hmacKeyBytes),
    convergentVersion: settings.isConvergent ? convergentSchemeVersion : 0,
    certificateChain: [],
    ...material,
  };
}

async function generateKeyMaterial(
  call: Call,
  type: KeyType,
  settings: KeySettings,
): Promise<Pick<KeyVersion, 'secret' | 'publicKey'>> {
  const none = Buffer.alloc(0);
  switch (type.family) {
    case 'aead':
      return { secret: call.random(type.bytes), publicKey: none };
    case 'hmac':
      return { secret: call.random(settings.hmacKeyBytes), publicKey: none };
    case 'ed25519': {
      const created = await generateKey(call, { type: 'ed25519', bits: 0 });
      return {
        secret: Buffer.concat([created.pkcs8.subarray(-32), created.publicKey.raw]),
        publicKey: created.publicKey.spki,
      };
    }
    case 'mldsa':
      return buildMlDsaMaterial(type, call.random(mlDsaSeedBytes));
    case 'raw':
      return await runCryptoOperation(call, 'generateAsymmetricKeyPair', { type: type.name }, type.microseconds);
    case 'ec':
    case 'rsa': {
      if (type.family === 'ec' && isKeyTypeUnknownToVault(type))
        return await runCryptoOperation(
          call,
          'generateAsymmetricKeyPair',
          { type: 'ec', curve: type.curve },
          type.microseconds,
        );
      const created = await generateKey(call, { type: type.family, bits: type.bits });
      return { secret: created.pkcs8, publicKey: created.publicKey.spki };
    }
    default:
      return type satisfies never;
  }
}
