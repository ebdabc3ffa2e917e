import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { CliError, createLocalError } from '../../program/failure.ts';

/**
 * Reads the server's description of its engine types, by class (`secret` or `auth`) and type. Throws if the
 * server publishes none, as Vault does. The first request has no token, so the document lists no paths and is small.
 * If a proxy or a rate limit refuses it, the request is repeated with the client's token.
 */
export async function readEngineTypes(client: ApiClient): Promise<JsonObject> {
  const api = client.forLookup();
  const path = 'sys/internal/specs/openapi';
  const { data = {} } = await api
    .withToken(undefined)
    .call('read', path)
    .catch(async (error: unknown) => {
      if (!api.hasToken || !(error instanceof CliError) || error.status === undefined) throw error;
      return await api.call('read', path);
    });
  const types = getObjectField(data, 'x-lockstep-engines');
  if (types === undefined)
    throw createLocalError(`${api.address} does not describe its engines; use the address of a Lockstep node`);
  return types;
}
