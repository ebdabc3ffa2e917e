import type { AppliedOutcome, ErrorCode, JsonObject, RequestOptions } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { isTransientFailure } from '@lockstep/client/rotation/responses';
import type { Requester } from './options.ts';

interface Request {
  readonly operation: 'read' | 'write';
  readonly path: string;
  readonly data?: JsonObject;
}

/** Returns the data of a response. See {@link fetchResponse}. */
export async function sendRequest(client: Requester, request: Request, options: RequestOptions): Promise<JsonObject> {
  return (await fetchResponse(client, request, options)).data;
}

/** @throws {RequestError} For a denial, the message names the path and the required capability. */
export async function fetchResponse(
  client: Requester,
  { operation, path, data }: Request,
  options: RequestOptions,
): Promise<AppliedOutcome> {
  const outcome = await client.request(operation, path, data, options);
  if (outcome.kind === 'applied') return outcome;
  if (outcome.kind === 'unknown' || outcome.code !== 'denied') throw new RequestError(outcome);
  const need = `the token needs the "${operation === 'read' ? 'read' : 'update'}" capability on "${path}"`;
  throw new RequestError({ ...outcome, message: `${need}: ${outcome.message}` });
}

export function isRefusedAs(error: unknown, ...codes: readonly ErrorCode[]): boolean {
  return error instanceof RequestError && codes.includes(error.code);
}

/** Reports whether a failure says nothing about the caller's access. */
export const isTemporary = (error: RequestError): boolean =>
  isTransientFailure(error.outcome) || isRefusedAs(error, 'deadline-exceeded', 'outcome-unknown', 'internal');
