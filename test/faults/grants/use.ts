import type { Client, JsonObject, Operation } from '@lockstep/client/client';

/** What somebody does by what he was given: a token, a password, a lease. */
export interface Use {
  readonly operation: Operation;
  readonly path: string;
  readonly data?: JsonObject;
  /** `''` for whoever has none yet; root's where there is nothing said. */
  readonly token?: string;
  /** How he is refused once it was taken away. */
  readonly refusals: readonly string[];
}

/** What a use came to. */
export type Answer = 'served' | 'denied' | 'unserved';

export async function tryUse(client: Client, use: Use, deadlineMs: number): Promise<Answer> {
  const { operation, path, data, token, refusals } = use;
  const outcome = await client.request(operation, path, data, {
    deadlineMs,
    ...(token === undefined ? {} : { token }),
  });
  if (outcome.kind === 'applied') return 'served';
  // Anything else tells nothing about it: no leader, a broken connection, a deadline.
  return outcome.kind === 'refused' && refusals.includes(outcome.code) ? 'denied' : 'unserved';
}

/** Something that somebody may do, and how to take that away. */
export interface Grant {
  readonly use: Use;
  /** Resolves once the change is acknowledged; rejects where that is not certain. Through `client`, as root. */
  readonly take: (client: Client) => Promise<unknown>;
}

/** By the way in which each is taken away. Each makes something of its own, by the name that it is given. */
export interface GrantsByChange {
  readonly [change: string]: (client: Client, name: string) => Promise<Grant>;
}
