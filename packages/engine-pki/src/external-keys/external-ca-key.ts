// CA keys in an HSM or a KMS. The mount stores a reference to `sys/external-keys`, and the public key.
import { hash } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { DerReader } from '@lockstep/x509/der-reader';
import { derivePublicKey } from '@lockstep/x509/import-key';
import { type PublicKey, readPublicKey } from '@lockstep/x509/public-key';
import type { ExternalSigningKey, KeyKind } from '@lockstep/x509/sign-der';
import type { CaKey, ExternalCaKey } from '../facts.generated.ts';

export type ExternalKeyRecord = CaKey & { readonly external: ExternalCaKey };

/** Returns the record of the key that `reference` names. Throws unless the key is granted to the mount. */
export function buildExternalKeyRecord(call: Call, reference: string, name: string): ExternalKeyRecord {
  const { publicKey } = call.cluster.getExternalKey(reference);
  const { type, bits } = parseSpki(publicKey);
  const external = { reference, publicKey, fingerprint: hash('sha256', publicKey, 'hex') };
  return { name, type, bits, pkcs8: new Uint8Array(0), external };
}

/** Throws if the grant was removed, or the reference now names another key. It does not contact the HSM or KMS. */
export function loadExternalSigner(
  { cluster }: Pick<Call, 'cluster'>,
  record: KeyKind,
  { reference, publicKey }: ExternalCaKey,
): ExternalSigningKey {
  const key = cluster.getExternalKey(reference);
  if (Buffer.compare(key.publicKey, publicKey) === 0) return { record, sign: key.sign };
  throw new LockstepError(
    'failed-precondition',
    `external key "${reference}" is no longer the key of this CA; point it at the original key in sys/external-keys`,
  );
}

export const getCaPublicKey = ({ external, pkcs8 }: CaKey): PublicKey =>
  external === undefined ? derivePublicKey(pkcs8, 'key') : parseSpki(external.publicKey);

const parseSpki = (spki: Uint8Array): PublicKey => readPublicKey(new DerReader(spki, 'public key'), 'external key');

export const describeKeyKind = ({ type, bits }: KeyKind): string => (bits === 0 ? type : `${type}-${bits}`);
