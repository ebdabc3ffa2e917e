// Validates canonicalized names against a role, applying Vault's rules in Vault's order.
import { withFieldNameInErrors, LockstepError } from '@lockstep/contract/errors';
import { matchesGlob, requireGlobCostWithinLimit } from '@lockstep/contract/glob';
import { tryEncodeOid } from '@lockstep/x509/der';
import {
  isIpInNetwork,
  parseIpAddress,
  formatIpAddress,
  type AlternativeNames,
  type IpNetwork,
  type OtherName,
  countAlternativeNames,
  parseIpNetwork,
} from '@lockstep/x509/general-names';
import {
  isNumericHostname,
  normalizeHostname,
  parseDnsName,
  type ParsedHostOrEmail,
  parseHostOrEmail,
} from '@lockstep/x509/hostnames';
import { namesPerCertificateMax, subjectValueLengthMax } from '@lockstep/x509/limits';
import { hasControlCharacter } from '@lockstep/x509/subject';
import { uriLengthMax } from '../limits.ts';
import type { Role } from '../facts.generated.ts';

/** Maximum length of an otherName SAN value, such as a UPN. */
const otherNameLengthMax = 1024;

/** A role's parsed name restrictions. */
export interface NameRules {
  readonly role: Role;
  /**
   * The role's normalized `allowed_domains`. Entries that contain `*` apply only if `allow_glob_domains` or
   * `allow_bare_domains` is set.
   */
  readonly domains: readonly string[];
  readonly networks: readonly IpNetwork[];
}

/** Unvalidated names from request fields or a CSR. */
export interface RequestedNames {
  readonly commonName: string | undefined;
  /** Hostnames, wildcards and email addresses, in any order. */
  readonly names: readonly string[];
  readonly ips: readonly Uint8Array[];
  readonly uris: readonly string[];
  readonly others: readonly OtherName[];
  readonly excludesCommonName: boolean;
  /** Marks which names come from the CSR. Errors about those names are reported against the `csr` field. */
  readonly fromCsr?: { readonly commonName: boolean; readonly alternatives: boolean };
}

/** Names that passed the role's checks and go into the certificate. */
export interface ValidatedNames {
  readonly commonName: string | undefined;
  readonly alternatives: AlternativeNames;
}

const wildcardViolation = 'wildcards are not allowed without allow_wildcard_certificates';

export function parseNameRules(role: Role): NameRules {
  return {
    role,
    domains: role.allowed_domains.map(canonicalizeDomain),
    networks: role.allowed_ip_sans_cidr.map((cidr) => {
      const network = parseIpNetwork(cidr);
      if (network === undefined)
        throw new LockstepError(
          'invalid-input',
          `allowed_ip_sans_cidr contains "${cidr}", which is not a network such as 10.0.0.0/8`,
        );
      return network;
    }),
  };
}

/** Canonicalizes a hostname. Patterns and email addresses are only lower-cased. */
function canonicalizeDomain(domain: string): string {
  return normalizeHostname(domain) ?? domain.toLowerCase();
}

/** Validates a certificate's names against a role. Throws `invalid-input` with the name and the violated rule. */
export function checkNames(requested: RequestedNames, rules: NameRules): ValidatedNames {
  const { fromCsr } = requested;
  const commonName = withFieldNameInErrors(fromCsr?.commonName === true ? 'csr' : 'common_name', () =>
    checkCommonName(requested.commonName, rules),
  );
  const checkField = <T>(field: string, check: () => T): T =>
    withFieldNameInErrors(fromCsr?.alternatives === true ? 'csr' : field, check);
  const dns: string[] = [];
  const emails: string[] = [];
  const add = (parsed: ParsedHostOrEmail): void => {
    const list = parsed.kind === 'email' ? emails : dns;
    if (!list.includes(parsed.name)) list.push(parsed.name);
  };
  if (commonName?.parsed !== undefined && !requested.excludesCommonName) {
    // A SAN must always satisfy the role. So even if common name validation is disabled, copy the common name to the
    // SANs only if the role allows it.
    if (commonName.isChecked || findViolation(commonName.parsed, rules) === undefined) add(commonName.parsed);
  }
  if (
    requested.names.length + requested.ips.length + requested.uris.length + requested.others.length >
    namesPerCertificateMax
  )
    rejectTooManyNames();
  requireGlobCostWithinLimit('alt_names', { patterns: rules.domains, texts: requested.names });
  for (const name of requested.names) add(checkField('alt_names', () => checkSan(name, rules)));
  const alternatives = {
    dns,
    emails,
    ips: checkField('ip_sans', () => checkIps(requested.ips, rules)),
    uris: checkField('uri_sans', () => checkUris(requested.uris, rules)),
    others: checkField('other_sans', () => checkOtherNames(requested.others, rules)),
  };
  if (countAlternativeNames(alternatives) > namesPerCertificateMax) rejectTooManyNames();
  return { commonName: commonName?.name, alternatives };
}

