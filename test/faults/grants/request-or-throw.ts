import type { AppliedOutcome, Client, JsonObject, Operation } from '@lockstep/client/client';

/** Request deadline, long enough to outlast two elections. */
const requestDeadlineMs = 30_000;

/** Sends a request and throws unless it was applied. Uses the client's root token unless `token` is given. */
export async function requestOrThrow(
  client: Client,
  request: readonly [operation: Operation, path: string, data?: JsonObject | undefined],
  token?: string,
): Promise<AppliedOutcome> {
  const [operation, path, data] = request;
  const options = { deadlineMs: requestDeadlineMs, ...(token === undefined ? {} : { token }) };
  const outcome = await client.request(operation, path, data, options);
  if (outcome.kind !== 'applied') throw new Error(`${path}: ${outcome.kind}: ${outcome.message}`);
  return outcome;
}
