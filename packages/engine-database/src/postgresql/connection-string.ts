import { fieldError } from '@lockstep/contract/errors';
import { percentDecode, splitHostAndPort } from '@lockstep/database-connection/url-parts';

/**
 * Parses a libpq connection string into parameters (PostgreSQL manual, "Connection Strings"). Several hosts become
 * comma-separated lists in `host` and `port`. The last of repeated parameters wins.
 */
export function parseConnectionString(source: string): Map<string, string> {
  return isConnectionUri(source) ? parseUri(source.trim()) : parseKeyValuePairs(source.trim());
}

export function isConnectionUri(source: string): boolean {
  return /^\s*postgres(ql)?:\/\//.test(source);
}

function parseUri(source: string): Map<string, string> {
  const [, userInfo = '', authority = '', dbname = '', query = ''] =
    /^\w+:\/\/(?:([^/?#]*)@)?([^/?#]*)(?:\/([^?#]*))?(?:\?([^#]*))?$/.exec(source) ?? rejectUri();
  const [user = '', ...password] = userInfo.split(':');
  const hosts = authority.split(',').map((address) => splitHostAndPort(address) ?? rejectUri());
  const parts = Object.entries({
    user,
    password: password.join(':'),
    host: hosts.map(({ host }) => host).join(','),
    port: hosts.map(({ port }) => port).join(','),
    dbname,
  }).filter(([, value]) => value !== '');
  return new Map([
    ...parts.map(([name, value]) => [name, percentDecode(value)] as const),
    ...new URLSearchParams(query),
  ]);
}

function rejectUri(): never {
  throw fieldError('connection_url', 'must be a URL such as postgresql://{{username}}:{{password}}@host:5432/database');
}

function parseKeyValuePairs(source: string): Map<string, string> {
  const parameters = new Map<string, string>();
  const pair = /\s*([\w.]+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|(?!')((?:[^\s\\]|\\.)*)(?=\s|$))/sy;
  while (pair.lastIndex < source.length) {
    const [, name, quoted, plain = ''] = pair.exec(source) ?? [];
    if (name === undefined)
      throw fieldError('connection_url', 'must be a URL, or pairs such as host=db1 port=5432 dbname=app');
    parameters.set(name, (quoted ?? plain).replace(/\\(.)/gs, '$1'));
  }
  return parameters;
}
