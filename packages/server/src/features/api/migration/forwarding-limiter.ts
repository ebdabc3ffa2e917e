import { LockstepError } from '@lockstep/contract/errors';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { ConcurrencyLimiter, type ConcurrencyLimits } from '@lockstep/net/concurrency-limiter';
import { createClientDisconnectedError } from '../../../offload/client-disconnected.ts';

/** The client on whose behalf a request is sent to the Vault server being migrated from. */
export interface ForwardedRequestOrigin {
  /** True if the client has a local token, or a token that the source Vault recently accepted. */
  readonly isKnown: boolean;
  readonly address: string;
  readonly signal: AbortSignal;
}

/**
 * Limits requests to the Vault server being migrated from. Unauthenticated clients have separate limits, so they cannot
 * starve authenticated ones.
 */
export class ForwardingLimiter {
  readonly #authenticated: ConcurrencyLimiter;
  readonly #unauthenticated: ConcurrencyLimiter;

  constructor(limits: { readonly known: ConcurrencyLimits; readonly unauthenticated: ConcurrencyLimits }) {
    this.#authenticated = createLimiter(limits.known);
    this.#unauthenticated = createLimiter(limits.unauthenticated);
  }

  async run<T>(client: ForwardedRequestOrigin, task: () => Promise<T>): Promise<T> {
    const options = { key: getNetworkPrefix({ remoteAddress: client.address }), signal: client.signal };
    return await (client.isKnown ? this.#authenticated : this.#unauthenticated).run(task, options);
  }
}

function createLimiter(limits: ConcurrencyLimits): ConcurrencyLimiter {
  const message = `${limits.inFlightMax} requests to the source Vault are already in flight; nothing was changed`;
  return new ConcurrencyLimiter(limits, (reason) =>
    reason === 'aborted' ? createClientDisconnectedError() : new LockstepError('unavailable', message),
  );
}
