// While a session runs a routine or trigger, the server lists it under the name of the definer, and KILL USER does not
// find it. It has its own name again between two statements, even if its account has been dropped.
import { setTimeout } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import type { SqlSession } from '../statements/sql-session.ts';
import { killSession, listLoginNames, tryQuery } from './accounts.ts';
import type { MysqlSessionPool } from './sessions.ts';

/** Limits of the watch over MySQL sessions that are inside a routine when an account is revoked. */
const hiddenSessionLimits = {
  /** Time after which revocations stop waiting for a session and are retried, so that they do not delay others. */
  waitMs: 5_000,
  /** Interval between checks during that time. */
  firstIntervalMs: 50,
  /** Interval between later checks. Each one lists all sessions of the server. */
  laterIntervalMs: 500,
  checkTimeoutMs: 30_000,
  /** Maximum watched accounts per connection. The sessions of further ones end at a retry of their revocation. */
  accounts: 10_000,
} as const;

/**
 * Ends the sessions of revoked accounts that were hidden at the revocation. A session is *hidden* while the name that
 * the server shows for it could be that of a definer. The watcher checks each such session until it ends or shows the
 * name of its own account, and kills it if that account was revoked.
 *
 * The watcher's state is only in memory. After its loss, the lease's next retry starts a new watch.
 */
export class HiddenSessionWatcher {
  readonly #sessions: MysqlSessionPool;
  /** For each revoked username, the IDs of the hidden sessions that could be its own. */
  readonly #watches = new Map<string, Set<number>>();
  /** When each of those sessions was first found hidden. */
  readonly #hiddenSinceMs = new Map<number, number>();
  readonly #closed = new AbortController();
  #loop: Promise<void> | undefined;

  constructor(sessions: MysqlSessionPool) {
    this.#sessions = sessions;
  }