/**
 * Checks only the IP addresses and the local names of a CSR that is signed verbatim, because a role's `allowed_domains`
 * does not restrict such a CSR. Throws `invalid-input` with the name and the field that would allow it.
 */
export function checkAddressesAndLocalNames(
  { commonName = '', names, ips }: Pick<RequestedNames, 'commonName' | 'names' | 'ips'>,
  rules: NameRules,
): void {
  checkIps(ips, rules);
  // A local name is refused whether or not the role allows subdomains.
  const withSubdomains = { ...rules.role, allow_subdomains: true };
  for (const name of [commonName, ...names]) {
    const refuse = (violation: string): never => {
      throw new LockstepError('invalid-input', `name ${name} not allowed by this role: ${violation}`);
    };
    if (isForbiddenAddress(name, rules)) refuse(explainInvalidName(name, rules.role));
    const parsed = parseHostOrEmail(name.replace(/\.$/, ''));
    if (parsed === undefined || rules.role.allow_localhost || !isLocal(parsed.host, parsed.kind, withSubdomains))
      continue;
    if (findViolation(parsed, rules) !== undefined) refuse('set allow_localhost=true on the role');
  }
}

function rejectTooManyNames(): never {
  throw new LockstepError('invalid-input', `a certificate must have at most ${namesPerCertificateMax} names`);
}

interface CommonName {
  readonly name: string;
  readonly parsed: ParsedHostOrEmail | undefined;
  readonly isChecked: boolean;
}

function checkCommonName(name: string | undefined, rules: NameRules): CommonName | undefined {
  const { role } = rules;
  if (name === undefined || name === '') {
    if (!role.require_cn) return undefined;
    throw new LockstepError(
      'invalid-input',
      'the common_name field is required, or must be provided in a CSR with "use_csr_common_name" set to true, unless "require_cn" is set to false',
    );
  }
  if (hasControlCharacter(name))
    throw new LockstepError('invalid-input', 'common_name must not contain control characters');
  if (Array.from(name).length > subjectValueLengthMax)
    throw new LockstepError('invalid-input', `common_name must be at most ${subjectValueLengthMax} characters long`);
  const parsed = parseHostOrEmail(name);
  if (role.cn_validations.includes('disabled')) return { name, parsed, isChecked: false };
  const form = name.includes('@') ? 'email' : 'hostname';
  const violation = role.cn_validations.includes(form)
    ? findCommonNameViolation(name, parsed, rules)
    : `its cn_validations do not include ${form}`;
  if (violation !== undefined)
    throw new LockstepError('invalid-input', `common name ${name} not allowed by this role: ${violation}`);
  return { name, parsed, isChecked: true };
}

