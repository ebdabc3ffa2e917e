// Request fields for creating CAs, with Vault's names.
import { LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldSpec,
  integerField,
  listField,
  textField,
  type FieldValues,
} from '@lockstep/contract/fields';
import { normalizeHostname } from '@lockstep/x509/hostnames';
import { type NameConstraints, buildNameConstraintsExtension } from '@lockstep/x509/extensions';
import { parseIpAddress, parseIpNetwork } from '@lockstep/x509/general-names';
import type { Der } from '@lockstep/x509/der';
import { allowedSignatureHashBits } from '@lockstep/x509/sign-der';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { keyTypes } from '@lockstep/x509/public-key';
import { outputFormatFields, certificateNameFields, validityFields } from '../certificates/issue-fields.ts';
import { externalKeyRefLengthMax, resourceNameLengthMax, notBeforeBackdateSecondsDefault } from '../limits.ts';
import { canonicalizeKeyUsage } from '../canonical-forms.ts';

const list = (description: string): FieldSpec<readonly string[]> => listField({ default: [], description });
const name = (description: string): FieldSpec<string> =>
  textField({ default: '', max: resourceNameLengthMax, description });

/** Subject and signature parameters common to all CA requests. */
export type CaSubjectParams = FieldValues<typeof subjectFields>;
const subjectFields = {
  ...certificateNameFields,
  ...outputFormatFields,
  signature_bits: integerField({ default: 0, max: 512, description: 'SHA-2 variant for RSA: 256, 384 or 512' }),
  use_pss: booleanField({ default: false, description: 'sign with RSASSA-PSS if the signing key is RSA' }),
  serial_number: textField({ default: '', max: 64, description: "the subject's serialNumber attribute" }),
  ou: list('organizational units of the subject'),
  organization: list('organizations of the subject'),
  country: list('countries of the subject'),
  locality: list('localities of the subject'),
  province: list('provinces of the subject'),
  street_address: list('street addresses of the subject'),
  postal_code: list('postal codes of the subject'),
};

export type CaKeyParams = FieldValues<typeof caKeyFields>;
export const caKeyFields = {
  exported: textField({
    required: true,
    oneOf: ['internal', 'exported', 'existing', 'kms'],
    description:
      'internal never returns the private key; exported returns it once; existing uses key_ref; kms uses external_key_ref',
  }),
  key_name: name('name of the key'),
  key_ref: textField({
    default: 'default',
    max: resourceNameLengthMax,
    description: 'the key for "existing": a name, an id, or "default"',
  }),
  external_key_ref: textField({
    default: '',
    max: externalKeyRefLengthMax,
    description: 'the key for "kms": CONFIG:KEY in sys/external-keys',
  }),
  key_type: textField({
    creationDefault: { value: 'rsa' },
    oneOf: keyTypes,
    description: 'type of the key',
  }),
  key_bits: integerField({
    default: 0,
    max: 8192,
    description:
      'size of the key (ec: 256, 384, 521; rsa: 2048, 3072, 4096; mldsa: 44, 65, 87); 0 selects the smallest',
  }),
};

/** Validity, usage and constraint parameters for root and intermediate CA certificates. */
export type CaConstraintParams = FieldValues<typeof constraintFields>;
const constraintFields = {
  ...validityFields,
  issuer_name: name('a name for the issuer'),
  max_path_length: integerField({
    default: -1,
    min: -1,
    max: 64,
    description: 'maximum depth of subordinate CAs; -1 for no limit',
  }),
  permitted_dns_domains: list('name constraint: permitted DNS domains'),
  excluded_dns_domains: list('name constraint: excluded DNS domains'),
  permitted_ip_ranges: listField({
    default: [],
    ifAllBlank: 'refuse',
    description: 'name constraint: permitted IP ranges',
  }),
  excluded_ip_ranges: list('name constraint: excluded IP ranges'),
  permitted_email_addresses: list('name constraint: permitted email addresses or domains'),
  excluded_email_addresses: list('name constraint: excluded email addresses or domains'),
  permitted_uri_domains: list('name constraint: permitted URI domains'),
  excluded_uri_domains: list('name constraint: excluded URI domains'),
  not_before_duration: durationField({
    default: notBeforeBackdateSecondsDefault,
    description: 'duration by which to backdate notBefore, to allow for clock skew',
  }),
  key_usage: withCanonicalForm(list('key usages in addition to CertSign and CRLSign'), canonicalizeKeyUsage),
  ext_key_usage: withCanonicalForm(list('extended key usages by name, such as ServerAuth'), canonicalizeKeyUsage),
  ext_key_usage_oids: list('extended key usages by object identifier'),
};

export type GenerateRootParams = CaSubjectParams & CaKeyParams & CaConstraintParams;
export const generateRootFields: { readonly [K in keyof GenerateRootParams]: FieldSpec<GenerateRootParams[K]> } = {
  ...subjectFields,
  ...caKeyFields,
  ...constraintFields,
};

