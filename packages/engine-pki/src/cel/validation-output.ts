// Converts a CEL program's output to a role and a certificate request.
import { LockstepError } from '@lockstep/contract/errors';
import type { LeafRequest } from '../certificates/issue-certificate.ts';
import type { ValidityParams } from '../certificates/issue-fields.ts';
import { notBeforeBackdateSecondsDefault } from '../limits.ts';
import { type Role, roleCodec } from '../facts.generated.ts';
import { extKeyUsagesByNumber, keyUsagesByBit } from './messages.ts';

type Strings = readonly string[];

/**
 * JSON form of the `ValidationOutput` message. Default values are omitted, and 64-bit integers and bytes are strings.
 */
export interface ValidationOutput {
  readonly template?: Template;
  readonly issuer_ref?: string;
  readonly use_pss?: boolean;
  readonly signature_bits?: number;
  readonly generate_lease?: boolean;
  readonly no_store?: boolean;
  readonly warnings?: string;
  readonly key_type?: string;
  readonly key_bits?: string;
}

interface Template {
  readonly Subject?: {
    readonly [list in 'Country' | 'Organization' | 'OrganizationUnit' | 'Locality' | 'Province']?: Strings;
  } & { readonly [list in 'StreetAddress' | 'PostalCode']?: Strings } & {
    readonly [text in 'SerialNumber' | 'CommonName']?: string;
  };
  readonly NotBefore?: string;
  readonly NotAfter?: string;
  readonly KeyUsage?: string;
  readonly ExtKeyUsage?: Strings;
  readonly UnknownExtKeyUsage?: readonly ObjectIdentifier[];
  readonly BasicConstraintsValid?: boolean;
  readonly DNSNames?: Strings;
  readonly EmailAddresses?: Strings;
  readonly IPAddresses?: readonly { readonly IP?: string }[];
  readonly URIs?: readonly { readonly [part in UrlPart]?: string }[];
  readonly PolicyIdentifiers?: readonly ObjectIdentifier[];
}
interface ObjectIdentifier {
  readonly arc?: readonly number[];
}
type UrlPart = 'Scheme' | 'Opaque' | 'Host' | 'Path' | 'RawQuery' | 'Fragment';

export type CelLeafRequest = Omit<LeafRequest, 'publicKey' | 'key'> & {
  readonly role: Role;
  readonly times: ValidityParams;
};

/** Converts program output to a leaf certificate request. Throws if the template is missing or invalid. */
export function toLeafRequest(output: ValidationOutput): CelLeafRequest {
  const { template } = output;
  if (template === undefined) throw new LockstepError('invalid-input', 'cel_program: template is nil');
  return {
    role: toRole(output, template),
    times: { ttl: undefined, not_after: template.NotAfter, not_before: template.NotBefore },
    names: {
      commonName: template.Subject?.CommonName,
      names: [...(template.DNSNames ?? []), ...(template.EmailAddresses ?? [])],
      ips: (template.IPAddresses ?? []).map(({ IP }) => decodeIp(IP ?? '')),
      uris: (template.URIs ?? []).map(formatUrl),
      others: [],
      // The CEL program lists all SANs explicitly, so do not add the common name as a SAN.
      excludesCommonName: true,
    },
    serialNumber: template.Subject?.SerialNumber,
    userIds: [],
    warnings: output.warnings === undefined ? [] : [output.warnings],
  };
}

function toRole(output: ValidationOutput, template: Template): Role {
  const { Subject: subject = {} } = template;
  return {
    ...roleCodec.initial,
    issuer_ref: output.issuer_ref ?? 'default',
    allow_any_name: true,
    allow_wildcard_certificates: true,
    allow_ip_sans: true,
    allowed_uri_sans: ['*'],
    allowed_serial_numbers: ['*'],
    cn_validations: ['disabled'],
    key_type: 'any',
    signature_bits: output.signature_bits ?? 0,
    use_pss: output.use_pss ?? false,
    key_usage: decodeKeyUsages(Number(template.KeyUsage ?? 0)),
    ext_key_usage: (template.ExtKeyUsage ?? []).map((number) => extKeyUsagesByNumber[Number(number)] ?? number),
    ext_key_usage_oids: (template.UnknownExtKeyUsage ?? []).map(formatOid),
    policy_identifiers: (template.PolicyIdentifiers ?? []).map(formatOid),
    basic_constraints_valid_for_non_ca: template.BasicConstraintsValid ?? false,
    country: subject.Country ?? [],
    organization: subject.Organization ?? [],
    ou: subject.OrganizationUnit ?? [],
    locality: subject.Locality ?? [],
    province: subject.Province ?? [],
    street_address: subject.StreetAddress ?? [],
    postal_code: subject.PostalCode ?? [],
    no_store: output.no_store ?? false,
    generate_lease: output.generate_lease ?? false,
    not_before_duration: notBeforeBackdateSecondsDefault,
    not_before_bound: 'permit',
    not_after_bound: 'ttl-limited',
  };
}

function decodeKeyUsages(mask: number): Strings {
  if (mask >= 2 ** keyUsagesByBit.length || mask < 0)
    throw new LockstepError('invalid-input', `cel_program: KeyUsage ${mask} is not known`);
  return keyUsagesByBit.filter((_, bit) => (mask & (1 << bit)) !== 0);
}

const formatOid = ({ arc = [] }: ObjectIdentifier): string => arc.join('.');

function decodeIp(base64: string): Uint8Array {
  const bytes = Buffer.from(base64, 'base64');
  if (bytes.length === 4 || bytes.length === 16) return bytes;
  throw new LockstepError('invalid-input', `cel_program: an IP must have 4 or 16 bytes, not ${bytes.length}`);
}

function formatUrl(url: { readonly [part in UrlPart]?: string }): string {
  const { Scheme = '', Opaque = '', Host = '', Path = '', RawQuery = '', Fragment = '' } = url;
  const rest = Opaque === '' ? `//${Host}${Path}` : Opaque;
  return `${Scheme}:${rest}${RawQuery === '' ? '' : `?${RawQuery}`}${Fragment === '' ? '' : `#${Fragment}`}`;
}
