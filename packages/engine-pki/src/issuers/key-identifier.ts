// Selects the subject key identifier of a CA certificate. Verifiers match it with the authority key identifier of the
// certificates that the key has signed, so every certificate of one key must have the same identifier.
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { mapYielding } from '@lockstep/contract/work-budget';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { computeKeyIdentifier, isSameKey, type PublicKey } from '@lockstep/x509/public-key';
import { certificateCodec } from '../facts.generated.ts';
import { certificateStorageKey, nameIndexKey } from '../keys.ts';
import { loadIssuersAndKeys } from './issuer-chains.ts';
import { findIssuer } from './load-issuer.ts';

/** Maximum stored certificates of one common name that are examined to find a CA key's identifier. */
const certificatesScannedPerKeyMax = 1_000;

export interface CaIdentity {
  readonly publicKey: PublicKey;
  /** DER-encoded subject of the new certificate. */
  readonly subject?: Uint8Array;
  readonly commonName?: string | undefined;
}

/** Returns the identifier that the key already has in this mount, or else the one that Vault would compute. */
export async function resolveKeyIdentifier(state: ReadableState, ca: CaIdentity): Promise<Uint8Array> {
  return (await findKeyIdentifier(state, ca)) ?? computeKeyIdentifier(ca.publicKey);
}

/**
 * Returns the key's identifier in the certificate of an issuer, or else in a CA certificate that the mount signed for
 * the same common name. If they disagree, the same subject takes precedence, and then the default issuer.
 */
export async function findKeyIdentifier(state: ReadableState, ca: CaIdentity): Promise<Uint8Array | undefined> {
  const hasKey = ({ publicKey }: ParsedCertificate): boolean => isSameKey(publicKey, ca.publicKey);
  const { issuers } = await loadIssuersAndKeys(state);
  const held = [findIssuer(state, 'default') ?? [], issuers].flat().map(({ issuer }) => issuer.certificate);
  const found = (held.some(hasKey) ? held : await listSignedCaCertificates(state, ca.commonName)).filter(hasKey);
  const sameSubject = found.find(
    ({ subject }) => ca.subject !== undefined && Buffer.compare(subject, ca.subject) === 0,
  );
  return (sameSubject ?? found[0])?.subjectKeyId;
}

async function listSignedCaCertificates(
  state: ReadableState,
  commonName: string | undefined,
): Promise<readonly ParsedCertificate[]> {
  if (commonName === undefined) return [];
  const prefix = nameIndexKey(commonName, '');
  const keys = await state.keys({ prefix, limit: certificatesScannedPerKeyMax });
  const scanned = ignoreConflicts(state, 'a stored certificate never changes');
  const certificates = await mapYielding(keys, (key) => {
    const stored = scanned.get(certificateStorageKey(key.slice(prefix.length)));
    return stored === undefined ? [] : [parseCertificate(certificateCodec.decode(stored).certificate, 'certificate')];
  });
  return certificates.flat().filter(({ isAuthority }) => isAuthority);
}