export type GenerateIntermediateParams = FieldValues<typeof generateIntermediateFields>;
const setBySigner = 'has no effect, as in Vault: the CA that signs the CSR sets the validity period';
export const generateIntermediateFields = {
  ...subjectFields,
  ...caKeyFields,
  ttl: durationField({ description: setBySigner }),
  not_after: { ...validityFields.not_after, description: setBySigner },
  not_before: { ...validityFields.not_before, description: setBySigner },
  not_before_duration: durationField({ description: setBySigner }),
  key_usage: constraintFields.key_usage,
  add_basic_constraints: booleanField({
    default: false,
    description: 'add a CA basic constraints extension to the CSR, which some issuers require',
  }),
};

export type CaCertificateParams = CaSubjectParams & CaConstraintParams;
export const caCertificateFields: {
  readonly [K in keyof CaCertificateParams]: FieldSpec<CaCertificateParams[K]>;
} = { ...subjectFields, ...constraintFields };

export function checkSignatureBits(values: Pick<CaSubjectParams, 'signature_bits'>): void {
  if (!allowedSignatureHashBits.includes(values.signature_bits))
    throw new LockstepError('invalid-input', 'signature_bits must be 0, 256, 384 or 512');
}

/**
 * Builds the name constraints extension, or returns undefined if none is requested. Throws on an invalid domain,
 * mailbox or network.
 */
export function buildNameConstraints(values: CaConstraintParams): Der | undefined {
  requireEffectiveUriExclusions(values);
  const part = (kind: 'permitted' | 'excluded'): NameConstraints => ({
    dns: parseDomains(`${kind}_dns_domains`, values[`${kind}_dns_domains`]),
    emails: values[`${kind}_email_addresses`].map((text) => parseMailbox(`${kind}_email_addresses`, text)),
    uris: values[`${kind}_uri_domains`].map((text) => parseUriConstraint(`${kind}_uri_domains`, text)),
    networks: values[`${kind}_ip_ranges`].map(
      (text) => parseIpNetwork(text) ?? reject(`${kind}_ip_ranges`, text, 'a network such as 10.0.0.0/8'),
    ),
  });
  return buildNameConstraintsExtension(part('permitted'), part('excluded'));
}

function reject(field: string, text: string, wanted: string): never {
  throw new LockstepError('invalid-input', `${field} contains "${text}", which is not ${wanted}`);
}

/** Normalizes a domain. Preserves a leading dot, which some verifiers interpret as subdomains only. */
function normalizeDomain(text: string): string | undefined {
  const host = normalizeHostname(text.replace(/^\./, ''));
  return host !== undefined && text.startsWith('.') ? `.${host}` : host;
}

const isDomain = (text: string): boolean => normalizeDomain(text) !== undefined;

function parseDomains(field: string, texts: readonly string[]): readonly string[] {
  return texts.map((text) => normalizeDomain(text) ?? reject(field, text, 'a domain'));
}

/** Accepts what Vault does, such as `https://example.com`. Go cannot parse a certificate with any other constraint. */
function parseUriConstraint(field: string, text: string): string {
  const isParsable = /^[!-~]+$/.test(text) && !/\.\.|\.$/.test(text);
  if (parseIpAddress(text) !== undefined) return reject(field, text, 'a domain');
  return normalizeDomain(text) ?? (isParsable ? text : reject(field, text, 'a domain'));
}

/** Rejects an exclusion that matches no URI, unless the permitted domains allow no URI either. */
function requireEffectiveUriExclusions(values: CaConstraintParams): void {
  const { permitted_uri_domains: permitted, excluded_uri_domains: excluded } = values;
  const text = excluded.find((each) => !isDomain(each));
  if (text !== undefined && (permitted.length === 0 || permitted.some(isDomain)))
    reject('excluded_uri_domains', text, 'a domain, and so would exclude nothing; give only the host');
}

/** Warns of URI constraints that match no URI, because verifiers compare them with the host (RFC 5280 §4.2.1.10). */
export function getUriConstraintWarnings(values: CaConstraintParams): readonly string[] {
  return (['permitted_uri_domains', 'excluded_uri_domains'] as const).flatMap((field) =>
    values[field]
      .filter((text) => !isDomain(text))
      .map((text) => `${field} contains "${text}", which is not a domain and matches no URI; give only the host`),
  );
}

function parseMailbox(field: string, text: string): string {
  const [name = '', domain = '', more] = text.includes('@') ? text.split('@') : ['', text];
  const host = normalizeHostname(domain.replace(/^\./, ''));
  if (host === undefined || more !== undefined || !/^[\x21-\x7e]*$/.test(name)) return reject(field, text, 'a mailbox');
  return text.includes('@') ? `${name}@${host}` : `${domain.startsWith('.') ? '.' : ''}${host}`;
}
