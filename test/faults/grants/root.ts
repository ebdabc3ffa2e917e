import type { Applied, Client, JsonObject, Operation } from '@lockstep/client/client';

/** Longer than two elections: a change may have to wait for a leader. */
const changeWithinMs = 30_000;

/** Rejects where it is not certain that it was done. As root, unless a token is given. */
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
