import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import type { Connection } from '../facts.generated.ts';
import { legacyMysql, mysql } from '../mysql/mysql.ts';
import { parseConnectionUrl as parseMysqlUrl } from '../mysql/server-address.ts';
import { postgresql } from '../postgresql/postgresql.ts';
import { parseConnectionUrl as parsePostgresqlUrl } from '../postgresql/server-address.ts';
import { redis } from '../redis/redis.ts';
import { parseRedisSettings } from '../redis/server-address.ts';
import { readBooleanSetting, readStringSetting } from './detail-fields.ts';

/** Where and as whom a connection logs in. Connections with a common entry in `servers` have the same accounts. */
export interface ConnectionLogin {
  readonly servers: readonly string[];
  readonly username: string;
  readonly password: Secret;
}

type Login = { readonly username: string; readonly password: string };
type Host = { readonly host: string; readonly port: number; readonly socketPath?: string };

/** Reads a connection's login from its settings. It resolves no host name, so it does not recognize a DNS alias. */
export function parseConnectionLogin({ pluginName, details, password: stored }: Connection): ConnectionLogin {
  const fields: JsonObject = JSON.parse(details);
  const name = fields['username'] ?? '';
  const given = {
    username: typeof name === 'object' ? '' : String(name),
    password: Buffer.from(stored ?? []).toString(),
  };
  const parsed = parseBuiltInLogin(pluginName, fields, given);
  const { username, password } = parsed ?? given;
  const servers = parsed?.hosts.map(formatHost) ?? [pluginName + formatPluginAddress(fields)];
  return { servers, username, password: Secret.fromText(password) };
}

function parseBuiltInLogin(
  name: string,
  fields: JsonObject,
  login: Login,
): (Login & { readonly hosts: readonly Host[] }) | undefined {
  try {
    const url = readStringSetting(fields, 'connection_url');
    const ca = readStringSetting(fields, 'tls_ca');
    const tls = { ca, certificate: '', privateKey: '', certificateKey: '', serverName: '', isUnverified: false };
    if (postgresql.names.includes(name))
      return parsePostgresqlUrl(url, { ...login, isEscaped: readBooleanSetting(fields, 'disable_escaping') }, tls);
    if ([...mysql.names, ...legacyMysql.names].includes(name)) {
      const address = parseMysqlUrl(url, login, tls);
      return { ...address, username: address.user };
    }
    if (!redis.names.includes(name)) return undefined;
    const settings = parseRedisSettings({ ...fields, ca_cert: '', tls_certificate_key: '' }, login.password);
    return { ...settings.login, hosts: [settings.address] };
  } catch (error) {
    // A plugin can replace a built-in type, and have other settings.
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

function formatHost({ host, port, socketPath }: Host): string {
  return socketPath ?? `${host.toLowerCase().replace(/^(127\.0\.0\.1|::1)$/, 'localhost')}:${port}`;
}

/** A plugin defines its own settings. If none is named like an address, all of them identify the server. */
function formatPluginAddress(fields: JsonObject): string {
  const names = Object.keys(fields)
    .filter((name) => name !== 'username')
    .toSorted();
  const address = names.filter((name) => /(?:^|_)(?:url|hosts?|address|endpoint|server)$/.test(name));
  return JSON.stringify((address.length === 0 ? names : [...address, 'port']).map((name) => [name, fields[name]]));
}
