// Narrows a PKI role to the names and lifetimes that a service declares.
import { isIP } from 'node:net';
import { type KeyType, keyTypes } from './delivery/file-spec.ts';
import type { JsonObject } from '@lockstep/contract/json';
import { tryParseDuration } from '@lockstep/contract/duration';
import type { CertificateNeed } from './needs.ts';

/**
 * Maximum lifetime of a service's certificates if neither the definition nor the role has a TTL.
 * It is a mount's default.
 */
const certificateTtlSecondsDefault = 768 * 3_600;

export interface CertificateNames {
  /** The common names and the DNS names, in lower case. */
  readonly dns: readonly string[];
  readonly ips: readonly string[];
  readonly uris: readonly string[];
}

/** Returns the API path of the role that a need names, such as `pki/roles/web`. */
export const getNamedRolePath = ({ mount, role }: CertificateNeed): string => `${mount}roles/${role}`;

/** Returns the names of all certificates of a need, sorted. */
export function listCertificateNames({ requests }: CertificateNeed): CertificateNames {
  const sort = (names: readonly string[]): readonly string[] =>
    [...new Set(names)].filter((name) => name !== '').sort();
  return {
    dns: sort(
      requests.flatMap(({ commonName, altNames }) => [commonName, ...altNames]).map((one) => one.toLowerCase()),
    ),
    ips: sort(requests.flatMap(({ ipSans }) => ipSans)),
    uris: sort(requests.flatMap(({ uriSans }) => uriSans)),
  };
}

/**
 * Returns the fields of a role that allows only a need's names and TTLs, and is otherwise like `named`.
 * The caller must check that `named` allows each name, and a hostname as the common name.
 */
export function narrowPkiRole(named: JsonObject, need: CertificateNeed): JsonObject {
  const { dns, ips, uris } = listCertificateNames(need);
  return {
    ...named,
    ...narrowLifetime(named, need),
    allowed_domains: dns,
    allow_bare_domains: true,
    allow_subdomains: false,
    allow_glob_domains: false,
    allow_any_name: false,
    allow_wildcard_certificates:
      named['allow_wildcard_certificates'] !== false && dns.some((name) => name.includes('*')),
    allow_localhost: false,
    allowed_domains_template: false,
    cn_validations: ['hostname'],
    allow_ip_sans: ips.length > 0,
    allowed_ip_sans_cidr: ips.map((ip) => `${ip}/${isIP(ip) === 4 ? 32 : 128}`),
    allowed_uri_sans: uris,
    allowed_uri_sans_template: false,
    allowed_other_sans: [],
    allowed_serial_numbers: [],
    allowed_user_ids: [],
    // A role that allows a domain also allows its email addresses.
    // The policy refuses those, and cannot look into a CSR.
    use_csr_common_name: false,
    use_csr_sans: false,
  };
}

/** A stolen token must not obtain a certificate that outlasts those of the agent. */
function narrowLifetime(named: JsonObject, { requests }: CertificateNeed): JsonObject {
  const [ttl = 0, maxTtl] = ['ttl', 'max_ttl'].map((key) => tryParseDuration(named[key]));
  const longest = Math.max(...requests.map(({ ttlSeconds }) => ttlSeconds ?? (ttl || certificateTtlSecondsDefault)));
  const max = Math.min(longest, maxTtl || longest);
  // A role cannot limit `not_after` by both a date and its TTL.
  const { not_after_bound: bound = 'ttl-limited' } = named;
  const isOpen = bound === 'permit' || bound === 'ttl-limited';
  return { ttl: Math.min(ttl, max), max_ttl: max, not_after: '', not_after_bound: isOpen ? 'ttl-limited' : 'forbid' };
}

/** Returns the key types that a role accepts from an agent, with the cheapest first. */
export function listAcceptedKeyTypes(role: JsonObject): readonly KeyType[] {
  const type = role['key_type'] ?? 'rsa';
  const bits = Number(role['key_bits'] ?? 0);
  return keyTypes.filter((keyType) => {
    const [family, size] = keyType.split('-');
    if (type === 'any') return family !== 'rsa' || Number(size) >= bits;
    return family === type && (size === undefined || Number(size) >= bits);
  });
}
