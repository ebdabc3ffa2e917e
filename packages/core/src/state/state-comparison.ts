import type { NodeId } from '@lockstep/contract/ids';
import type { StateDigestAtIndex } from '../peers/node-report.ts';
import type { StateMachine } from '../port.ts';
import type { Membership } from '../raft/types.ts';

/**
 * Number of recent state hashes kept for each peer. Keeping several lets two nodes find a common log index at which to
 * compare their states.
 */
const stateDigestsKeptPerPeerMax = 16;

export interface StateDigestCheckerOptions {
  readonly id: NodeId;
  readonly machine: StateMachine;
  readonly membership: () => Membership;
  readonly log: (event: string, fields: Readonly<Record<string, number>>) => void;
}

/**
 * Compares local state digests with those that peers report. The local state is wrong if a majority of voters agree on
 * a different digest at the same index. Other mismatches are reported too, so that the server can check its disk.
 */
export class StateDigestChecker {
  readonly #options: StateDigestCheckerOptions;
  readonly #checkpoints = new Map<NodeId, StateDigestAtIndex[]>();
  /** Peers whose mismatch has already been reported. */
  readonly #differing = new Set<NodeId>();

  constructor(options: StateDigestCheckerOptions) {
    this.#options = options;
  }

  /** Stores a peer's state digest, discarding the oldest one at the limit. */
  recordCheckpoint(from: NodeId, checkpoint: StateDigestAtIndex): void {
    const known = this.#checkpoints.get(from) ?? [];
    if (known.at(-1)?.index === checkpoint.index) return;
    known.push(checkpoint);
    if (known.length > stateDigestsKeptPerPeerMax) known.shift();
    this.#checkpoints.set(from, known);
  }

  /** Compares the stored digests with the local ones. Call once per tick. */
  compare(): void {
    const { machine } = this.#options;
    if (machine.digestAt === undefined || machine.onDigestMismatch === undefined) return;
    for (const [node, checkpoints] of this.#checkpoints) this.#compareWith(node, checkpoints);
  }

  /** Discards all digests received from peers. Called when the local state is replaced. */
  reset(): void {
    this.#checkpoints.clear();
    this.#differing.clear();
  }

  /**
   * Reports a mismatch if this node's digest differs from the peer's at the newest index that both have. The report
   * states whether a majority of voters agrees with the peer.
   */
  #compareWith(node: NodeId, checkpoints: readonly StateDigestAtIndex[]): void {
    const { machine, log } = this.#options;
    const differing: StateDigestAtIndex[] = [];
    for (const checkpoint of checkpoints.toReversed()) {
      const own = machine.digestAt?.(checkpoint.index);
      if (own === undefined) continue;
      if (isEqual(own, checkpoint.digest)) break;
      differing.push(checkpoint);
    }
    const [newest] = differing;
    if (newest === undefined) {
      this.#differing.delete(node);
      return;
    }
    const outvoting = differing.find(({ index, digest }) => this.#hasMajority(index, digest));
    if (outvoting === undefined && this.#differing.has(node)) return;
    this.#differing.add(node);
    const { index } = outvoting ?? newest;
    log('state-differs', { index, node });
    machine.onDigestMismatch?.({ index, node, isOutvoted: outvoting !== undefined });
  }

  /** Returns whether a majority of voters reported `digest` at `index`. */
  #hasMajority(index: number, digest: Uint8Array): boolean {
    const { voters } = this.#options.membership();
    const agreeing = voters.filter((voter) =>
      this.#checkpoints
        .get(voter)
        ?.some((checkpoint) => checkpoint.index === index && isEqual(checkpoint.digest, digest)),
    );
    return agreeing.length > voters.length / 2;
  }
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}
