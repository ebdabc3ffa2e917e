import type { ErrorCode, JsonObject, RequestOptions } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import type { Requester } from './options.ts';

/**
 * Returns the data of a response.
 *
 * @throws {RequestError} For a denial, the message names the path and the required capability.
 */
export async function sendRequest(
  client: Requester,
  {
    operation,
    path,
    data,
  }: { readonly operation: 'read' | 'write'; readonly path: string; readonly data?: JsonObject },
  options: RequestOptions,
): Promise<JsonObject> {
  const outcome = await client.request(operation, path, data, options);
  if (outcome.kind === 'applied') return outcome.data;
  if (outcome.kind === 'unknown' || outcome.code !== 'denied') throw new RequestError(outcome);
  const need = `the token needs the "${operation === 'read' ? 'read' : 'update'}" capability on "${path}"`;
  throw new RequestError({ ...outcome, message: `${need}: ${outcome.message}` });
}

export function isRefusedAs(error: unknown, ...codes: readonly ErrorCode[]): boolean {
  return error instanceof RequestError && codes.includes(error.code);
}
