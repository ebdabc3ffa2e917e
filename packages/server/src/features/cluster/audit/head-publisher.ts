import { type ErrorCode, LockstepError } from '@lockstep/contract/errors';
import { auditFacts, type ChainHead } from '@lockstep/engine-system/audit/facts.generated';
import { clusterMounts } from '@lockstep/storage/mounts';
import { encodeTransaction } from '../../../apply/transaction.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import type { NodeAuditDevices } from './node-devices.ts';

/**
 * Interval at which a node writes the latest hash of each audit log to the Raft log. The hash reveals any later
 * deletion of the audit lines that it covers.
 */
const auditHashPublishIntervalMs = 500;

export interface AuditChainHeadPublisherOptions {
  readonly devices: Pick<NodeAuditDevices, 'heads' | 'sync'>;
  readonly runtime: Pick<LogWriter, 'record' | 'factVersion' | 'restoredIndex'>;
  /** This node's id. */
  readonly node: number;
  readonly nodeName: string;
  /** Returns whether a transaction can be recorded: the node is unsealed and knows a leader. */
  readonly isReady: () => boolean;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  readonly onFault: (error: unknown) => void;
}

/**
 * Records the hash of each audit device's latest line in the Raft log, so that `lockstep audit verify` can detect
 * truncated or rewritten files. Records nothing while there are no new lines.
 */
export class AuditChainHeadPublisher {
  readonly #options: AuditChainHeadPublisherOptions;
  /**
   * Sequence number of the last audit line whose hash was published, by run id. A run is the period from opening an
   * audit device to closing it.
   */
  #published = new Map<string, number>();
  #stopTimer: () => void = () => undefined;
  #inFlight: Promise<void> | undefined;
  #isClosed = false;
  /** The code of the last attempt's error. A lasting cause, such as a full disk, is reported only once. */
  #failureCode: ErrorCode | undefined;

  constructor(options: AuditChainHeadPublisherOptions) {
    this.#options = options;
    this.#schedule();
  }

  /** Stops the timer and tries once more to publish the latest hash of each audit log. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    await this.#inFlight;
    await this.#tryPublish();
  }

  #schedule(): void {
    if (this.#isClosed) return;
    this.#stopTimer = this.#options.setTimer(auditHashPublishIntervalMs, () => {
      this.#inFlight = this.#tryPublish().finally(() => this.#schedule());
    });
  }

  async #tryPublish(): Promise<void> {
    try {
      await this.#publish();
      this.#failureCode = undefined;
    } catch (error) {
      // Only report the error. Publishing is retried at the next interval.
      const code = error instanceof LockstepError ? error.code : 'internal';
      if (code !== this.#failureCode) this.#options.onFault(error);
      this.#failureCode = code;
    }
  }

  async #publish(): Promise<void> {
    const { devices, runtime, node, nodeName } = this.#options;
    const heads = devices.heads().filter(({ run, sequence }) => sequence > (this.#published.get(run) ?? 0));
    if (heads.length === 0 || !this.#options.isReady()) return;
    // Flush the audit logs first, so that a published hash never refers to a line lost in a power failure.
    await devices.sync();
    if (!this.#options.isReady()) return;
    const { factVersion, restoredIndex } = runtime;
    const chainHeads = heads.map(({ device, run, sequence, hash, timeMs }): ChainHead => {
      return { device, run, sequence, hash, timeMs, nodeName };
    });
    const fact = auditFacts.encode({ type: 'chainHeadsReported', node, heads: chainHeads });
    const facts = [{ mount: clusterMounts.audit, factVersion, fact }];
    const transaction = encodeTransaction({ facts, expects: [], idempotency: undefined, restoredIndex });
    const recordOptions = { allowedWhenDiskFull: false };
    const { kind } = await runtime.record(transaction, performance.now() + requestDeadlineMs, recordOptions);
    if (kind !== 'applied') return;
    const open = new Set(devices.heads().map(({ run }) => run));
    this.#published = new Map([...this.#published, ...heads.map(({ run, sequence }) => [run, sequence] as const)]);
    for (const run of this.#published.keys()) if (!open.has(run)) this.#published.delete(run);
  }
}