/** Returns the reason that the role forbids a common name, or undefined if the name is allowed. */
function findCommonNameViolation(
  name: string,
  parsed: ParsedHostOrEmail | undefined,
  rules: NameRules,
): string | undefined {
  if (parsed !== undefined) return findViolation(parsed, rules);
  const { role } = rules;
  if (name.includes('*') && !role.allow_wildcard_certificates) return wildcardViolation;
  if (role.enforce_hostnames && !isNumericHostname(name)) return 'it is not a hostname';
  if (role.enforce_hostnames && isForbiddenAddress(name, rules))
    return `it is not among the allowed IP addresses; ${suggestAddressField(role)}`;
  if (/@.*@|[*.].*\*/.test(name)) return explainInvalidName(name, role);
  const dnsName = parseDnsName(name);
  if (dnsName !== undefined) return findViolation(dnsName, rules);
  if (role.allow_any_name) return undefined;
  const lower = name.toLowerCase();
  const isListed = rules.domains.some(
    (domain) =>
      (role.allow_bare_domains && domain === lower) ||
      (role.allow_subdomains && name.endsWith(`.${domain}`)) ||
      (role.allow_glob_domains && domain.includes('*') && matchesGlob(domain, lower)),
  );
  return isListed ? undefined : 'it is not among the allowed domains';
}

function checkSan(name: string, rules: NameRules): ParsedHostOrEmail {
  const kind = name.includes('@') ? 'email address' : 'subject alternate name';
  if (hasControlCharacter(name))
    throw new LockstepError('invalid-input', `a ${kind} must not contain control characters`);
  const parsed = parseHostOrEmail(name) ?? parseIrregularSan(name, rules);
  const violation = parsed === undefined ? explainInvalidName(name, rules.role) : findViolation(parsed, rules);
  if (parsed === undefined || violation !== undefined)
    throw new LockstepError('invalid-input', `${kind} ${name} not allowed by this role: ${violation}`);
  return parsed;
}

/**
 * Parses a DNS SAN that is not a valid hostname, such as an IP address or a name with an underscore. Returns undefined
 * unless the role permits such names. The caller must still check the result against the allowed domains.
 */
function parseIrregularSan(name: string, rules: NameRules): ParsedHostOrEmail | undefined {
  if (isForbiddenAddress(name, rules)) return undefined;
  return !rules.role.enforce_hostnames || parseIpAddress(name) !== undefined ? parseDnsName(name) : undefined;
}

/**
 * Reports whether `name` is an IP address that the role forbids. This applies to DNS names too, because some clients
 * accept a DNS name that spells an IP address.
 */
function isForbiddenAddress(name: string, { role, networks }: NameRules): boolean {
  const ip = parseIpAddress(name);
  if (ip === undefined) return false;
  return !role.allow_ip_sans || (networks.length > 0 && !networks.some((network) => isIpInNetwork(ip, network)));
}

function suggestAddressField(role: Role): string {
  return role.allow_ip_sans ? "add it to the role's allowed_ip_sans_cidr" : 'set allow_ip_sans=true on the role';
}

function explainInvalidName(name: string, role: Role): string {
  if (parseIpAddress(name) !== undefined)
    return `it is an IP address, which belongs in ip_sans; ${suggestAddressField(role)}`;
  if (name.includes('@')) return 'it is not a mailbox at a hostname';
  return name.includes('*') ? 'a wildcard must be the whole leftmost label of a hostname' : 'it is not a hostname';
}

/** Returns the reason that the role forbids a name, or undefined if it is allowed. */
function findViolation({ name, kind, host }: ParsedHostOrEmail, rules: NameRules): string | undefined {
  const { role } = rules;
  if (kind === 'wildcard' && !role.allow_wildcard_certificates) return wildcardViolation;
  if (role.allow_any_name) return undefined;
  if (role.allow_localhost && isLocal(host, kind, role)) return undefined;
  const lower = name.toLowerCase();
  const isAllowed = rules.domains.some(
    (domain) =>
      (role.allow_bare_domains && (lower === domain || (kind === 'email' && host === domain))) ||
      (role.allow_subdomains && (host.endsWith(`.${domain}`) || (kind === 'wildcard' && host === domain))) ||
      (role.allow_glob_domains && domain.includes('*') && matchesGlob(domain, lower)),
  );
  if (isAllowed) return undefined;
  return isLocal(host, kind, role)
    ? 'it is not among the allowed domains; set allow_localhost=true on the role'
    : 'it is not among the allowed domains';
}

