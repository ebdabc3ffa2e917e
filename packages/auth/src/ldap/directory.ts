// LDAP connection handling. Each login or renewal opens its own connection and closes it afterwards.
import { connect as connectPlainly } from 'node:net';
import { type ConnectionOptions, type SecureVersion, connect as connectSecurely } from 'node:tls';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { redactError } from '@lockstep/contract/redact';
import { Client, type Entry, ResultCodeError } from 'ldapts';
import { normalizeTlsOptions, SecureContextCache } from '@lockstep/net/tls-options';
import type { LdapConfig } from './facts.generated.ts';

export type LdapConnection = Pick<Client, 'bind' | 'search'>;

const secureVersions: { readonly [version: string]: SecureVersion } = {
  tls10: 'TLSv1',
  tls11: 'TLSv1.1',
  tls12: 'TLSv1.2',
  tls13: 'TLSv1.3',
};

/** Runs `operation` against each configured server until one responds. Throws `unavailable` if none does. */
export async function withLdapConnection<T>(
  call: Pick<Call, 'signal' | 'keep'>,
  config: LdapConfig,
  operation: (directory: LdapConnection) => Promise<T>,
): Promise<T> {
  const contexts = call.keep('tls-contexts', () => new SecureContextCache());
  let cause: unknown;
  for (const url of config.urls) {
    if (call.signal.aborted) break;
    const client = createClient(config, url, contexts);
    const disconnect = (): void => void client.unbind().catch(() => undefined);
    call.signal.addEventListener('abort', disconnect, { once: true });
    try {
      if (config.startsTls && !url.startsWith('ldaps:')) await client.startTLS(buildTlsOptions(config, url, contexts));
      return await operation(client);
    } catch (error) {
      if (error instanceof LockstepError) throw error;
      cause = redactError(error, [config.bindPassword]);
    } finally {
      call.signal.removeEventListener('abort', disconnect);
      await client.unbind().catch(() => undefined);
    }
  }
  // The message reaches unauthenticated clients, so it does not name the servers.
  throw new LockstepError('unavailable', 'no LDAP server responded', { cause });
}

function createClient(config: LdapConfig, url: string, contexts: SecureContextCache): Client {
  let isUsed = false;
  // Block the library's automatic reconnect: the new connection would be anonymous and would send passwords without
  // StartTLS.
  const preventReconnect = (): void => {
    if (isUsed) throw new Error('the connection has ended');
    isUsed = true;
  };
  return new Client({
    url,
    timeout: config.requestSeconds * 1000,
    connectTimeout: config.connectSeconds * 1000,
    ...(url.startsWith('ldaps:') ? { tlsOptions: buildTlsOptions(config, url, contexts) } : {}),
    createConnection: ((port: number, host: string) => {
      preventReconnect();
      return connectPlainly(port, host);
    }) as typeof connectPlainly,
    createSecureConnection: ((...args: Parameters<typeof connectSecurely>) => {
      if (url.startsWith('ldaps:')) preventReconnect();
      return connectSecurely(...args);
    }) as typeof connectSecurely,
  });
}

function buildTlsOptions(config: LdapConfig, url: string, contexts: SecureContextCache): ConnectionOptions {
  return normalizeTlsOptions({
    host: new URL(url).hostname.replace(/^\[(.*)\]$/, '$1'),
    rejectUnauthorized: !config.insecureTls,
    secureContext: contexts.get({
      minVersion: secureVersions[config.tlsMin] ?? 'TLSv1.2',
      maxVersion: secureVersions[config.tlsMax] ?? 'TLSv1.3',
      ...(config.caCertificate === '' ? {} : { ca: config.caCertificate }),
      ...(config.clientKey === '' ? {} : { cert: config.clientCertificate, key: config.clientKey }),
    }),
  });
}

/** LDAP result codes `busy` and `unavailable`, which do not indicate a wrong password. */
const unavailableCodes = new Set([51, 52]);

/** Binds as `dn` and reports whether the server accepted the password. */
export async function tryBind(directory: LdapConnection, dn: string, password: string): Promise<boolean> {
  try {
    await directory.bind(dn, password);
    return true;
  } catch (error) {
    if (error instanceof ResultCodeError && !unavailableCodes.has(error.code)) return false;
    throw redactError(error, [password]);
  }
}

/** Returns an attribute's values as strings, in server order. */
export function getAttributeValues(entry: Entry, attribute: string): readonly string[] {
  const found = Object.entries(entry).find(([name]) => name.toLowerCase() === attribute.toLowerCase())?.[1] ?? [];
  return (Array.isArray(found) ? found : [found]).map(String);
}
