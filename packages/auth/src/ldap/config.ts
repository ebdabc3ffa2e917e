import { type Call, type Decision, type Expect, observe, unchanged } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { memoise } from '@lockstep/contract/state';
import { changedTerms, restoredTerms, termsReply } from '@lockstep/contract/token-terms';
import { checkTlsCertificates, checkTlsKey } from '@lockstep/x509/untrusted-key';
import type { GivenConfig } from './config-fields.ts';
import { type LdapConfig, ldapConfigCodec, type LdapFact } from './facts.generated.ts';
import { defaultUserFilter, requireFilter } from './filter.ts';
import { configKey } from './keys.ts';
import { connectSecondsUsual, requestSecondsUsual, secondsMax } from './limits.ts';

/** Default LDAP configuration, matching Vault's. */
const usual: LdapConfig = {
  ...ldapConfigCodec.initial,
  urls: ['ldap://127.0.0.1'],
  userAttribute: 'cn',
  userFilter: defaultUserFilter,
  groupAttribute: 'cn',
  groupFilter: '(|(memberUid={{.Username}})(member={{.UserDN}})(uniqueMember={{.UserDN}}))',
  tlsMin: 'tls12',
  tlsMax: 'tls12',
  connectSeconds: connectSecondsUsual,
  requestSeconds: requestSecondsUsual,
  dereferences: 'never',
};

const decode = memoise((bytes) => ldapConfigCodec.decode(bytes));

export function findConfig(call: Pick<Call, 'state'>): { readonly config: LdapConfig; readonly unchanged: Expect } {
  const stored = observe(call.state, configKey);
  return { config: stored.value === undefined ? usual : decode(stored.value), unchanged: stored.unchanged };
}

/** Updates the supplied configuration fields and keeps the rest. */
export function writeConfig(call: Call, given: GivenConfig): Decision<LdapFact> {
  const before = findConfig(call).config;
  const pageSize = given.max_page_size ?? writtenPageSize(before);
  const config: LdapConfig = {
    urls: given.url ?? before.urls,
    userDn: given.userdn ?? before.userDn,
    userAttribute: (given.userattr ?? before.userAttribute).toLowerCase(),
    userFilter: requireFilter('userfilter', given.userfilter ?? before.userFilter, ['UserAttr', 'Username']),
    upnDomain: given.upndomain ?? before.upnDomain,
    groupDn: given.groupdn ?? before.groupDn,
    groupAttribute: given.groupattr ?? before.groupAttribute,
    groupFilter: given.groupfilter ?? before.groupFilter,
    bindDn: given.binddn ?? before.bindDn,
    bindPassword: given.bindpass ?? before.bindPassword,
    discoversDn: given.discoverdn ?? before.discoversDn,
    anonymousGroupSearch: given.anonymous_group_search ?? before.anonymousGroupSearch,
    caCertificate: given.certificate ?? before.caCertificate,
    clientCertificate: given.client_tls_cert ?? before.clientCertificate,
    clientKey: given.client_tls_key ?? before.clientKey,
    startsTls: given.starttls ?? before.startsTls,
    insecureTls: given.insecure_tls ?? before.insecureTls,
    tlsMin: given.tls_min_version ?? before.tlsMin,
    tlsMax: given.tls_max_version ?? before.tlsMax,
    connectSeconds: given.connection_timeout ?? before.connectSeconds,
    requestSeconds: given.request_timeout ?? before.requestSeconds,
    pageSize: Math.max(pageSize, 0),
    isPagingDisabled: pageSize === -1 && call.factVersion >= 3,
    dereferences: given.dereference_aliases ?? before.dereferences,
    isCaseSensitive: given.case_sensitive_names ?? before.isCaseSensitive,
    usernameAsAlias: given.username_as_alias ?? before.usernameAsAlias,
    terms: changedTerms(restoredTerms(before.terms), given),
  };
  requireConsistent(config);
  return {
    facts: [{ type: 'configWritten', ...config }],
    expects: [unchanged(call.state, configKey)],
    reply: isReadable(config) ? { warnings: ['passwords travel unencrypted: set starttls, or use ldaps://'] } : {},
  };
}

const writtenPageSize = (config: LdapConfig): number => (config.isPagingDisabled ? -1 : config.pageSize);

function requireConsistent(config: LdapConfig): void {
  for (const url of config.urls)
    if (!/^ldaps?:$/.test(URL.parse(url)?.protocol ?? ''))
      throw fieldError('url', 'must have addresses such as ldaps://ldap.example.com');
  if (config.urls.length === 0) throw fieldError('url', 'must have an address');
  if (config.userAttribute === '') throw fieldError('userattr', 'must not be empty');
  if (config.groupFilter !== '') requireFilter('groupfilter', config.groupFilter, ['UserDN', 'Username']);
  if (config.tlsMax < config.tlsMin)
    throw new LockstepError('invalid-input', "'tls_max_version' must be greater than or equal to 'tls_min_version'");
  for (const [name, seconds] of [
    ['connection_timeout', config.connectSeconds] as const,
    ['request_timeout', config.requestSeconds] as const,
  ])
    if (seconds < 1 || seconds > secondsMax) throw fieldError(name, `must be from 1s to ${secondsMax}s`);
  checkTlsCertificates(config.caCertificate, 'certificate');
  checkTlsCertificates(config.clientCertificate, 'client_tls_cert');
  checkTlsKey(config.clientKey, 'client_tls_key');
  if ((config.clientCertificate === '') !== (config.clientKey === ''))
    throw new LockstepError('invalid-input', 'both client_tls_cert and client_tls_key must be set');
}

function isReadable({ urls, startsTls }: LdapConfig): boolean {
  const isHere = (host: string): boolean => /^(?:localhost|127\..*|\[::1\])$/.test(host);
  return !startsTls && urls.map((url) => new URL(url)).some((url) => url.protocol === 'ldap:' && !isHere(url.hostname));
}

/** Returns the configuration, omitting the bind password and client key. */
export function readConfig(call: Call): Decision<LdapFact> {
  const { config } = findConfig(call);
  const data: JsonObject = {
    anonymous_group_search: config.anonymousGroupSearch,
    binddn: config.bindDn,
    case_sensitive_names: config.isCaseSensitive,
    certificate: config.caCertificate,
    connection_timeout: config.connectSeconds,
    deny_null_bind: true,
    dereference_aliases: config.dereferences,
    discoverdn: config.discoversDn,
    groupattr: config.groupAttribute,
    groupdn: config.groupDn,
    groupfilter: config.groupFilter,
    insecure_tls: config.insecureTls,
    max_page_size: writtenPageSize(config),
    request_timeout: config.requestSeconds,
    starttls: config.startsTls,
    tls_max_version: config.tlsMax,
    tls_min_version: config.tlsMin,
    upndomain: config.upnDomain,
    url: config.urls.join(','),
    use_pre111_group_cn_behavior: false,
    use_token_groups: false,
    userattr: config.userAttribute,
    userdn: config.userDn,
    userfilter: config.userFilter,
    username_as_alias: config.usernameAsAlias,
    ...termsReply(restoredTerms(config.terms)),
  };
  return { reply: { data } };
}
