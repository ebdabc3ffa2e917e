import { unescape } from 'node:querystring';
import type { ConnectionOptions } from 'node:tls';
import { fieldError } from '@lockstep/contract/errors';
import { fillPlaceholder, rejectPasswordPlaceholder } from '../connections/placeholders.ts';

/** Address, TLS settings and credentials for a PostgreSQL server. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
  readonly database: string;
  readonly username: string;
  readonly password: string;
  readonly applicationName: string | undefined;
  readonly tls: TlsMode;
}

/** TLS policy of a connection. `preferred` falls back to plaintext if the server does not support TLS. */
export type TlsMode =
  | { readonly kind: 'off' }
  | { readonly kind: 'preferred' | 'required'; readonly options: ConnectionOptions };

export interface TlsFields {
  readonly ca: string;
  readonly certificate: string;
  readonly privateKey: string;
}

interface Login {
  readonly username: string;
  readonly password: string;
  /** Whether the username and password are already percent-encoded (`disable_escaping`). */
  readonly isEscaped: boolean;
}

/**
 * Parses a `connection_url` in URL or `key=value` form. Throws `invalid-input` for unsupported settings, without
 * revealing the password.
 */
export function parseConnectionUrl(connectionUrl: string, login: Login, tls: TlsFields): ServerAddress {
  if (connectionUrl === '') throw fieldError('connection_url', 'cannot be empty');
  const isUrl = /^postgres(ql)?:\/\//.test(connectionUrl);
  const escape = (value: string): string => (isUrl && !login.isEscaped ? encodeURIComponent(value) : value);
  const settings = isUrl
    ? parseUrlSettings(fillPlaceholder(connectionUrl, 'username', escape(login.username)))
    : parseKeyValueSettings(connectionUrl, login);
  rejectPasswordPlaceholder([...settings].filter(([name]) => name !== 'password').flat());
  for (const name of settings.keys())
    if (!knownSettings.has(name))
      throw fieldError('connection_url', `has the parameter "${name}", which is not supported`);
  const port = Number(settings.get('port') ?? 5432);
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw fieldError('connection_url', 'has an invalid port');
  const username = settings.get('user') ?? login.username;
  // Substitute the password after parsing, so that characters such as `@` in it are not mistaken for delimiters.
  const template = settings.get('password');
  const password = isUrl && login.isEscaped ? unescape(login.password) : login.password;
  return {
    host: settings.get('host') ?? 'localhost',
    port,
    database: settings.get('dbname') ?? username,
    username,
    password: template === undefined ? login.password : fillPlaceholder(template, 'password', password),
    applicationName: settings.get('application_name'),
    tls: parseSslMode(settings.get('sslmode') ?? (tls.ca === '' ? 'prefer' : 'verify-full'), tls),
  };
}

const knownSettings: ReadonlySet<string> = new Set([
  'host',
  'port',
  'dbname',
  'user',
  'password',
  'application_name',
  'sslmode',
  'connect_timeout',
]);

function parseUrlSettings(source: string): Map<string, string> {
  const url = URL.parse(source);
  if (url === null)
    throw fieldError(
      'connection_url',
      'must be a URL such as postgresql://{{username}}:{{password}}@host:5432/database',
    );
  const settings = new Map<string, string>();
  const set = (name: string, value: string): void => {
    if (value !== '') settings.set(name, percentDecode(value));
  };
  set('host', url.hostname.replace(/^\[(.*)\]$/, '$1'));
  set('port', url.port);
  set('dbname', url.pathname.slice(1));
  set('user', url.username);
  set('password', url.password);
  for (const [name, value] of url.searchParams) settings.set(name, value);
  return settings;
}

function percentDecode(value: string): string {
  try {
    return decodeURIComponent(value);
  } catch (cause) {
    throw fieldError('connection_url', 'has invalid percent-encoding', { cause });
  }
}

/** Parses settings such as `host=db1 port=5432 user={{username}}`. Values with spaces must be single-quoted. */
function parseKeyValueSettings(source: string, login: Login): Map<string, string> {
  const settings = new Map<string, string>();
  const pair = /\s*([a-z_]+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|([^\s']*))(?=\s|$)/y;
  while (pair.lastIndex < source.trimEnd().length) {
    const [, name, quoted, plain = ''] = pair.exec(source) ?? [];
    if (name === undefined)
      throw fieldError('connection_url', 'must be a URL, or pairs such as host=db1 port=5432 dbname=app');
    settings.set(name, fillPlaceholder(quoted?.replace(/\\(.)/g, '$1') ?? plain, 'username', login.username));
  }
  return settings;
}

function parseSslMode(mode: string, { ca, certificate, privateKey }: TlsFields): TlsMode {
  const certificates = {
    ...(ca === '' ? {} : { ca }),
    ...(certificate === '' ? {} : { cert: certificate }),
    ...(privateKey === '' ? {} : { key: privateKey }),
  };
  switch (mode) {
    case 'disable':
      return { kind: 'off' };
    case 'allow':
    case 'prefer':
      return { kind: 'preferred', options: { ...certificates, rejectUnauthorized: false } };
    case 'require':
      // As in libpq, `require` encrypts but verifies the certificate only if a CA is configured.
      return {
        kind: 'required',
        options: { ...certificates, rejectUnauthorized: ca !== '', checkServerIdentity: () => undefined },
      };
    case 'verify-ca':
      return { kind: 'required', options: { ...certificates, checkServerIdentity: () => undefined } };
    case 'verify-full':
      return { kind: 'required', options: certificates };
    default:
      throw fieldError('connection_url', `has an unknown sslmode "${mode}"`);
  }
}
