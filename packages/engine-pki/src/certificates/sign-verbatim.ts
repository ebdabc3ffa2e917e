import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldSpec, integerField, listField, textField } from '@lockstep/contract/fields';
import type { Der } from '@lockstep/x509/der';
import { DerReader } from '@lockstep/x509/der-reader';
import { type RawExtension, buildSubjectKeyIdentifier } from '@lockstep/x509/extensions';
import { formatIpAddress } from '@lockstep/x509/general-names';
import { csrPemLengthMax } from '@lockstep/x509/limits';
import * as oids from '@lockstep/x509/oids';
import { computeKeyIdentifier } from '@lockstep/x509/public-key';
import { generateSerial } from '@lockstep/x509/serials';
import { selectSignatureAlgorithm } from '@lockstep/x509/sign-der';
import { type VerifiedCsr, verifyCsr } from '@lockstep/x509/verify-csr';
import { writeCertificate } from '@lockstep/x509/write-certificate';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { checkSignatureBits } from '../issuers/ca-fields.ts';
import { getIssuerUrlExtensions, requireSigningIssuer, getIssuerSigningKey } from '../issuers/load-issuer.ts';
import { notBeforeBackdateSecondsDefault } from '../limits.ts';
import { type PkiFact, type Role, roleCodec } from '../facts.generated.ts';
import { requireRole, buildRoleProfile } from '../roles/role-profile.ts';
import { buildIssuanceDecision } from './issue-certificate.ts';
import {
  type OutputFormatValues,
  outputFormatFields,
  type IssuerPathParams,
  type RolePathParams,
  type ValidityValues,
  validityFields,
} from './issue-fields.ts';
import { computeLeafValidity } from './validity.ts';
import { canonicalizeKeyUsage } from '../canonical-forms.ts';

export interface SignVerbatimValues extends ValidityValues, OutputFormatValues {
  readonly csr: string;
  readonly key_usage: readonly string[];
  readonly ext_key_usage: readonly string[];
  readonly ext_key_usage_oids: readonly string[];
  readonly signature_bits: number;
  readonly use_pss: boolean;
  readonly basic_constraints_valid_for_non_ca: boolean;
}
export const signVerbatimFields: { readonly [K in keyof SignVerbatimValues]: FieldSpec<SignVerbatimValues[K]> } = {
  ...validityFields,
  ...outputFormatFields,
  csr: textField({ default: '', max: csrPemLengthMax, description: 'PEM-encoded CSR (PKCS #10)' }),
  key_usage: withCanonicalForm(
    listField({
      default: ['DigitalSignature', 'KeyAgreement', 'KeyEncipherment'],
      description: 'key usages, if the CSR has none',
    }),
    canonicalizeKeyUsage,
  ),
  ext_key_usage: withCanonicalForm(
    listField({ default: [], description: 'extended key usages by name, if the CSR has none' }),
    canonicalizeKeyUsage,
  ),
  ext_key_usage_oids: listField({ default: [], description: 'extended key usages by OID, if the CSR has none' }),
  signature_bits: integerField({ default: 0, max: 512, description: 'SHA-2 variant for RSA: 256, 384 or 512' }),
  use_pss: booleanField({ default: false, description: 'sign with RSASSA-PSS if the issuer has an RSA key' }),
  basic_constraints_valid_for_non_ca: booleanField({
    default: false,
    description: 'add a basic constraints extension with CA:FALSE',
  }),
};

/**
 * Signs a CSR with its own subject, names and extensions. A caller with access to this endpoint can obtain any non-CA
 * certificate. An optional role sets the issuer, the validity limits and whether the certificate is stored.
 */
