// Request fields shared by `issue`, `sign` and `root/generate`, with Vault's names.
import {
  booleanField,
  durationField,
  type Fields,
  type FieldSpec,
  integerField,
  listField,
  textField,
  type FieldValues,
} from '@lockstep/contract/fields';
import { csrPemLengthMax } from '@lockstep/x509/limits';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { secretField } from '@lockstep/contract/secret-fields';
import { keyTypes } from '@lockstep/x509/public-key';
import { resourceNameLengthMax } from '../limits.ts';
import type { RequestedNames } from '../roles/name-rules.ts';
import { parseIps, parseOtherName } from '../roles/name-rules.ts';
import { canonicalizeIp, canonicalizeName } from '../canonical-forms.ts';

const list = (description: string): FieldSpec<readonly string[]> => listField({ default: [], description });
const text = (max: number, description: string): FieldSpec<string | undefined> => textField({ max, description });

export type CertificateNameParams = FieldValues<typeof certificateNameFields>;
export const certificateNameFields = {
  common_name: withCanonicalForm(text(512, "the subject's common name"), canonicalizeName),
  alt_names: withCanonicalForm(list('hostnames, wildcards and email addresses'), canonicalizeName),
  ip_sans: withCanonicalForm(list('IP addresses'), canonicalizeIp),
  uri_sans: list('URIs'),
  other_sans: list('<oid>;UTF8:<text>'),
  exclude_cn_from_sans: booleanField({
    default: false,
    description: 'do not add the common name to the SANs',
  }),
};

export type ValidityParams = FieldValues<typeof validityFields>;
export const validityFields = {
  ttl: durationField({ description: 'validity period, starting now' }),
  not_after: text(64, 'expiry time (RFC 3339), as an alternative to ttl'),
  not_before: text(64, 'start of the validity period (RFC 3339), if the role allows it'),
};

export type OutputFormatParams = FieldValues<typeof outputFormatFields>;
export const outputFormatFields = {
  format: textField({
    default: 'pem',
    oneOf: ['pem', 'der', 'pem_bundle', 'pkcs12_bundle'],
    description:
      'pem, der (in base64), pem_bundle (key, certificate and chain concatenated), or pkcs12_bundle (the same as a PKCS #12 file in base64)',
  }),
  pkcs12_password: secretField(
    text(
      256,
      'password of a pkcs12_bundle, by default "changeit"; with another format, returns a generated key in the additional field pkcs12',
    ),
  ),
  pkcs12_encoder: textField({
    default: 'modern2023',
    oneOf: ['modern2023', 'modern2026'],
    description:
      'integrity protection of a PKCS #12 file; modern2026 is PBMAC1 (RFC 9579), which needs OpenSSL 3.4 or later',
  }),
  private_key_format: textField({
    default: 'der',
    oneOf: ['', 'der', 'pem', 'pkcs8'],
    description: 'pkcs8, or der or pem for the traditional format of the key type',
  }),
  remove_roots_from_chain: booleanField({
    default: false,
    description: 'omit self-signed certificates from ca_chain',
  }),
};

export type RolePathParams = FieldValues<typeof rolePathFields>;
export const rolePathFields = {
  role: textField({ required: true, max: resourceNameLengthMax, description: 'name of the role to issue with' }),
};

/** Issuer selected by the request path. It is never read from the body, which would bypass path-based ACL policies. */
export interface IssuerPathParams {
  readonly issuer_ref?: string;
}
export const issuerPathFields = {
  issuer_ref: textField({
    required: true,
    max: resourceNameLengthMax,
    description: 'the issuer: a name, an id, or "default"',
  }),
};

export const subjectFields = {
  serial_number: text(64, "the subject's serialNumber attribute, not the certificate's serial"),
  user_ids: list("the subject's userId attributes"),
};

/** Fields of a leaf certificate request, excluding the key. */
const leafFields = {
  ...certificateNameFields,
  ...validityFields,
  ...outputFormatFields,
  ...rolePathFields,
  ...subjectFields,
};

export type IssueParams = FieldValues<typeof issueFields> & IssuerPathParams;
export const issueFields = {
  ...leafFields,
  key_type: textField({
    default: '',
    oneOf: ['', ...keyTypes],
    description: 'key type, if the role allows any type',
  }),
  key_bits: integerField({
    default: 0,
    max: 8192,
    description: 'key size, if the role allows any type',
  }),
};

export type SignParams = FieldValues<typeof signFields> & IssuerPathParams;
export const signFields = {
  ...leafFields,
  csr: textField({ default: '', max: csrPemLengthMax, description: 'PEM-encoded CSR (PKCS #10)' }),
};

export const withIssuerRef = <S extends Fields>(fields: S): S & typeof issuerPathFields => ({
  ...fields,
  ...issuerPathFields,
});

export function parseRequestedNames(values: CertificateNameParams): RequestedNames {
  return {
    commonName: values.common_name,
    names: values.alt_names,
    ips: parseIps('ip_sans', values.ip_sans),
    uris: values.uri_sans,
    others: values.other_sans.map((text) => parseOtherName('other_sans', text)),
    excludesCommonName: values.exclude_cn_from_sans,
  };
}
