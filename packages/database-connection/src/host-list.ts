import { fieldError } from '@lockstep/contract/errors';
import { connectionHostsMax, connectTimeoutMs } from './limits.ts';
import { withConnectTimeout } from './connect-timeout.ts';

/**
 * The servers of one database connection. Each attempt starts with the server that last worked, so that a dead server
 * causes a delay only once.
 */
export class FailoverHostList<Host> {
  readonly #hosts: readonly Host[];
  readonly #timeoutMs: number;
  #preferred: Host | undefined;

  /** @param timeoutMs - Time allowed for each host. If 0, the hosts share the default connect timeout. */
  constructor(hosts: readonly Host[], timeoutMs: number) {
    if (hosts.length > connectionHostsMax)
      throw fieldError('connection_url', `must have at most ${connectionHostsMax} hosts`);
    this.#hosts = hosts;
    this.#timeoutMs = Math.ceil(Math.min(timeoutMs || connectTimeoutMs / hosts.length, connectTimeoutMs));
  }

  /**
   * Tries each host and returns the first session that opens. A rejected login does not stop the search, because a
   * replica may not have received a new password yet. If all hosts fail, throws the first error that satisfies
   * `isRefusal`, or otherwise the last error.
   */
  async connect<Session>(
    open: (host: Host, signal: AbortSignal) => Promise<Session>,
    isRefusal: (error: unknown) => boolean,
    signal: AbortSignal,
  ): Promise<Session> {
    const errors: unknown[] = [];
    const rank = (host: Host): number => (host === this.#preferred ? 0 : 1);
    for (const host of this.#hosts.toSorted((one, other) => rank(one) - rank(other))) {
      try {
        const session = await open(host, this.withTimeout(signal));
        this.#preferred = host;
        return session;
      } catch (error) {
        if (signal.aborted) throw error;
        errors.push(error);
      }
    }
    throw errors.find(isRefusal) ?? errors.at(-1);
  }

  /** Returns a signal that aborts when `signal` does or when the time allowed for one host expires. */
  withTimeout(signal: AbortSignal): AbortSignal {
    return withConnectTimeout(signal, this.#timeoutMs);
  }
}
