import { createHash } from 'node:crypto';
import { assert } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { LibraryProcess } from './library-process.ts';
import { createProcessLoginGuard, type LoginGuard } from './login-guard.ts';
import {
  type ChildRequest,
  type ChildResponse,
  describeToken,
  Pkcs11Error,
  type TokenOperations,
  type TokenSelector,
} from './protocol.ts';

/** A request that takes longer ends the child process. It includes loading the library and logging in. */
const requestTimeoutMs = 10_000;
/** Maximum child processes of a node. Each needs about 60 MB. */
const processesMax = 12;
/** Maximum requests that wait for one token. Its child process runs one at a time. */
export const queuedRequestsMax = 64;
/**
 * After this many rejected PINs, a node uses only PINs that a token has accepted. A token's own count does not bound
 * guessing, because each login with the right PIN resets it.
 */
export const rejectedPinsMax = 32;

/** A token, and the PIN of its user. An empty PIN skips the login. */
export interface TokenLogin {
  /** Path of the library. It must come from the node's configuration, because the library runs as the node's user. */
  readonly library: string;
  readonly token: TokenSelector;
  readonly pin: Secret;
}

interface TokenQueue {
  readonly process: LibraryProcess;
  readonly limiter: ConcurrencyLimiter;
}

/**
 * A node's access to PKCS#11 tokens. Each token gets a child process at its first use, so that one which hangs does not
 * delay another, such as the seal of this node's region.
 */
export class Pkcs11Libraries {
  readonly #environment: { readonly [name: string]: string };
  readonly #timeoutMs: number;
  readonly #queues = new Map<string, TokenQueue>();
  readonly #guard: LoginGuard;
  readonly #acceptedLogins = new Set<string>();
  #rejectedCount = 0;
  #logOutCount = 0;
  #isClosed = false;

  /** @param environment - The whole environment of the child processes. */
  constructor(
    environment: { readonly [name: string]: string },
    {
      timeoutMs = requestTimeoutMs,
      guard = createProcessLoginGuard(),
    }: { readonly timeoutMs?: number; readonly guard?: LoginGuard } = {},
  ) {
    this.#guard = guard;
    this.#environment = environment;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Runs an operation, after logging in if necessary.
   *
   * @param signal - Ends the wait. An operation that has started continues until its own timeout.
   * @throws {Pkcs11Error}
   */
  async call<Name extends keyof TokenOperations>(
    login: TokenLogin,
    operation: Name,
    argument: Parameters<TokenOperations[Name]>[0],
    signal: AbortSignal,
  ): Promise<ReturnType<TokenOperations[Name]>> {
    const queue = this.#getQueue(login);
    const request = { token: login.token, pin: login.pin.reveal(), operation, argument, mayLogIn: false };
    const send = async (): Promise<unknown> => (signal.aborted ? undefined : await this.#send(queue, login, request));
    const result = queue.limiter.run(send, { signal });
    try {
      // The cast is safe because the child process implements `TokenOperations`.
      return (await untilAborted(result, signal)) as ReturnType<TokenOperations[Name]>;
    } catch (error) {
      throw signal.aborted
        ? new Pkcs11Error('unavailable', `${describeToken(login.token)} did not answer in time`)
        : error;
    }
  }

  /** Ends the child processes, which hold sessions and PINs. A later call starts its process again. */
  logOut(): void {
    this.#logOutCount += 1;
    for (const queue of this.#queues.values()) queue.process.stop();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.logOut();
  }

  #getQueue(login: TokenLogin): TokenQueue {
    const known = this.#queues.get(getTokenId(login));
    if (known !== undefined) return known;
    if (this.#queues.size >= processesMax) this.#stopIdleProcess();
    const process = new LibraryProcess(login.library, this.#environment, this.#timeoutMs);
    const message = `too many requests are waiting for ${describeToken(login.token)}`;
    const limits = { inFlightMax: 1, queuedMax: queuedRequestsMax - 1 };
    const queue = { process, limiter: new ConcurrencyLimiter(limits, () => new Pkcs11Error('unavailable', message)) };
    this.#queues.set(getTokenId(login), queue);
    return queue;
  }

  #stopIdleProcess(): void {
    const idle = [...this.#queues].find(([, { limiter }]) => limiter.isIdle);
    if (idle === undefined) throw new Pkcs11Error('unavailable', `more than ${processesMax} tokens are in use at once`);
    const [id, queue] = idle;
    queue.process.stop();
    this.#queues.delete(id);
  }

  async #send(queue: TokenQueue, login: TokenLogin, request: ChildRequest): Promise<unknown> {
    if (this.#isClosed) throw new Pkcs11Error('unavailable', 'the node is stopping');
    const first = await queue.process.send(request);
    const response = 'loginTo' in first ? await this.#sendWithLogin(queue, login, request, first.loginTo) : first;
    assert(!('loginTo' in response), 'a request that may log in does not ask to');
    if ('result' in response) return response.result;
    throw new Pkcs11Error(response.reason, response.message);
  }

  #sendWithLogin(
    queue: TokenQueue,
    { token, pin }: TokenLogin,
    request: ChildRequest,
    tokenId: string,
  ): Promise<ChildResponse> {
    const digest = createHash('sha256').update(`${tokenId}\0`).update(request.pin).digest('base64');
    if (this.#rejectedCount >= rejectedPinsMax && !this.#acceptedLogins.has(digest))
      throw new Pkcs11Error('misconfigured', 'tokens have rejected too many PINs; restart the node');
    const logOutCount = this.#logOutCount;
    const send = async (): Promise<ChildResponse | undefined> => {
      if (logOutCount !== this.#logOutCount) throw new Pkcs11Error('unavailable', 'the node was sealed or is stopping');
      const response = await queue.process.send({ ...request, mayLogIn: true });
      if ('result' in response) this.#acceptedLogins.add(digest);
      if (!('reason' in response) || response.reason !== 'wrong-pin') return response;
      this.#rejectedCount += 1;
      return undefined;
    };
    return this.#guard.logIn({ tokenId, tokenName: describeToken(token), pin, send });
  }
}

function getTokenId({ library, token }: TokenLogin): string {
  return JSON.stringify([library, token.label, token.serial, token.slot]);
}
