import type { Consensus } from '@lockstep/core/port';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { reconnectionMs } from './limits.ts';

interface Node {
  readonly runtime: Pick<Runtime, 'restoredMs' | 'time'>;
  readonly consensus: Pick<Consensus, 'status'>;
  readonly canReadState: () => boolean;
  readonly wallMs: () => number;
}

/** Records when this node last could not serve, because hosts that are silent just after that may still run. */
export class OutageMonitor {
  readonly #node: Node;
  #unavailableMs: number;

  constructor(node: Node) {
    this.#node = node;
    this.#unavailableMs = node.wallMs();
  }

  check(): void {
    const { consensus, canReadState, wallMs } = this.#node;
    if (!canReadState() || consensus.status().raft.leader === 0) this.#unavailableMs = wallMs();
  }

  /** A restore counts as an outage, because it reverts the hosts' reports. */
  areHostsReconnecting(): boolean {
    const { runtime, wallMs } = this.#node;
    const endsMs = [this.#unavailableMs, runtime.restoredMs - runtime.time.offsetMs];
    return endsMs.some((endMs) => Math.abs(wallMs() - endMs) < reconnectionMs);
  }
}
