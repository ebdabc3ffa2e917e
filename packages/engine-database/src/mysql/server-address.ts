import { fieldError } from '@lockstep/contract/errors';
import type { SslOptions } from 'mysql2/promise';
import { fillPlaceholder, rejectPasswordPlaceholder } from '../connections/placeholders.ts';

interface Login {
  readonly username: string;
  readonly password: string;
}

export interface TlsFields {
  readonly ca: string;
  /** Concatenated PEM client certificate and private key. */
  readonly certificateKey: string;
  readonly serverName: string;
  readonly isUnverified: boolean;
}

/** Address, TLS settings and credentials for a MySQL server. */
export interface ServerAddress {
  readonly user: string;
  readonly password: string;
  readonly database?: string;
  readonly host: string;
  readonly port: number;
  /** Unix socket path. Overrides the host and port. */
  readonly socketPath?: string;
  /** Name that the server's certificate must match. */
  readonly serverName: string;
  readonly ssl?: SslOptions;
}

/** Parameters of Go's MySQL driver that are accepted for compatibility and ignored. */
const ignoredParameters: ReadonlySet<string> = new Set([
  'parseTime',
  'loc',
  'charset',
  'collation',
  'interpolateParams',
  'multiStatements',
  'allowNativePasswords',
  'timeout',
  'readTimeout',
  'writeTimeout',
]);

/** Parses a `connection_url` in Vault's format: `{{username}}:{{password}}@tcp(host:3306)/database?tls=true`. */
export function parseConnectionUrl(connectionUrl: string, login: Login, tls: TlsFields): ServerAddress {
  if (connectionUrl === '') throw fieldError('connection_url', 'cannot be empty');
  // Split at the last `@`, because the password may contain one.
  const match = /^(?:(.*)@)?(?:(tcp|unix)\(([^()]*)\))?\/([^/?]*)(?:\?(.*))?$/s.exec(connectionUrl);
  if (match === null)
    throw fieldError('connection_url', 'must be of the form {{username}}:{{password}}@tcp(host:3306)/database');
  const [, userInfo = '', network = 'tcp', address = '', database = '', query = ''] = match;
  const [user = '', ...rest] = userInfo.split(':');
  const fillUsername = (text: string): string => fillPlaceholder(text, 'username', login.username);
  rejectPasswordPlaceholder([fillUsername(user), address, database, query]);
  const parameters = new URLSearchParams(query);
  for (const name of parameters.keys())
    if (name !== 'tls' && !ignoredParameters.has(name))
      throw fieldError('connection_url', `has the parameter "${name}", which is not supported`);
  const server = parseHostAndPort(network === 'unix' ? '' : address);
  return {
    user: fillUsername(user) || login.username,
    password: fillPlaceholder(fillUsername(rest.join(':')), 'password', login.password) || login.password,
    ...server,
    ...(network === 'unix' ? { socketPath: address } : {}),
    serverName: tls.serverName || server.host,
    ...(database === '' ? {} : { database }),
    ...buildTlsOptions(parameters.get('tls') ?? '', tls),
  };
}

function parseHostAndPort(address: string): { readonly host: string; readonly port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]*))(?::(\d{1,5}))?$/.exec(address);
  if (match === null) throw fieldError('connection_url', 'has no address of the form tcp(host:3306)');
  return { host: match[1] ?? (match[2] || '127.0.0.1'), port: Number(match[3] ?? 3306) };
}

function buildTlsOptions(mode: string, fields: TlsFields): { readonly ssl?: SslOptions } {
  const hasCustomCertificates = fields.ca !== '' || fields.certificateKey !== '';
  if ((mode === '' || mode === 'false') && !hasCustomCertificates) return {};
  if (!['', 'true', 'skip-verify', 'custom'].includes(mode))
    throw fieldError('connection_url', 'must have tls=true, false or skip-verify');
  const isVerified = mode !== 'skip-verify' && !fields.isUnverified;
  return {
    ssl: {
      rejectUnauthorized: isVerified,
      verifyIdentity: isVerified,
      ...(fields.ca === '' ? {} : { ca: fields.ca }),
      ...(fields.certificateKey === '' ? {} : { cert: fields.certificateKey, key: fields.certificateKey }),
    },
  };
}
