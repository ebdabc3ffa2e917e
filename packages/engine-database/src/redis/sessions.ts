import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import type { StatementLogger } from '@lockstep/database-plugin/database';
import { errorMessageLengthMax } from '@lockstep/database-plugin/limits';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';
import { truncateText } from '@lockstep/contract/truncate-text';
import { explainUntrustedCertificate } from '@lockstep/contract/untrusted-certificate';
import { ConnectionPool, type ConnectionPoolLimits } from '../connections/connection-pool.ts';
import { isTimeout, withConnectTimeout } from '@lockstep/database-connection/connect-timeout';
import { markUnsent } from '../connections/unsent-error.ts';
import { RedisReplyError } from './resp.ts';
import { openSession, type RedisSession, type RedisAddress, type RedisLogin } from './open-session.ts';

/** A pool of sessions for one Redis server and login. A hung connection blocks only its own caller. */
export class RedisSessionPool {
  readonly #address: RedisAddress;
  readonly #pool: ConnectionPool<RedisSession>;
  readonly #logStatement: StatementLogger | undefined;

  constructor(
    address: RedisAddress,
    options: { readonly login: RedisLogin; readonly size: ConnectionPoolLimits },
    logStatement?: StatementLogger,
  ) {
    this.#logStatement = logStatement;
    this.#address = address;
    this.#pool = new ConnectionPool(
      (signal) => openSession(address, options.login, withConnectTimeout(signal)),
      options.size,
    );
  }

  async command(args: readonly string[], signal: AbortSignal): Promise<unknown> {
    // Mask password hashes before logging the command.
    this.#logStatement?.(args.map((arg) => (/^#[0-9a-f]{64}$/.test(arg) ? '[secret]' : arg)).join(' '));
    let hasSession = false;
    try {
      return await this.#pool.use(signal, (session) => {
        hasSession = true;
        return session.command(args);
      });
    } catch (error) {
      const failure = this.#toLockstepError(error, signal);
      throw hasSession ? failure : markUnsent(failure);
    }
  }

  /** Reports whether the server runs in cluster mode. It asks with `HELLO`, which no ACL rule can deny. */
  async isCluster(signal: AbortSignal): Promise<boolean> {
    try {
      const reply = await this.#pool.use(signal, (session) =>
        session.command(['HELLO', '2']).catch((error: unknown) => {
          // Proxies and hosted services may not have the command.
          if (error instanceof RedisReplyError) return [];
          throw error;
        }),
      );
      return Array.isArray(reply) && reply[reply.indexOf('mode') + 1] === 'cluster';
    } catch (error) {
      throw markUnsent(this.#toLockstepError(error, signal));
    }
  }

  /** Tests the given credentials on a temporary connection. */
  async canLogIn(login: RedisLogin, signal: AbortSignal): Promise<boolean> {
    try {
      const session = await openSession(this.#address, login, withConnectTimeout(signal));
      session.close();
      return true;
    } catch (error) {
      const failure = this.#toLockstepError(error, signal);
      if (failure instanceof LoginRefused) return false;
      throw failure;
    }
  }

  close(): void {
    this.#pool.close();
  }

  #toLockstepError(error: unknown, signal: AbortSignal): Error {
    if (error instanceof LockstepError) return error;
    const name = `Redis at ${this.#address.host}:${this.#address.port}`;
    if (signal.aborted || isTimeout(error)) return new LockstepError('unavailable', `${name} did not answer in time`);
    const message = truncateText(getErrorMessage(error), errorMessageLengthMax);
    if (!(error instanceof RedisReplyError))
      return new LockstepError(
        'unavailable',
        `${name} can't be reached: ${explainUntrustedCertificate(message, 'ca_cert')}`,
      );
    const description = `${name} returned an error: ${message}`;
    if (/^(WRONGPASS|NOAUTH)/.test(message)) return new LoginRefused(description);
    return new LockstepError(transientErrorPattern.test(message) ? 'unavailable' : 'failed-precondition', description);
  }
}

/** Transient Redis errors: loading, busy script, out of memory, read-only replica, or primary or cluster down. */
const transientErrorPattern = /^(LOADING|BUSY|OOM|READONLY|MASTERDOWN|CLUSTERDOWN|TRYAGAIN)\b/;
