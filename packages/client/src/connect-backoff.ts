import { randomInt } from 'node:crypto';
import type { HttpRequestResult } from './http-exchange.ts';
import { connectBackoffMsInitial } from './limits.ts';

/**
 * Spaces the attempts to connect to one node, as a gRPC channel does. Without it, each waiting request tries by itself,
 * and many clients together keep a node busy with TLS handshakes that it must refuse.
 */
export class ConnectBackoff {
  readonly #delayMsMax: number;
  #failure: HttpRequestResult | undefined;
  #delayMs = 0;
  #retryAtMs = 0;

  constructor(delayMsMax: number) {
    this.#delayMsMax = delayMsMax;
  }

  /** Calls `send`, or returns the last failure to connect if the next attempt is not due. */
  async run(send: () => Promise<HttpRequestResult>, signal: AbortSignal | undefined): Promise<HttpRequestResult> {
    if (this.#failure !== undefined) {
      if (performance.now() < this.#retryAtMs) return this.#failure;
      this.#postpone(2 * this.#delayMs);
    }
    const result = await send();
    if (result.kind !== 'not-sent') this.#failure = undefined;
    else if (signal?.aborted !== true) {
      this.#postpone(this.#failure === undefined ? connectBackoffMsInitial : this.#delayMs);
      this.#failure = result;
    }
    return result;
  }

  #postpone(delayMs: number): void {
    this.#delayMs = Math.min(delayMs, this.#delayMsMax);
    this.#retryAtMs = performance.now() + (this.#delayMs / 2) * (1 + randomInt(1_001) / 1_000);
  }
}
