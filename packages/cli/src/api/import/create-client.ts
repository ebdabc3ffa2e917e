import { loadCaPem, parseAddress } from '@lockstep/client/addresses';
import { type HttpNodeConnectionPool, openHttpNodeConnectionPool } from '@lockstep/client/http-exchange';
import { getErrorMessage } from '@lockstep/contract/errors';
import { createMigrationClient, type MigrationClient } from '@lockstep/importer/migration-client';
import { buildNamespaceHeader } from '../../connection/api.ts';
import { createLocalError } from '../../program/failure.ts';
import { selectGatewayHeaders } from '../../connection/gateway-headers.ts';
import type { ClientSettings } from '../../connection/settings.ts';
import { defaultPort } from '../../connection/token-source.ts';

/**
 * Creates a client for one server. `selectServingNode` reduces a cluster's addresses to one.
 *
 * @param tokenName - The environment variable to suggest if the token is missing.
 */
export function createClientFromSettings(
  settings: ClientSettings,
  tokenName: string,
  headers: { readonly [name: string]: string } = {},
): MigrationClient {
  const { address, token } = settings;
  if (token === undefined) throw createLocalError(`no token for ${address}`, `Set ${tokenName}.`);
  const node = openConnectionPool(settings);
  return createMigrationClient({ node, token, headers: { ...buildNamespaceHeader(settings), ...headers } });
}

export function openConnectionPool(settings: ClientSettings): HttpNodeConnectionPool {
  const { address, caFile, skipVerify, serverName, selectProxy } = settings;
  try {
    const ca = caFile === undefined ? undefined : loadCaPem({ caFile });
    const gatewayHeaders = selectGatewayHeaders(settings);
    const tls = { ca, skipVerify, selectProxy, gatewayHeaders, ...(serverName === undefined ? {} : { serverName }) };
    return openHttpNodeConnectionPool(parseAddress(address, defaultPort), tls);
  } catch (error) {
    throw createLocalError(getErrorMessage(error));
  }
}