export function signVerbatim(
  call: Call,
  values: SignVerbatimValues & Partial<RolePathParams> & IssuerPathParams,
): Decision<PkiFact> {
  checkSignatureBits(values);
  const found = values.role === undefined ? undefined : requireRole(call.state, values.role);
  const role = buildVerbatimRole(found?.profile.role, values);
  const signer = requireSigningIssuer(call.state, values.issuer_ref ?? role.issuer_ref);
  const csr = verifyCsr(values.csr);
  const times = { ttl: values.ttl, notAfter: values.not_after, notBefore: values.not_before };
  const validity = computeLeafValidity(call, role, signer.issuer, times);
  const serial = generateSerial(call.random);
  const key = getIssuerSigningKey(call.state, signer.issuer);
  const certificate = writeCertificate(
    {
      serial,
      issuer: signer.issuer.certificate.subject,
      subject: csr.subject,
      notBeforeMs: validity.notBeforeMs,
      notAfterMs: validity.notAfterMs,
      spki: csr.publicKey.spki,
      extensions: [
        ...buildLeafExtensions(csr, role),
        buildSubjectKeyIdentifier(computeKeyIdentifier(csr.publicKey)),
        signer.issuer.authorityKeyId,
        getIssuerUrlExtensions(call.state, signer, serial),
      ],
    },
    key,
    selectSignatureAlgorithm(key.record, { bits: values.signature_bits, isPss: values.use_pss }),
  );
  const { commonName, names, ips, uris, others } = csr;
  const ignored = csr.extensions.some(({ id }) => oids.basicConstraints.equals(id)) ? [constraintsIgnored] : [];
  const all = [commonName ?? '', ...names, ...ips.map(formatIpAddress), ...uris, ...others.map(({ value }) => value)];
  return buildIssuanceDecision(
    {
      certificate,
      serial: serial.toString('hex'),
      signer,
      validity: { ...validity, warnings: [...ignored, ...validity.warnings] },
      key: undefined,
      role: found?.name ?? '-',
      isStored: !role.no_store,
      isLeased: role.generate_lease && !role.no_store,
      names: [...new Set(all.filter((name) => name !== ''))],
      expects: found === undefined ? [] : [found.expect],
    },
    values,
  );
}

const constraintsIgnored = 'specified CSR contained a Basic Constraints extension that was ignored during issuance';

function buildVerbatimRole(role: Role | undefined, values: SignVerbatimValues): Role {
  const from = role ?? {
    ...roleCodec.initial,
    issuer_ref: 'default',
    not_before_duration: notBeforeBackdateSecondsDefault,
  };
  return {
    ...roleCodec.initial,
    issuer_ref: from.issuer_ref,
    ttl: from.ttl,
    max_ttl: from.max_ttl,
    not_before_duration: from.not_before_duration,
    not_before: from.not_before,
    not_before_bound: from.not_before_bound,
    not_after: from.not_after,
    not_after_bound: role === undefined ? 'ttl-limited' : from.not_after_bound,
    no_store: from.no_store,
    generate_lease: from.generate_lease,
    key_usage: values.key_usage,
    ext_key_usage: values.ext_key_usage,
    ext_key_usage_oids: values.ext_key_usage_oids,
    basic_constraints_valid_for_non_ca: values.basic_constraints_valid_for_non_ca,
  };
}

/** Returns the CSR's extensions, supplemented by the request fields for those that it lacks. */
function buildLeafExtensions(csr: VerifiedCsr, role: Role): readonly Der[] {
  const request = csr.extensions.filter(({ id }) => !issuerControlledExtensions.some((own) => own.equals(id)));
  const has = (oid: Buffer): boolean => request.some(({ id }) => oid.equals(id));
  for (const extension of request) rejectCaKeyUsage(extension);
  const defaults = buildRoleProfile({
    ...role,
    ...(has(oids.keyUsage) ? { key_usage: [] } : {}),
    ...(has(oids.extendedKeyUsage) ? { ext_key_usage: [], ext_key_usage_oids: [] } : {}),
  });
  return [defaults.extensions[csr.publicKey.type], ...request.map(({ der }) => der)];
}

/** Extensions that are never copied from a CSR. */
const issuerControlledExtensions = [
  oids.basicConstraints,
  oids.subjectKeyIdentifier,
  oids.authorityKeyIdentifier,
  oids.authorityInfoAccess,
  oids.crlDistributionPoints,
  oids.freshestCrl,
  oids.nameConstraints,
];

function rejectCaKeyUsage({ id, der }: RawExtension): void {
  if (!oids.keyUsage.equals(id)) return;
  const extension = new DerReader(der, 'csr').enter(0x30);
  extension.next(0x06);
  extension.optional(0x01);
  const bits = extension.enter(0x04).next(0x03).content[1] ?? 0;
  if ((bits & 0x06) !== 0)
    throw new LockstepError(
      'invalid-input',
      'csr: the key usages CertSign and CRLSign are for certificate authorities only',
    );
}
