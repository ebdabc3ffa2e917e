import { LockstepError } from '@lockstep/contract/errors';
import type { AuditLineFormat } from './line-format.ts';
import type { AuditLineType, AuditTrail, AuditChainHead } from './trail.ts';
import { AuditWriteLatency } from './write-latency.ts';

/** An audit log destination and its line format. */
export interface AuditDevice {
  /** Device name as listed by `sys/audit`, without the trailing slash. */
  readonly name: string;
  readonly form: AuditLineFormat;
  readonly trail: AuditTrail;
}

/** A live view of whether any device accepts lines. */
export interface AuditProgress {
  /** Number of writes that the devices have accepted in time. */
  readonly acceptedCount: number;
  /** Whether a line was submitted after the last accepted write. It is pending, or all devices have rejected it. */
  readonly hasUnacceptedLine: boolean;
}

/** Sends each audit line to every device. Fails closed: at least one device must accept the line. */
export class AuditBroker {
  readonly latency: AuditWriteLatency = new AuditWriteLatency();
  #devices: readonly AuditDevice[];
  readonly #failures = { request: 0, response: 0 };
  readonly #progress = { acceptedCount: 0, hasUnacceptedLine: false };

  constructor(devices: readonly AuditDevice[]) {
    this.#devices = requireNonEmpty(devices);
  }

  get all(): readonly AuditDevice[] {
    return this.#devices;
  }

  /** Number of failed device writes, by line type. */
  get failures(): { readonly request: number; readonly response: number } {
    return this.#failures;
  }

  get progress(): AuditProgress {
    return this.#progress;
  }

  /** Largest number of pending lines on any device. */
  get waitingCount(): number {
    return this.#devices.reduce((most, { trail }) => Math.max(most, trail.waitingCount), 0);
  }

  /** Replaces the devices for subsequent lines. The caller must close the removed ones. */
  setDevices(devices: readonly AuditDevice[]): void {
    this.#devices = requireNonEmpty(devices);
  }

  /**
   * Writes a line to every audit device. Resolves as soon as one write succeeds, and rejects if all writes fail.
   *
   * @param formatMembers - Returns the line's JSON content, without the outer braces, in a device's format. If it
   * throws, no device receives the line.
   */
  async record(type: AuditLineType, formatMembers: (form: AuditLineFormat) => string): Promise<void> {
    const first = this.#devices[0];
    if (first === undefined) throw new Error('invariant broken: no audit device');
    const submittedMs = performance.now();
    if (this.#devices.length === 1) await this.#recordOn(first, type, formatMembers(first.form));
    else await this.#recordOnAll(type, formatMembers);
    this.latency.record(submittedMs, performance.now());
  }

  /**
   * Returns the sequence number and hash of each device's latest audit line. Omits devices that have written nothing.
   */
  heads(): readonly (AuditChainHead & { readonly device: string })[] {
    return this.#devices.flatMap(({ name, trail }) =>
      trail.head === undefined ? [] : [{ ...trail.head, device: name }],
    );
  }

  /** Reopens every device. Tries them all before rejecting with the first failure. */
  async reopen(): Promise<void> {
    await settleAll(this.#devices.map(({ trail }) => trail.reopen()));
  }

  async close(): Promise<void> {
    await settleAll(this.#devices.map(({ trail }) => trail.close()));
  }

  async #recordOnAll(type: AuditLineType, formatMembers: (form: AuditLineFormat) => string): Promise<void> {
    const lines = this.#devices.map((device) => ({ device, members: formatMembers(device.form) }));
    const recorded = lines.map(({ device, members }) => this.#recordOn(device, type, members));
    try {
      await Promise.any(recorded);
    } catch (error) {
      throw error instanceof AggregateError ? error.errors[0] : error;
    }
  }

  async #recordOn({ trail }: AuditDevice, type: AuditLineType, members: string): Promise<void> {
    try {
      this.#progress.hasUnacceptedLine = true;
      await trail.record(type, members);
      this.#progress.acceptedCount++;
      this.#progress.hasUnacceptedLine = false;
    } catch (error) {
      this.#failures[type]++;
      throw error;
    }
  }
}

function requireNonEmpty(devices: readonly AuditDevice[]): readonly AuditDevice[] {
  if (devices.length > 0) return devices;
  throw new LockstepError(
    'invalid-input',
    'audit: at least one device is required, because every request must be audited',
  );
}

async function settleAll(work: readonly Promise<void>[]): Promise<void> {
  const failed = (await Promise.allSettled(work)).find((settled) => settled.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}
