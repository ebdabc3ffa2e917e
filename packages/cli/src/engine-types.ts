import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import type { ApiClient } from './api.ts';
import { CliError } from './failure.ts';

/**
 * Reads the server's description of its engine types, by class (`secret` or `auth`) and type. Returns undefined if the
 * server is too old to publish it. The first request has no token, so the document lists no paths and is small. If a
 * proxy or a rate limit refuses it, the request is repeated with the client's token.
 */
export async function readEngineTypes(client: ApiClient): Promise<JsonObject | undefined> {
  const api = client.forLookup();
  const path = 'sys/internal/specs/openapi';
  const { data = {} } = await api
    .withToken(undefined)
    .call('read', path)
    .catch(async (error: unknown) => {
      if (!api.hasToken || !(error instanceof CliError) || error.status === undefined) throw error;
      return await api.call('read', path);
    });
  return getObjectField(data, 'x-lockstep-engines');
}
