import type { Clock } from '@lockstep/core/clocks/timings';
import { rootNamespace } from '@lockstep/contract/ids';
import { applyWorkPerMs, proposedWorkMax } from '../../limits.ts';
import { type Share, ShareTree } from '../../offload/share-tree.ts';

/** Time after which a proposal's work no longer counts. A lost entry has no outcome until another takes its index. */
export const proposedWorkTimeoutMs = 2_000;
/** Maximum memory of the transactions that wait to be proposed. A tenant may hold as much as remains free. */
export const waitingProposalBytesMax: number = 128 * 1024 * 1024;
/** Estimated memory of a waiting transaction besides its bytes. */
const waitingProposalOverheadBytes = 4_096;

export interface Proposal {
  /** The tenant and the client. */
  readonly shareKeys: readonly [string, string];
  readonly bytes: number;
  /** Measures the transaction, passes its work to `charge`, and proposes it. It must not throw. */
  readonly start: () => void;
}

/**
 * Bounds the work that a node has proposed and not yet applied, to `proposedWorkMax` plus one transaction. That bounds
 * the node's part of an entry, and of the log before any new write.
 * While the window is full, tenants and their clients take turns to fill it.
 */
export class ProposalWindow {
  readonly #clock: Timers;
  readonly #shares = new ShareTree<Proposal>();
  readonly #waiting = new Map<Proposal, Share<Proposal>>();
  readonly #bytesByOwner = new Map<string, number>();
  #waitingBytes = 0;
  #work = 0;
  #isScheduled = false;

  constructor(clock: Timers = systemTimers) {
    this.#clock = clock;
  }

  /** Starts a proposal, at once if there is room. Returns false if too many are waiting. */
  add(proposal: Proposal): boolean {
    if (this.#waiting.size === 0 && this.#work < proposedWorkMax) {
      proposal.start();
      return true;
    }
    const ownBytes = this.#bytesByOwner.get(getOwner(proposal)) ?? 0;
    if (ownBytes + proposal.bytes > waitingProposalBytesMax - this.#waitingBytes) return false;
    this.#waiting.set(proposal, this.#shares.add(proposal.shareKeys, proposal));
    this.#countBytes(proposal, 1);
    return true;
  }

  /** Removes a waiting proposal. Returns false if it is not waiting. */
  remove(proposal: Proposal): boolean {
    const share = this.#waiting.get(proposal);
    if (share === undefined) return false;
    this.#shares.remove(share, proposal);
    this.#countBytes(proposal, -1);
    return this.#waiting.delete(proposal);
  }

  /**
   * Counts work until the returned function is called. The work counts for at least its own duration, so that the dry
   * runs of refused transactions leave time for other requests.
   */
  charge(work: number): () => void {
    const earliestEndMs = this.#clock.nowMs() + work / applyWorkPerMs;
    let chargedWork = work;
    this.#work += work;
    const end = (): void => {
      this.#work -= chargedWork;
      chargedWork = 0;
      if (this.#isScheduled || this.#waiting.size === 0) return;
      this.#isScheduled = true;
      this.#clock.setTimer(0, () => this.#startWaiting());
    };
    const cancelTimeout = this.#clock.setTimer(proposedWorkTimeoutMs, end);
    return () => {
      cancelTimeout();
      const remainingMs = earliestEndMs - this.#clock.nowMs();
      if (remainingMs > 0) this.#clock.setTimer(Math.min(remainingMs, proposedWorkTimeoutMs), end);
      else end();
    };
  }

  #countBytes(proposal: Proposal, sign: 1 | -1): void {
    const owner = getOwner(proposal);
    const addedBytes = sign * (proposal.bytes + waitingProposalOverheadBytes);
    const ownBytes = (this.#bytesByOwner.get(owner) ?? 0) + addedBytes;
    this.#waitingBytes += addedBytes;
    if (ownBytes === 0) this.#bytesByOwner.delete(owner);
    else this.#bytesByOwner.set(owner, ownBytes);
  }

  #startWaiting(): void {
    this.#isScheduled = false;
    for (let share = this.#findNextShare(); share !== undefined; share = this.#findNextShare())
      for (const proposal of share.items) {
        if (this.#work >= proposedWorkMax) return;
        // This moves the share to the end of the order.
        this.#shares.start(share, proposal);
        this.remove(proposal);
        this.#shares.finish(share);
        proposal.start();
      }
  }

  #findNextShare(): Share<Proposal> | undefined {
    const next = this.#shares.peek();
    return next && this.#waiting.get(next);
  }
}

type Timers = Pick<Clock, 'nowMs' | 'setTimer'>;

const systemTimers: Timers = {
  nowMs: () => performance.now(),
  setTimer: (ms, run) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
};

/** Returns the key under which memory is counted. A tenant can create any number of tokens, so they share one key. */
function getOwner({ shareKeys: [tenant, client] }: Proposal): string {
  return tenant === rootNamespace ? client : tenant;
}
