import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import type { StatementLogger } from '@lockstep/database-plugin/database';
import { errorMessageLengthMax } from '@lockstep/database-plugin/limits';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';
import { truncateText } from '@lockstep/contract/truncate-text';
import { explainUntrustedCertificate } from '@lockstep/contract/untrusted-certificate';
import { ConnectionPool, type ConnectionPoolLimits } from '../connections/connection-pool.ts';
import { isTimeout } from '@lockstep/database-connection/connect-timeout';
import { FailoverHostList } from '@lockstep/database-connection/host-list';
import { markUnsent } from '../connections/unsent-error.ts';
import { redactStatementSecrets } from '../statements/hide-secrets.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import { type MysqlSession, openSession, requireWritable } from './open-session.ts';
import type { ServerAddress, ServerHost } from './server-address.ts';

/** A pool of sessions for one MySQL server and login. A slow server blocks only its own callers. */
export class MysqlSessionPool {
  readonly #address: ServerAddress;
  readonly #hosts: FailoverHostList<ServerHost>;
  readonly #pool: ConnectionPool<MysqlSession>;
  readonly #logStatement: StatementLogger | undefined;

  constructor(address: ServerAddress, size: ConnectionPoolLimits, logStatement?: StatementLogger) {
    this.#logStatement = logStatement;
    this.#address = address;
    this.#hosts = new FailoverHostList(address.hosts, address.timeoutMs);
    this.#pool = new ConnectionPool<MysqlSession>(
      (signal) => this.#connect(address, signal),
      size,
      address.requiresWritable
        ? (session, signal) => requireWritable(session, this.#hosts.withTimeout(signal))
        : undefined,
    );
  }

  /**
   * Runs `work` on a dedicated connection, which is destroyed if `signal` aborts. Masks `secrets` in errors and logged
   * statements.
   */
  async use<T>(
    signal: AbortSignal,
    work: (session: SqlSession) => Promise<T>,
    secrets: readonly string[] = [],
  ): Promise<T> {
    const query: (session: MysqlSession) => SqlSession['query'] = (session) => async (text, values) => {
      this.#logStatement?.(redactStatementSecrets(text, secrets));
      return await session.query(text, values);
    };
    let hasSession = false;
    try {
      return await this.#pool.use(signal, (session) => {
        hasSession = true;
        return work({ query: query(session) });
      });
    } catch (error) {
      const failure = this.#toLockstepError(error, { signal, secrets });
      throw hasSession ? failure : markUnsent(failure);
    }
  }

  /** Tests the given credentials on a temporary connection. */
  async canLogIn(login: { readonly user: string; readonly password: string }, signal: AbortSignal): Promise<boolean> {
    try {
      // Select no database and set no variables, because only authentication is being tested.
      const { database: _, ...server } = this.#address;
      const session = await this.#connect({ ...server, ...login, variables: [] }, signal);
      session.close();
      return true;
    } catch (error) {
      if (getErrorNumber(error) === accessDenied) return false;
      // Treat "plugin not loaded" as a failed login. For an unknown account, MySQL picks a random authentication
      // plugin, which may be disabled.
      if (getErrorNumber(error) === pluginNotLoaded) return false;
      // A connection limit error means that the password is correct, because the server checks limits after
      // authentication.
      if (getErrorNumber(error) === userLimitReached) return true;
      throw this.#toLockstepError(error, { signal, secrets: [login.password] });
    }
  }

  close(): void {
    this.#pool.close();
  }

  #connect(address: ServerAddress, signal: AbortSignal): Promise<MysqlSession> {
    const isRefusal = (error: unknown): boolean => getErrorNumber(error) !== undefined;
    return this.#hosts.connect((host, attempt) => openSession(host, address, attempt), isRefusal, signal);
  }

  /** Converts a driver error to a `LockstepError`. Omits the cause, which contains full statements. */
  #toLockstepError(
    error: unknown,
    context: { readonly signal: AbortSignal; readonly secrets: readonly string[] },
  ): Error {
    if (error instanceof LockstepError) return error;
    const hosts = this.#address.hosts.map(({ host, port, socketPath }) => socketPath ?? `${host}:${port}`);
    const name = `MySQL at ${hosts.join(',')}`;
    if (context.signal.aborted || isTimeout(error))
      return new LockstepError('unavailable', `${name} did not answer in time`);
    const number = getErrorNumber(error);
    const rawMessage = getErrorMessage(error);
    const message = redactStatementSecrets(truncateText(rawMessage, errorMessageLengthMax), context.secrets);
    if (number === undefined)
      return new LockstepError(
        'unavailable',
        `${name} can't be reached: ${explainUntrustedCertificate(message, 'tls_ca')}`,
      );
    const description = `${name} returned an error: ${message} (error ${number})`;
    if (number === accessDenied) return new LoginRefused(description);
    return new LockstepError(transientErrorNumbers.has(number) ? 'unavailable' : 'failed-precondition', description);
  }
}

const accessDenied = 1045;
const userLimitReached = 1226;
const pluginNotLoaded = 1524;
/** Transient MySQL errors: too many connections, shutdown, lock wait timeout, deadlock and read-only mode. */
export const transientErrorNumbers: ReadonlySet<number> = new Set([1040, 1053, 1205, 1213, 1290, 1792]);

/** Returns the MySQL server error number, or undefined for network and driver errors. */
export function getErrorNumber(error: unknown): number | undefined {
  if (!(error instanceof Error) || !('errno' in error) || !('sqlState' in error)) return undefined;
  return typeof error.errno === 'number' && error.errno >= 1_000 ? error.errno : undefined;
}
