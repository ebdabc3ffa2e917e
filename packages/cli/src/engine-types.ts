import type { JsonObject } from '@lockstep/client/client';
import { type ApiClient, getObjectField } from './api.ts';

/**
 * Reads the server's description of its engine types, by class (`secret` or `auth`) and type. Returns undefined if the
 * server is too old to publish it. The request has no token, so the document lists no paths and is small.
 */
export async function readEngineTypes(api: ApiClient): Promise<JsonObject | undefined> {
  const { data = {} } = await api.withToken(undefined).call('read', 'sys/internal/specs/openapi');
  return getObjectField(data, 'x-lockstep-engines');
}
