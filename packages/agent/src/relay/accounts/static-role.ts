import { reportError } from '@lockstep/client/rotation/refresh-loop';
import { staticRotationDelayMs } from '../../sources/limits.ts';
import { fetchResponse } from '../../workload/send-request.ts';
import type { RelayContext } from '../context.ts';
import { accountCheckIntervalMsDefault, replacementLifetimeFraction, requestedRunIntervalMsMin } from '../limits.ts';
import { Account } from './account.ts';
import { type AccountSource, type HeldAccount, isDenial } from './account-source.ts';
import { type Credential, parseCredential } from './credential.ts';
import { obtainToken, type RelayToken } from './relay-token.ts';
import { RequestableLoop } from './requestable-loop.ts';

interface StaticCredential {
  readonly credential: Credential;
  /** The next scheduled rotation, in milliseconds since the Unix epoch. Undefined if it is overdue. */
  readonly rotateAtMs: number | undefined;
}

/**
 * Follows the password of a static role. The database keeps sessions open when a password changes, so a rotation
 * affects only new connections. The relay closes the open ones if the cluster denies it the password, or if its token
 * has expired and it cannot get another.
 */
export class StaticRole implements AccountSource {
  readonly #context: RelayContext;
  readonly #path: string;
  readonly #reads: RequestableLoop;
  /** One for each password that connections have logged in with. */
  readonly #held = new Set<Account>();
  #latest: Account;
  #token: RelayToken | undefined;
  #rotateAtMs: number | undefined;
  #obtainedCount = 0;

  /** @throws {RequestError} If the first read fails. */
  static async open(context: RelayContext, path: string): Promise<StaticRole> {
    const token = await obtainToken(context);
    try {
      return new StaticRole(context, path, token, await readCredential(context, token, path, undefined));
    } catch (error) {
      await token.release();
      throw error;
    }
  }

  private constructor(context: RelayContext, path: string, token: RelayToken, first: StaticCredential) {
    this.#context = context;
    this.#path = path;
    this.#token = token;
    this.#latest = this.#hold(first.credential);
    this.#rotateAtMs = first.rotateAtMs;
    const task = { action: `read ${path}`, onError: context.onError, run: () => this.#refresh() };
    const getRemainingMs = (): number => (this.#token?.lifetime.expiresAtMs ?? 0) - context.now();
    this.#reads = new RequestableLoop({ ...task, getRemainingMs }, this.#getDelayMs(token));
  }

  get latest(): Account {
    return this.#latest;
  }

  get nextChangeMs(): number | undefined {
    return this.#rotateAtMs;
  }

  get obtainedCount(): number {
    return this.#obtainedCount;
  }

  get error(): string | undefined {
    return this.#reads.error;
  }

  list(): readonly HeldAccount[] {
    return [...this.#held].filter(({ hasEnded }) => !hasEnded).map((account) => ({ account, endsAtMs: undefined }));
  }

  async getCurrent(): Promise<Account> {
    if (this.#latest.hasEnded) await this.#reads.requestRun();
    return this.#latest;
  }

  async check(account: Account): Promise<void> {
    // The loop reports a failure.
    if (account === this.#latest) await this.#reads.requestRun().catch(() => undefined);
  }

  async close(): Promise<void> {
    await this.#reads.stop();
    await this.#endAccess();
  }

  #hold(credential: Credential): Account {
    const account = new Account(credential, this.#context.now(), () => this.#forgetUnused());
    this.#held.add(account);
    this.#obtainedCount += 1;
    return account;
  }

  #forgetUnused(): void {
    for (const account of this.#held) if (account !== this.#latest && !account.isInUse) this.#held.delete(account);
  }

  async #refresh(): Promise<number> {
    const context = this.#context;
    try {
      const token = await this.#getToken();
      const { credential, rotateAtMs } = await readCredential(context, token, this.#path, this.#latest.credential);
      if (this.#latest.hasEnded || !isSameCredential(credential, this.#latest.credential))
        this.#latest = this.#hold(credential);
      this.#forgetUnused();
      this.#rotateAtMs = rotateAtMs;
      return this.#getDelayMs(token);
    } catch (error) {
      const hasToken = this.#token !== undefined && context.now() < this.#token.lifetime.expiresAtMs;
      if (isDenial(error) || !hasToken) await this.#endAccess();
      if (isDenial(error) && context.login === undefined)
        context.onEnd(`the relay cannot read ${this.#path}: ${error.message}`);
      throw error;
    }
  }

  /** Returns a renewed token, or a new one. While the old token lasts, a failed login does not prevent the read. */
  async #getToken(): Promise<RelayToken> {
    const old = this.#token;
    const { now } = this.#context;
    const isValid = old !== undefined && now() < old.lifetime.expiresAtMs;
    if (isValid) await old.renewIfDue();
    if (isValid && now() < getReplacementMs(old)) return old;
    try {
      this.#token = await obtainToken(this.#context);
    } catch (error) {
      if (!isValid) throw error;
      reportError(this.#context, 'replace the token', error);
      return old;
    }
    await old?.release();
    return this.#token;
  }

  #getDelayMs(token: RelayToken): number {
    const { now, checkIntervalMs = accountCheckIntervalMsDefault } = this.#context;
    const rotatedAtMs = (this.#rotateAtMs ?? Infinity) + staticRotationDelayMs;
    const { renewAtMs, expiresAtMs } = token.lifetime;
    const times = [renewAtMs, expiresAtMs, getReplacementMs(token), rotatedAtMs].filter((timeMs) => timeMs > now());
    return Math.min(checkIntervalMs, Math.max(requestedRunIntervalMsMin, Math.min(...times) - now()));
  }

  async #endAccess(): Promise<void> {
    for (const account of this.#held) account.end();
    const token = this.#token;
    this.#token = undefined;
    await token?.release();
  }
}

async function readCredential(
  { now }: RelayContext,
  token: RelayToken,
  path: string,
  previous: Credential | undefined,
): Promise<StaticCredential> {
  const outcome = await fetchResponse(token, { operation: 'read', path, data: { endpoint: true } }, {});
  const ttlSeconds = Number(outcome.data['ttl']);
  const rotateAtMs = ttlSeconds > 0 ? now() + ttlSeconds * 1_000 : undefined;
  return { credential: parseCredential(outcome, previous), rotateAtMs };
}

function getReplacementMs({ lifetime: { startMs, endsAtMs } }: RelayToken): number {
  return startMs + (endsAtMs - startMs) * replacementLifetimeFraction;
}

function isSameCredential(one: Credential, other: Credential): boolean {
  return one.username === other.username && one.password.equals(other.password) && one.servers === other.servers;
}
