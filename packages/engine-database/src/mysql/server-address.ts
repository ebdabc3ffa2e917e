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
const meaningless: ReadonlySet<string> = new Set([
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
export function serverAddress(connectionUrl: string, login: Login, tls: TlsFields): ServerAddress {
  if (connectionUrl === '') throw fieldError('connection_url', 'cannot be empty');
  // Split at the last `@`, because the password may contain one.
  const found = /^(?:(.*)@)?(?:(tcp|unix)\(([^()]*)\))?\/([^/?]*)(?:\?(.*))?$/s.exec(connectionUrl);
  if (found === null)
    throw fieldError('connection_url', 'must be of the form {{username}}:{{password}}@tcp(host:3306)/database');
  const [, written = '', network = 'tcp', address = '', database = '', query = ''] = found;
  const [user = '', ...rest] = written.split(':');
  const filled = (text: string): string => fillPlaceholder(text, 'username', login.username);
  rejectPasswordPlaceholder([filled(user), address, database, query]);
  const parameters = new URLSearchParams(query);
  for (const name of parameters.keys())
    if (name !== 'tls' && !meaningless.has(name))
      throw fieldError('connection_url', `has the parameter "${name}", which is not supported`);
  const server = hostAndPort(network === 'unix' ? '' : address);
  return {
    user: filled(user) || login.username,
    password: fillPlaceholder(filled(rest.join(':')), 'password', login.password) || login.password,
    ...server,
    ...(network === 'unix' ? { socketPath: address } : {}),
    serverName: tls.serverName || server.host,
    ...(database === '' ? {} : { database }),
    ...tlsOptions(parameters.get('tls') ?? '', tls),
  };
}

function hostAndPort(address: string): { readonly host: string; readonly port: number } {
  const found = /^(?:\[([^\]]+)\]|([^:]*))(?::(\d{1,5}))?$/.exec(address);
  if (found === null) throw fieldError('connection_url', 'has no address of the form tcp(host:3306)');
  return { host: found[1] ?? (found[2] || '127.0.0.1'), port: Number(found[3] ?? 3306) };
}

function tlsOptions(mode: string, fields: TlsFields): { readonly ssl?: SslOptions } {
  const hasOwn = fields.ca !== '' || fields.certificateKey !== '';
  if ((mode === '' || mode === 'false') && !hasOwn) return {};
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
