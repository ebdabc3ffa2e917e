import { auditFacts, type ChainHead } from '@lockstep/engine-system/audit/facts.generated';
import { encodeTransaction } from '../../apply/transaction.ts';
import { auditHeadsMs, requestDeadlineMs } from '../../limits.ts';
import type { Host } from '../../request/host.ts';
import type { NodeDevices } from './node-devices.ts';

export interface HeadTellerParts {
  readonly devices: Pick<NodeDevices, 'heads' | 'sync'>;
  readonly host: Pick<Host, 'record' | 'mounts' | 'factVersion' | 'restoredIndex'>;
  /** This node's id. */
  readonly node: number;
  /** Returns whether a transaction can be recorded: the node is unsealed and knows a leader. */
  readonly isReady: () => boolean;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  readonly onFault: (error: unknown) => void;
}

/**
 * Records the hash chain head of each of this node's audit devices in the Raft log, so that `lockstep audit verify`
 * detects truncated or rewritten files. Records nothing while there are no new lines.
 */
export class HeadTeller {
  readonly #parts: HeadTellerParts;
  /** Last published sequence number, by run id. */
  #told = new Map<string, number>();
  #stopTimer: () => void = () => undefined;
  #underWay: Promise<void> | undefined;
  #isClosed = false;

  constructor(parts: HeadTellerParts) {
    this.#parts = parts;
    this.#wait();
  }

  /** Stops the timer and publishes the final heads, if possible. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#underWay;
    await this.#tellSafely();
  }

  #wait(): void {
    if (this.#isClosed) return;
    this.#stopTimer = this.#parts.setTimer(auditHeadsMs, () => {
      this.#underWay = this.#tellSafely().finally(() => this.#wait());
    });
  }

  async #tellSafely(): Promise<void> {
    try {
      if (this.#parts.isReady()) await this.#tell();
    } catch (error) {
      // The next interval retries.
      this.#parts.onFault(error);
    }
  }

  async #tell(): Promise<void> {
    const { devices, host, node } = this.#parts;
    const heads = devices.heads().filter(({ run, sequence }) => sequence > (this.#told.get(run) ?? 0));
    if (heads.length === 0) return;
    // Sync first, so that a published head never refers to a line lost in a power failure.
    await devices.sync();
    const told = heads.map(({ device, run, sequence, hash, timeMs }): ChainHead => {
      return { device, run, sequence, hash, timeMs };
    });
    const { factVersion, restoredIndex } = host;
    const fact = auditFacts.encode({ type: 'chainHeadsReported', node, heads: told });
    const facts = [{ mount: host.mounts.audit, factVersion, fact }];
    const transaction = encodeTransaction({ facts, expects: [], idempotency: undefined, restoredIndex });
    const asked = { allowedWhenDiskFull: false };
    const { kind } = await host.record(transaction, performance.now() + requestDeadlineMs, asked);
    if (kind !== 'applied') return;
    const open = new Set(devices.heads().map(({ run }) => run));
    this.#told = new Map([...this.#told, ...heads.map(({ run, sequence }) => [run, sequence] as const)]);
    for (const run of this.#told.keys()) if (!open.has(run)) this.#told.delete(run);
  }
}
