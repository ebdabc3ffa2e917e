import type { JsonObject } from '@lockstep/contract/json';
import { securityParameters } from '@lockstep/database-connection/endpoint';
import { readBooleanSetting, readStringSetting } from '../connections/detail-fields.ts';
import type { EndpointParser } from '../connections/endpoint-parser.ts';
import { parseConnectionString } from './connection-string.ts';
import { parseConnectionUrl } from './server-address.ts';

export function parsePostgresqlEndpoint(url: string, settings: JsonObject): ReturnType<EndpointParser> {
  const ca = readStringSetting(settings, 'tls_ca');
  const login = {
    username: readStringSetting(settings, 'username'),
    password: '',
    isEscaped: readBooleanSetting(settings, 'disable_escaping'),
  };
  const address = parseConnectionUrl(url, login, { ca, certificate: '', privateKey: '' });
  const parameters = parseConnectionString(url);
  return {
    endpoint: {
      protocol: 'postgresql',
      hosts: address.hosts.map(({ host, port, serverName }) => ({
        host: host.startsWith('/') ? `${host}/.s.PGSQL.${port}` : host,
        port,
        server_name: serverName,
      })),
      database: address.database,
      target: address.target,
      connect_timeout_ms: address.timeoutMs,
      parameters: Object.fromEntries([...parameters].filter(([name]) => securityParameters.includes(name))),
      tls_ca: ca,
      allows_cleartext_password: parameters.get('require_auth')?.split(',').includes('password') === true,
    },
    // The parser always adds `application_name`.
    hasSessionSettings: parameters.has('application_name') || Object.keys(address.settings).length > 1,
  };
}
