import type { TestClient } from './test-client.ts';

type Response = Awaited<ReturnType<TestClient['call']>>;

export const wantState: Record<string, string> = { 'X-Lockstep-Want-State': 'true' };
export const onlyCreate: Record<string, string> = { 'If-None-Match': '*' };

export function ifState(...tokens: readonly string[]): Record<string, string> {
  return { 'X-Lockstep-If-State': tokens.join(', ') };
}

/** Returns the state token of a read. Throws if the read has none. */
export async function readState(client: TestClient, path: string): Promise<string> {
  const { status, headers } = await client.call('GET', path, { headers: wantState });
  const token = headers['x-lockstep-state'];
  if (typeof token !== 'string') throw new Error(`${path} returned ${status} without a state token`);
  return token;
}

/** Returns `ok`, or the status with the subcode or the message. */
export function describeOutcome({ status, headers, text }: Response): string {
  return status < 300 ? 'ok' : `${status} ${String(headers['x-lockstep-subcode'] ?? text)}`;
}