function isLocal(host: string, kind: ParsedHostOrEmail['kind'], role: Role): boolean {
  for (const local of ['localhost', 'localdomain']) {
    if (kind !== 'wildcard' && host === local) return true;
    if (role.allow_subdomains && (host.endsWith(`.${local}`) || (kind === 'wildcard' && host === local))) return true;
  }
  return false;
}

function checkIps(ips: readonly Uint8Array[], { role, networks }: NameRules): readonly Uint8Array[] {
  if (ips.length > 0 && !role.allow_ip_sans)
    throw new LockstepError(
      'invalid-input',
      `IP Subject Alternative Names are not allowed in this role, but was provided ${ips.map(formatIpAddress).join(', ')}; ${suggestAddressField(role)}`,
    );
  for (const ip of ips) {
    if (networks.length > 0 && !networks.some((network) => isIpInNetwork(ip, network)))
      throw new LockstepError(
        'invalid-input',
        `the IP address "${formatIpAddress(ip)}" is not allowed in this role; ${suggestAddressField(role)}`,
      );
  }
  return ips.filter((ip, at) => ips.findIndex((other) => Buffer.compare(ip, other) === 0) === at);
}

function checkUris(uris: readonly string[], { role }: NameRules): readonly string[] {
  if (uris.length > 0 && role.allowed_uri_sans.length === 0)
    throw new LockstepError('invalid-input', 'URI Subject Alternative Names are not allowed in this role');
  requireGlobCostWithinLimit('uri_sans', { patterns: role.allowed_uri_sans, texts: uris });
  for (const uri of uris) {
    if (uri.length > uriLengthMax || !/^[\x21-\x7e]+$/.test(uri) || !URL.canParse(uri))
      throw new LockstepError(
        'invalid-input',
        `uri_sans must hold absolute URIs in ASCII of at most ${uriLengthMax} bytes`,
      );
    if (!role.allowed_uri_sans.some((pattern) => matchesGlob(pattern, uri)))
      throw new LockstepError('invalid-input', `URI Subject Alternative Name ${uri} is not valid for this role`);
  }
  return [...new Set(uris)];
}

function checkOtherNames(others: readonly OtherName[], { role }: NameRules): readonly OtherName[] {
  requireGlobCostWithinLimit('other_sans', {
    patterns: role.allowed_other_sans,
    texts: others.map(({ value }) => value),
  });
  for (const { oid, value } of others) {
    const isAllowed = role.allowed_other_sans.some((allowed) => {
      if (allowed === '*') return true;
      const [allowedOid, pattern] = splitOtherName(allowed);
      return allowedOid === oid && matchesGlob(pattern, value);
    });
    if (!isAllowed) throw new LockstepError('invalid-input', `other SAN OID ${oid} not allowed by this role`);
  }
  return others;
}

function splitOtherName(text: string): readonly [string, string] {
  const found = /^([0-9.]+);(?:UTF8|UTF-8):(.*)$/i.exec(text);
  return [found?.[1] ?? '', found?.[2] ?? ''];
}

/** Parses an `<oid>;UTF8:<text>` entry of `other_sans` or `allowed_other_sans`. */
export function parseOtherName(field: string, text: string): OtherName {
  const [oid, value] = splitOtherName(text);
  const oidDer = tryEncodeOid(oid);
  if (oidDer === undefined || value === '' || value.length > otherNameLengthMax || hasControlCharacter(value))
    throw new LockstepError('invalid-input', `${field} must hold elements of the form <oid>;UTF8:<text>`, { field });
  return { oid, oidDer, value };
}

export function parseIps(field: string, texts: readonly string[]): readonly Uint8Array[] {
  return texts.map((text) => {
    const ip = parseIpAddress(text);
    if (ip === undefined)
      throw new LockstepError('invalid-input', `${field}: the value "${text}" is not a valid IP address`, { field });
    return ip;
  });
}
