import type { AuditSink } from '@lockstep/contract/audit-sink';
import { LockstepError } from '@lockstep/contract/errors';
import { deviceRestMs, queuedCharsMax } from './limits.ts';

export interface QueuedSinkOptions {
  readonly kind: string;
  /** Named in errors: `audit socket 10.0.0.1:514`. */
  readonly what: string;
  readonly linesAtOnceMax: number;
  /** A longer line is refused by itself: it must not cost those beside it their place. */
  readonly lineBytesMax?: number | undefined;
  /** Sends lines, in order; resolves once all of them are taken. Must end by itself, whatever the other side does. */
  readonly send: (lines: readonly string[]) => Promise<void>;
  /** Lets go of connections; the next lines make others. */
  readonly drop: () => void | Promise<void>;
  /** Monotonic milliseconds. */
  readonly nowMs?: () => number;
}

interface Line {
  readonly text: string;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * For devices that are reached by a connection. Lines wait in a bounded queue while others are sent. After a failure the device rests,
 * and every line is refused at once: so one that hangs costs the others nothing.
 */
export class QueuedSink implements AuditSink {
  readonly kind: string;
  readonly #options: QueuedSinkOptions;
  readonly #nowMs: () => number;
  #waiting: Line[] = [];
  #waitingChars = 0;
  #underWay: Promise<void> | undefined;
  #restsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(options: QueuedSinkOptions) {
    this.kind = options.kind;
    this.#options = options;
    this.#nowMs = options.nowMs ?? (() => performance.now());
  }

  write(line: string): Promise<void> {
    const { what, lineBytesMax = Number.POSITIVE_INFINITY } = this.#options;
    if (line.length > lineBytesMax || Buffer.byteLength(line) > lineBytesMax)
      return Promise.reject(
        new LockstepError('unavailable', `${what} takes no line of more than ${lineBytesMax} bytes`),
      );
    if (this.#nowMs() < this.#restsUntilMs)
      return Promise.reject(new LockstepError('unavailable', `${what} failed just now, and is tried again soon`));
    if (this.#waitingChars + line.length > queuedCharsMax)
      return Promise.reject(
        new LockstepError('unavailable', `more than ${queuedCharsMax} characters wait for ${what}`),
      );
    this.#waitingChars += line.length;
    return new Promise((resolve, reject) => {
      this.#waiting.push({ text: line, resolve, reject });
      this.#underWay ??= this.#sendWaiting();
    });
  }

  async reopen(): Promise<void> {
    await this.#underWay;
    await this.#options.drop();
    this.#restsUntilMs = Number.NEGATIVE_INFINITY;
  }

  async close(): Promise<void> {
    await this.#underWay;
    await this.#options.drop();
  }

  async #sendWaiting(): Promise<void> {
    // At the end of this turn, so that its other lines come along.
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#waiting.length > 0) {
      const group = this.#waiting.slice(0, this.#options.linesAtOnceMax);
      this.#waiting = this.#waiting.slice(group.length);
      try {
        await this.#options.send(group.map(({ text }) => text));
      } catch (cause) {
        this.#fail([...group, ...this.#waiting.splice(0)], cause);
        break;
      }
      for (const { text, resolve } of group) {
        this.#waitingChars -= text.length;
        resolve();
      }
    }
    this.#underWay = undefined;
  }

  #fail(lines: readonly Line[], cause: unknown): void {
    this.#restsUntilMs = this.#nowMs() + deviceRestMs;
    const why = cause instanceof Error ? cause.message : 'no reason given';
    const error = new LockstepError('unavailable', `cannot write to ${this.#options.what}: ${why}`, { cause });
    for (const { text, reject } of lines) {
      this.#waitingChars -= text.length;
      reject(error);
    }
  }
}