  /**
   * Starts to watch the sessions that are hidden now. Call it once the account can no longer log in.
   *
   * @param continuesWatch - Whether the account has had no new session since an earlier watch, which then continues.
   * Otherwise the routines of other accounts could delay each retry anew.
   * @returns The IDs of the sessions. The watcher removes each one that is no longer hidden.
   */
  async watch(username: string, continuesWatch: boolean, signal: AbortSignal): Promise<ReadonlySet<number>> {
    const found = continuesWatch && this.#watches.has(username) ? [] : await this.#findHidden(username, signal);
    // Concurrent revocations of one lease share the set.
    const ids = this.#watches.get(username) ?? new Set<number>();
    for (const id of found) ids.add(id);
    this.#watches.delete(username);
    this.#watches.set(username, ids);
    const [oldest = ''] = this.#watches.keys();
    if (this.#watches.size > hiddenSessionLimits.accounts) this.#watches.delete(oldest);
    for (const id of ids) if (!this.#hiddenSinceMs.has(id)) this.#hiddenSinceMs.set(id, performance.now());
    if (ids.size > 0) this.#loop ??= this.#checkUntilDone();
    return ids;
  }

  /** Waits briefly for the sessions of a watch. Throws `failed-precondition` if one of them is still hidden. */
  async requireNoneHidden(username: string, ids: ReadonlySet<number>, signal: AbortSignal): Promise<void> {
    while (ids.size > 0) {
      const isOverdue = [...ids].some((id) => this.#getHiddenMs(id) >= hiddenSessionLimits.waitMs);
      if (isOverdue || signal.aborted || this.#closed.signal.aborted) throw createHiddenSessionError(username, ids);
      await setTimeout(hiddenSessionLimits.firstIntervalMs);
    }
    this.#watches.delete(username);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#loop;
  }

  #getHiddenMs(id: number): number {
    return performance.now() - (this.#hiddenSinceMs.get(id) ?? -Infinity);
  }

  /** Includes the sessions that show `username`, because one may have left its routine since the last kill. */
  async #findHidden(username: string, signal: AbortSignal): Promise<readonly number[]> {
    const listed = await this.#sessions.use(signal, listSessions);
    return [...listed].filter(([, name]) => name === undefined || name === username).map(([id]) => id);
  }

  async #checkUntilDone(): Promise<void> {
    const { signal } = this.#closed;
    const { waitMs, firstIntervalMs, laterIntervalMs, checkTimeoutMs } = hiddenSessionLimits;
    try {
      while (this.#hiddenSinceMs.size > 0) {
        const hasRecent = [...this.#hiddenSinceMs.keys()].some((id) => this.#getHiddenMs(id) < waitMs);
        await setTimeout(hasRecent ? firstIntervalMs : laterIntervalMs, undefined, { signal, ref: false });
        const deadline = AbortSignal.any([signal, AbortSignal.timeout(checkTimeoutMs)]);
        await this.#sessions.use(deadline, (session) => this.#check(session));
      }
    } catch {
      // The lease is still there, and its next retry reports the error or resumes the watch.
      this.#hiddenSinceMs.clear();
    } finally {
      this.#loop = undefined;
    }
  }

  async #check(session: SqlSession): Promise<void> {
    // A watch that starts during the query can have sessions that are newer than the list.
    const watched = [...this.#hiddenSinceMs.keys()];
    const listed = await listSessions(session);
    for (const id of watched) {
      const name = listed.get(id);
      if (listed.has(id) && name === undefined) continue;
      const isRevoked = name !== undefined && this.#watches.get(name)?.has(id) === true;
      const survives = isRevoked && !(await killSession(session, id));
      // The revocation reports a session that the administrator may not kill.
      for (const [username, ids] of this.#watches) if (!survives || username !== name) ids.delete(id);
      this.#hiddenSinceMs.delete(id);
    }
  }
}

/** The values of COMMAND with which a client's session can be inside a routine. */
const statementCommands: ReadonlySet<string> = new Set([
  'Query',
  'Prepare',
  'Execute',
  'Bulk_execute',
  'Fetch',
  'Killed',
]);

/** Returns the name of each other session's account, by ID. The name is undefined if the session is hidden. */
async function listSessions(session: SqlSession): Promise<ReadonlyMap<number, string | undefined>> {
  const rows = await session.query(`
    SELECT ID AS id, USER AS user, HOST AS host, COMMAND AS command FROM information_schema.PROCESSLIST
    WHERE ID <> CONNECTION_ID() AND USER <> 'system user'`);
  const names = new Map<number, string | undefined>(rows.map(({ id, user }) => [Number(id), String(user)]));
  const running = rows.filter(({ command }) => statementCommands.has(String(command)));
  if (running.length === 0) return names;
  const loginNames = await listLoginNames(session);
  const users = [...new Set(running.map(({ user }) => String(user)))];
  const accountsSql = `SELECT CONCAT(User, '@', Host) AS account FROM mysql.user WHERE User IN (${users.map(() => '?').join()})`;
  const accounts = (await tryQuery(session, accountsSql, users))?.map(({ account }) => String(account).toLowerCase());
  for (const { id, user, host } of running) {
    // Inside a routine, HOST is the host part of the definer. Otherwise it is the client's address.
    const address = String(host).replace(/:\d+$/, '');
    const isAddress = /^[a-z\d.:-]+$/i.test(address);
    const couldBeDefiner = !isAddress || (accounts?.includes(`${String(user)}@${address}`.toLowerCase()) ?? true);
    if (couldBeDefiner) names.set(Number(id), loginNames.get(Number(id)));
  }
  return names;
}

function createHiddenSessionError(username: string, ids: ReadonlySet<number>): LockstepError {
  const [first] = ids;
  const others = ids.size > 1 ? ` and ${ids.size - 1} more` : '';
  return new LockstepError(
    'failed-precondition',
    `the account "${username}" was removed, but could own the session ${first}${others}, whose statement is still running: ` +
      `wait until it ends, or run KILL ${first}; to identify sessions at once, let the administrator read performance_schema.threads`,
  );
}
