import type { AuditDeviceWriter } from '@lockstep/contract/audit-device-writer';
import { LockstepError } from '@lockstep/contract/errors';
import { explainUntrustedCertificate } from '@lockstep/contract/untrusted-certificate';
import { deviceQueueCharsMax } from './limits.ts';

/** Delay before a failed network device is retried, because each attempt can take the full timeout. */
const failedDeviceBackoffMs = 1_000;

export interface QueuedWriterOptions {
  readonly kind: string;
  /** Device description for error messages, such as `audit socket 10.0.0.1:514`. */
  readonly label: string;
  readonly batchLinesMax: number;
  /** Maximum line size. A longer line is rejected before queuing, so that it cannot fail its whole batch. */
  readonly lineBytesMax?: number | undefined;
  /**
   * Sends lines in order and resolves when all are accepted or refused. Must enforce its own timeout.
   * `refuse` fails only the line at an index, and starts no backoff.
   */
  readonly send: (lines: readonly string[], refuse: (at: number, cause: Error) => void) => Promise<void>;
  /** Closes open connections. The next send reconnects. */
  readonly drop: () => void | Promise<void>;
  /** Monotonic clock, in milliseconds. */
  readonly nowMs?: () => number;
}

export interface PendingLine {
  readonly text: string;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * A device with a bounded queue, for network devices. After a failure it rejects all lines for a backoff period, so
 * that a hung device does not slow down the others.
 */
export class QueuedWriter implements AuditDeviceWriter {
  readonly kind: string;
  readonly lineBytesMax: number | undefined;
  readonly #options: QueuedWriterOptions;
  readonly #nowMs: () => number;
  #waiting: PendingLine[] = [];
  #waitingChars = 0;
  #inFlight: Promise<void> | undefined;
  /** Set during `reopen`, which pauses the sending after the current batch. */
  #reopening: Promise<void> | undefined;
  #backoffUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: QueuedWriterOptions) {
    this.kind = options.kind;
    this.lineBytesMax = options.lineBytesMax;
    this.#options = options;
    this.#nowMs = options.nowMs ?? (() => performance.now());
  }

  write(line: string): Promise<void> {
    const { label, lineBytesMax = Number.POSITIVE_INFINITY } = this.#options;
    if (line.length > lineBytesMax || Buffer.byteLength(line) > lineBytesMax)
      return Promise.reject(
        new LockstepError('unavailable', `${label} does not accept lines longer than ${lineBytesMax} bytes`),
      );
    if (this.#nowMs() < this.#backoffUntilMs)
      return Promise.reject(new LockstepError('unavailable', `${label} failed recently and will be retried shortly`));
    if (this.#waitingChars + line.length > deviceQueueCharsMax)
      return Promise.reject(
        new LockstepError('unavailable', `more than ${deviceQueueCharsMax} characters are queued for ${label}`),
      );
    this.#waitingChars += line.length;
    return new Promise((resolve, reject) => {
      this.#waiting.push({ text: line, resolve, reject });
      if (this.#reopening === undefined) this.#inFlight ??= this.#flush();
    });
  }

  async reopen(): Promise<void> {
    this.#reopening ??= this.#disconnect().finally(() => {
      this.#reopening = undefined;
      this.#backoffUntilMs = Number.NEGATIVE_INFINITY;
      if (this.#waiting.length > 0) this.#inFlight ??= this.#flush();
    });
    await this.#reopening;
  }

  async close(): Promise<void> {
    await this.#reopening?.catch(() => undefined);
    await this.#disconnect();
  }

  async #disconnect(): Promise<void> {
    await this.#inFlight;
    await this.#options.drop();
  }

  async #flush(): Promise<void> {
    // Defer the send to batch all lines from this event loop iteration.
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#waiting.length > 0 && this.#reopening === undefined) {
      const batch = this.#waiting.slice(0, this.#options.batchLinesMax);
      this.#waiting = this.#waiting.slice(batch.length);
      try {
        await this.#options.send(
          batch.map(({ text }) => text),
          (at, cause) => batch[at]?.reject(this.#createWriteError('invalid-input', cause)),
        );
      } catch (cause) {
        this.#fail([...batch, ...this.#waiting.splice(0)], cause);
        break;
      }
      for (const { text, resolve } of batch) {
        this.#waitingChars -= text.length;
        resolve();
      }
    }
    this.#inFlight = undefined;
  }

  #fail(lines: readonly PendingLine[], cause: unknown): void {
    this.#backoffUntilMs = this.#nowMs() + failedDeviceBackoffMs;
    const error = this.#createWriteError('unavailable', cause);
    for (const { text, reject } of lines) {
      this.#waitingChars -= text.length;
      reject(error);
    }
  }

  #createWriteError(code: 'unavailable' | 'invalid-input', cause: unknown): LockstepError {
    const reason = cause instanceof Error ? explainUntrustedCertificate(cause.message, 'ca_cert') : 'unknown error';
    return new LockstepError(code, `cannot write to ${this.#options.label}: ${reason}`, { cause });
  }
}
