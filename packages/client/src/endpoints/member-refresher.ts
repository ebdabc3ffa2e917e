/** Time from a successful request to the next read of the members. A client that closes sooner never reads them. */
const memberRefreshDelayMs = 2_000;
/** Interval between an idle client's reads of the members. */
const idleMemberRefreshIntervalMs = 30_000;

/**
 * Decides when a client reads the members: soon after a request, and periodically while it is idle.
 * While an event subscription reports changes of the members, it reads them only after a change.
 */
export class MemberRefresher {
  readonly #refresh: () => Promise<boolean>;
  #state: 'idle' | 'due' | 'closed' = 'idle';
  #timer: NodeJS.Timeout | undefined;
  #subscriptionCount = 0;
  #isStale = true;

  /** @param refresh - Returns false if the members must be read again, even without a change. It must not reject. */
  constructor(refresh: () => Promise<boolean>) {
    this.#refresh = refresh;
  }

  noteRequest(): void {
    if (this.#state !== 'idle' || !this.#needsRefresh()) return;
    this.#state = 'due';
    this.#schedule(memberRefreshDelayMs);
  }

  /**
   * Sets the time of the next read, so that it can share a batch with other requests.
   * Only `noteChange` causes an earlier one.
   */
  postpone(delayMs: number): void {
    if (this.#state === 'idle') this.#state = 'due';
    this.#schedule(delayMs);
  }

  noteChange(): void {
    this.#isStale = true;
    this.#schedule(0);
  }

  /** Counts a subscription, which must call `noteChange`. Call the returned function when it ends. */
  addSubscription(): () => void {
    this.#subscriptionCount += 1;
    this.#isStale = true;
    this.noteRequest();
    return () => {
      this.#subscriptionCount -= 1;
    };
  }

  close(): void {
    this.#state = 'closed';
    clearTimeout(this.#timer);
  }

  #needsRefresh(): boolean {
    return this.#isStale || this.#subscriptionCount === 0;
  }

  #schedule(delayMs: number): void {
    clearTimeout(this.#timer);
    if (this.#state !== 'closed') this.#timer = setTimeout(() => void this.#run(), delayMs).unref();
  }

  async #run(): Promise<void> {
    this.#state = 'idle';
    this.#schedule(idleMemberRefreshIntervalMs);
    if (!this.#needsRefresh()) return;
    this.#isStale = false;
    if (!(await this.#refresh())) this.#isStale = true;
  }
}
