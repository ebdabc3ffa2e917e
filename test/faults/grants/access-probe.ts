import type { Client, JsonObject, Operation } from '@lockstep/client/client';

/** A request that tests whether a token, password or lease is still valid. */
export interface AccessProbe {
  readonly operation: Operation;
  readonly path: string;
  readonly data?: JsonObject;
  /** Token to send: `''` for an unauthenticated request. Defaults to the root token. */
  readonly token?: string;
  /** Error codes that show the access was revoked. */
  readonly denialCodes: readonly string[];
}

/**
 * Result of a request that tests a credential. `inconclusive` means that the request failed for another reason, such as
 * a timeout.
 */
export type AccessProbeResult = 'served' | 'denied' | 'inconclusive';

export async function sendAccessProbe(
  client: Client,
  probe: AccessProbe,
  deadlineMs: number,
): Promise<AccessProbeResult> {
  const { operation, path, data, token, denialCodes: refusals } = probe;
  const outcome = await client.request(operation, path, data, {
    deadlineMs,
    ...(token === undefined ? {} : { token }),
  });
  if (outcome.kind === 'applied') return 'served';
  // Other failures (no leader, broken connection, timeout) are inconclusive.
  return outcome.kind === 'refused' && refusals.includes(outcome.code) ? 'denied' : 'inconclusive';
}

/** Granted access, with a request that tests it and a function that revokes it. */
export interface RevocableAccess {
  readonly probe: AccessProbe;
  /** Revokes the access using a root client. Rejects unless the revocation is acknowledged. */
  readonly revoke: (client: Client) => Promise<unknown>;
}

/**
 * Setup functions for revocation tests, keyed by revocation method. Each function creates its own tokens, policies or
 * roles, named `name`.
 */
export interface RevocationTestCases {
  readonly [change: string]: (client: Client, name: string) => Promise<RevocableAccess>;
}
