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
  /** Whether something can be recorded now: it is unsealed, and there is a leader. */
  readonly isReady: () => boolean;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  readonly onFault: (error: unknown) => void;
}

/**
 * Has the cluster remember the newest line of each of this node's devices, so that whoever cuts lines off its files, or writes them anew,
 * is found out by `lockstep audit verify`. Only while there are new lines: an idle cluster's log stays as it is.
 */
export class HeadTeller {
  readonly #parts: HeadTellerParts;
  /** By run: the last line that was told. */
  #told = new Map<string, number>();
  #stopTimer: () => void = () => undefined;
  #underWay: Promise<void> | undefined;
  #isClosed = false;

  constructor(parts: HeadTellerParts) {
    this.#parts = parts;
    this.#wait();
  }

  /** Tells the last ones, where that is still possible. */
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
      // They are told with the next ones.
      this.#parts.onFault(error);
    }
  }

  async #tell(): Promise<void> {
    const { devices, host, node } = this.#parts;
    const heads = devices.heads().filter(({ run, sequence }) => sequence > (this.#told.get(run) ?? 0));
    if (heads.length === 0) return;
    // What the cluster remembers must still be there after a power cut.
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
