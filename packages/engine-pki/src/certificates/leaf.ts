// Builds a leaf certificate from validated inputs, without reading state. Parts that depend only on the role or issuer
// are pre-encoded.
import type { Call } from '@lockstep/contract/engine';
import type { Der } from '@lockstep/x509/der';
import { buildSubjectAltName, buildSubjectKeyIdentifier } from '@lockstep/x509/extensions';
import { countAlternativeNames } from '@lockstep/x509/general-names';
import { computeKeyIdentifier, type PublicKey } from '@lockstep/x509/public-key';
import { type Signer, selectSignatureAlgorithm } from '@lockstep/x509/sign-der';
import { signDerOffloaded } from '@lockstep/x509/sign-offloaded';
import { buildTbsCertificate } from '@lockstep/x509/write-certificate';
import { buildSubjectName, isEmptyName } from '@lockstep/x509/subject';
import type { ParsedIssuer } from '../issuers/load-issuer.ts';
import type { ValidatedNames } from '../roles/name-rules.ts';
import type { ParsedRole } from '../roles/role-profile.ts';

export interface LeafParams {
  readonly issuer: ParsedIssuer;
  readonly signingKey: Signer;
  readonly profile: ParsedRole;
  /** Concatenated DER of the authority information access and CRL distribution points extensions. */
  readonly urlExtensions: Buffer;
  readonly linkExtensions: readonly Der[];
  readonly names: ValidatedNames;
  readonly serialNumber: string | undefined;
  readonly userIds: readonly string[];
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly publicKey: PublicKey;
  readonly serial: Buffer;
}

/** Signs one leaf certificate (RFC 5280 §4) and returns its DER. */
export function signLeafCertificate(call: Pick<Call, 'offload'>, leaf: LeafParams): Promise<Buffer> {
  const { issuer, profile, names, publicKey, serial } = leaf;
  const algorithm = selectSignatureAlgorithm(leaf.signingKey.record, {
    bits: profile.role.signature_bits,
    isPss: profile.role.use_pss,
  });
  const subject = buildSubjectName(profile.organisation, {
    commonName: names.commonName,
    serialNumber: leaf.serialNumber,
    userIds: leaf.userIds,
  });
  const extensions: Der[] = [
    profile.extensions[publicKey.type],
    buildSubjectKeyIdentifier(computeKeyIdentifier(publicKey)),
    issuer.authorityKeyId,
    leaf.urlExtensions,
  ];
  if (countAlternativeNames(names.alternatives) > 0)
    extensions.push(buildSubjectAltName(names.alternatives, { isSubjectEmpty: isEmptyName(subject) }));
  const toBeSigned = buildTbsCertificate(
    {
      serial,
      issuer: issuer.certificate.subject,
      subject,
      notBeforeMs: leaf.notBeforeMs,
      notAfterMs: leaf.notAfterMs,
      spki: publicKey.spki,
      extensions: [...extensions, ...leaf.linkExtensions],
    },
    algorithm,
  );
  return signDerOffloaded(call, toBeSigned, leaf.signingKey, algorithm);
}
