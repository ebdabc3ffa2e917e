import type { Applied, Client, JsonObject, Operation } from '@lockstep/client/client';

/** Request deadline, long enough to outlast two elections. */
const changeWithinMs = 30_000;

/** Sends a request and throws unless it was applied. Uses the client's root token unless `token` is given. */
export async function must(
  client: Client,
  asked: readonly [operation: Operation, path: string, data?: JsonObject | undefined],
  token?: string,
): Promise<Applied> {
  const [operation, path, data] = asked;
  const options = { deadlineMs: changeWithinMs, ...(token === undefined ? {} : { token }) };
  const outcome = await client.request(operation, path, data, options);
  if (outcome.kind !== 'applied') throw new Error(`${path}: ${outcome.kind}: ${outcome.message}`);
  return outcome;
}
