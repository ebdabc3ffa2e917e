// Generates the keys of accounts and certificates, and the CSRs for them.
import type { KeyObject } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { Secret } from '@lockstep/contract/secret';
import { sequence } from '@lockstep/x509/der';
import { buildSubjectAltName } from '@lockstep/x509/extensions';
import { emptyAlternativeNames } from '@lockstep/x509/general-names';
import { generateKey, type KeySpec } from '@lockstep/x509/generate-key';
import { loadSigningKey, selectSignatureAlgorithm } from '@lockstep/x509/sign-der';
import { extractPublicKey, loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import { writeCsr } from '@lockstep/x509/write-csr';
import type { PrivateKey } from './facts.generated.ts';

/** The types that public CAs accept, with the names that a service's definition uses. */
export const keyTypes: readonly string[] = ['ec-256', 'ec-384', 'rsa-2048', 'rsa-3072', 'rsa-4096'];

/** Every ACME server supports this type for accounts (RFC 8555, section 6.2). */
export const defaultKeyType = 'ec-256';

export async function generatePrivateKey(call: Pick<Call, 'random' | 'offload'>, keyType: string): Promise<PrivateKey> {
  const { pkcs8 } = await generateKey(call, toKeySpec(keyType));
  return { keyType, pkcs8: new Secret(pkcs8) };
}

export function loadPublicKey({ pkcs8 }: PrivateKey): KeyObject {
  return extractPublicKey(loadStoredPrivateKey(pkcs8.reveal()));
}

/** Returns a DER CSR. It has no subject, because a common name is limited to 64 characters and clients ignore it. */
export function buildCsr(key: PrivateKey, names: readonly string[]): Buffer {
  const signer = loadSigningKey({ ...toKeySpec(key.keyType), pkcs8: key.pkcs8.reveal() });
  const content = {
    subject: sequence(),
    publicKey: { spki: loadPublicKey(key).export({ type: 'spki', format: 'der' }) },
    extensions: [buildSubjectAltName({ ...emptyAlternativeNames, dns: names }, { isSubjectEmpty: true })],
  };
  return writeCsr(content, signer, selectSignatureAlgorithm(signer.record));
}

function toKeySpec(keyType: string): KeySpec {
  const [type, bits] = keyType.split('-');
  return { type: type === 'rsa' ? 'rsa' : 'ec', bits: Number(bits) };
}
