import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { memoizeParser } from '@lockstep/contract/state';
import { updateTokenSettings, parseStoredTokenSettings, formatTokenSettings } from '@lockstep/contract/token-settings';
import type { UnsafeSettingRule } from '@lockstep/contract/unsafe-setting';
import { checkTlsCertificates, checkTlsPrivateKey } from '@lockstep/x509/untrusted-key';
import { defaultConfig, type LdapConfigInput } from './config-fields.ts';
import { type LdapConfig, ldapConfigCodec, type LdapFact } from './facts.generated.ts';
import { validateFilterTemplate } from './filter.ts';
import { configStorageKey } from './keys.ts';
import { permitsPlaintext, readAllowPlaintext, storeAllowPlaintext } from './plaintext.ts';
import { replyWithSoleConfig } from '../roles/restore-bindings.ts';

const decode = memoizeParser((bytes) => ldapConfigCodec.decode(bytes));

export function findConfig(call: Pick<Call, 'state'>): LdapConfig {
  const stored = call.state.get(configStorageKey);
  return stored === undefined ? defaultConfig : decode(stored);
}

/** Updates the supplied configuration fields and keeps the rest. */
export function writeConfig(call: Call, input: LdapConfigInput): Decision<LdapFact> {
  const before = findConfig(call);
  const pageSize = input.max_page_size ?? getConfiguredPageSize(before);
  const config: LdapConfig = {
    urls: input.url?.map((url) => url.replace(/^ldaps?:/i, (scheme) => scheme.toLowerCase())) ?? before.urls,
    userDn: input.userdn ?? before.userDn,
    userAttribute: (input.userattr ?? before.userAttribute).toLowerCase(),
    userFilter: validateFilterTemplate('userfilter', input.userfilter ?? before.userFilter, ['UserAttr', 'Username']),
    upnDomain: input.upndomain ?? before.upnDomain,
    groupDn: input.groupdn ?? before.groupDn,
    groupAttribute: input.groupattr ?? before.groupAttribute,
    groupFilter: input.groupfilter ?? before.groupFilter,
    bindDn: input.binddn ?? before.bindDn,
    bindPassword: input.bindpass ?? before.bindPassword,
    discoversDn: input.discoverdn ?? before.discoversDn,
    anonymousGroupSearch: input.anonymous_group_search ?? before.anonymousGroupSearch,
    caCertificate: input.certificate ?? before.caCertificate,
    clientCertificate: input.client_tls_cert ?? before.clientCertificate,
    clientKey: input.client_tls_key ?? before.clientKey,
    startsTls: input.starttls ?? before.startsTls,
    allowsPlaintext: input.allow_plaintext ?? readAllowPlaintext(before),
    insecureTls: input.insecure_tls ?? before.insecureTls,
    tlsMin: input.tls_min_version ?? before.tlsMin,
    tlsMax: input.tls_max_version ?? before.tlsMax,
    connectSeconds: input.connection_timeout ?? before.connectSeconds,
    requestSeconds: input.request_timeout ?? before.requestSeconds,
    pageSize: Math.max(pageSize, 0),
    isPagingDisabled: pageSize === -1,
    dereferences: input.dereference_aliases ?? before.dereferences,
    isCaseSensitive: input.case_sensitive_names ?? before.isCaseSensitive,
    usernameAsAlias: input.username_as_alias ?? before.usernameAsAlias,
    usesTokenGroups: input.use_token_groups ?? before.usesTokenGroups,
    requiresUpperCaseCn: input.use_pre111_group_cn_behavior ?? before.requiresUpperCaseCn,
    allowsSamAccountName: input.enable_samaccountname_login ?? before.allowsSamAccountName,
    isNullBindRequested: !(input.deny_null_bind ?? !before.isNullBindRequested),
    tokenSettings: updateTokenSettings(parseStoredTokenSettings(before.tokenSettings), input),
  };
  requireConsistent(config);
  const warnings = [
    ...(permitsPlaintext(config)
      ? ['passwords can travel unencrypted: set allow_plaintext=false, or use ldaps://']
      : []),
    ...(input.deny_null_bind === false ? ['deny_null_bind has no effect: an empty password is always rejected'] : []),
  ];
  const stored = storeAllowPlaintext(config, call.factVersion);
  return { facts: [{ type: 'configWritten', ...stored }], reply: warnings.length === 0 ? {} : { warnings } };
}

const getConfiguredPageSize = (config: LdapConfig): number => (config.isPagingDisabled ? -1 : config.pageSize);

function requireConsistent(config: LdapConfig): void {
  for (const url of config.urls)
    if (!/^ldaps?:$/.test(URL.parse(url)?.protocol ?? ''))
      throw fieldError('url', 'must have addresses such as ldaps://ldap.example.com');
  if (config.urls.length === 0) throw fieldError('url', 'must have an address');
  if (config.userAttribute === '') throw fieldError('userattr', 'must not be empty');
  if (config.groupFilter !== '') validateFilterTemplate('groupfilter', config.groupFilter, ['UserDN', 'Username']);
  if (config.tlsMax < config.tlsMin)
    throw new LockstepError('invalid-input', "'tls_max_version' must be greater than or equal to 'tls_min_version'");
  checkTlsCertificates(config.caCertificate, 'certificate');
  checkTlsCertificates(config.clientCertificate, 'client_tls_cert');
  checkTlsPrivateKey(config.clientKey, 'client_tls_key');
  if ((config.clientCertificate === '') !== (config.clientKey === ''))
    throw new LockstepError('invalid-input', 'both client_tls_cert and client_tls_key must be set');
}

/** Lists `allow_plaintext` for `lockstep doctor`. */
export const plaintextRule: UnsafeSettingRule = {
  prefix: configStorageKey,
  path: 'config',
  find: (state) =>
    permitsPlaintext(findConfig({ state }))
      ? [
          {
            field: 'allow_plaintext',
            reason: 'passwords can reach the LDAP server without TLS',
            fix: "give the server's CA in certificate, set allow_plaintext=false, and test a login",
          },
        ]
      : [],
};

/** Returns the configuration, omitting the bind password and client key. */
export function readConfig(call: Call): Decision<LdapFact> {
  const config = findConfig(call);
  const data: JsonObject = {
    allow_plaintext: readAllowPlaintext(config),
    anonymous_group_search: config.anonymousGroupSearch,
    binddn: config.bindDn,
    case_sensitive_names: config.isCaseSensitive,
    certificate: config.caCertificate,
    connection_timeout: config.connectSeconds,
    deny_null_bind: !config.isNullBindRequested,
    dereference_aliases: config.dereferences,
    discoverdn: config.discoversDn,
    enable_samaccountname_login: config.allowsSamAccountName,
    groupattr: config.groupAttribute,
    groupdn: config.groupDn,
    groupfilter: config.groupFilter,
    insecure_tls: config.insecureTls,
    max_page_size: getConfiguredPageSize(config),
    request_timeout: config.requestSeconds,
    starttls: config.startsTls,
    tls_max_version: config.tlsMax,
    tls_min_version: config.tlsMin,
    upndomain: config.upnDomain,
    url: config.urls.join(','),
    use_pre111_group_cn_behavior: config.requiresUpperCaseCn,
    use_token_groups: config.usesTokenGroups,
    userattr: config.userAttribute,
    userdn: config.userDn,
    userfilter: config.userFilter,
    username_as_alias: config.usernameAsAlias,
    ...formatTokenSettings(parseStoredTokenSettings(config.tokenSettings)),
  };
  return replyWithSoleConfig(call, data);
}
