// The setting `allow_plaintext`. A configuration that lacks it is from a release without the setting, and has the value
// true if it needs that.
import { LockstepError } from '@lockstep/contract/errors';
import { isLoopbackHost } from '@lockstep/net/password-rule';
import type { LdapConfig } from './facts.generated.ts';

/** The fact version from which a configuration stores `allow_plaintext`. */
const plaintextSettingFactVersion = 15;

export function readAllowPlaintext(config: LdapConfig): boolean {
  return config.allowsPlaintext ?? mayLackTls(config);
}

/** Reports whether a configuration has `allow_plaintext`, and can reach another machine without TLS. */
export function permitsPlaintext(config: LdapConfig): boolean {
  return mayLackTls(config) && readAllowPlaintext(config);
}

/**
 * Returns the configuration to store. Until an upgrade is finished, the setting cannot be stored, so this throws
 * `failed-precondition` if its absence would allow plaintext against its value.
 */
export function storeAllowPlaintext(config: LdapConfig, factVersion: number): LdapConfig {
  if (factVersion >= plaintextSettingFactVersion) return config;
  if (!readAllowPlaintext(config) && mayLackTls(config))
    throw new LockstepError(
      'failed-precondition',
      'until lockstep upgrade finish, an ldap:// URL of another machine needs starttls=true, or else allow_plaintext=true',
    );
  return { ...config, allowsPlaintext: undefined };
}

/** Returns the host of an LDAP URL, without the brackets of an IPv6 address. */
export function getHost(url: string): string {
  return new URL(url).hostname.replace(/^\[(.*)\]$/, '$1');
}

function mayLackTls({ urls, startsTls }: LdapConfig): boolean {
  // An empty host is this machine.
  return !startsTls && urls.some((url) => !url.startsWith('ldaps:') && !isLoopbackHost(getHost(url) || 'localhost'));
}
