import { hash } from 'node:crypto';
import type { AuditDeviceWriter } from '@lockstep/contract/audit-device-writer';
import { LockstepError } from '@lockstep/contract/errors';
import { auditLineCharsMax, deviceWriteDeadlineMs } from './limits.ts';
import { shortenEntry } from './shorten-entry.ts';

/** Size of the entry that replaces one that a server has refused. The server's limit is unknown, but rarely lower. */
const refusedEntryReplacementBytesMax = 16 * 1024;
/**
 * Maximum audit lines waiting to be written to one device. Requests are rejected beyond this limit. Each request
 * produces two lines.
 */
export const pendingAuditLinesMax = 40_000;

// line := [prefix]{"time":…,"type":…,<the entry's members>,
//   "chain":{"run":…,["log":"unauthenticated",]"sequence":…,["lost":[[from,to],…],]"previous":…}}
// A run is the series of lines written while a device is open, and `sequence` numbers them from 1. `previous` is the
// SHA-256 of the preceding line, with its newline and without the prefix, so verify-trail.ts can detect removed or
// modified lines. Failed writes are listed in the `lost` field of a later line.

export type AuditLineType = 'request' | 'response';

/** `authenticated` ends a request in the unauthenticated log. See unauthenticated-log.ts. */
type TrailLineType = AuditLineType | 'authenticated';

export interface AuditTrailOptions {
  readonly writer: AuditDeviceWriter;
  /** Text prepended to each line, for log collectors. */
  readonly prefix?: string | undefined;
  readonly wallMs: () => number;
  /** Random UUID that identifies this hash chain. It changes each time the device is opened. */
  readonly run: string;
  /** Marks each line as one of a device's unauthenticated log. */
  readonly isUnauthenticated?: boolean;
  /** Schedules a callback and returns a function that cancels it. */
  readonly after?: (ms: number, run: () => void) => () => void;
  /** Called when a write to the device fails or times out. */
  readonly onFailure?: (error: unknown) => void;
}

/**
 * Identifies the last line written to an audit log. A verifier compares the log with a trusted copy of this value to
 * detect truncation or rewriting.
 */
export interface AuditChainHead {
  readonly run: string;
  readonly sequence: number;
  /** SHA-256 of the line, base64url. */
  readonly hash: string;
  readonly timeMs: number;
}

type LostRange = readonly [from: number, to: number];

interface PendingLine {
  readonly type: TrailLineType;
  /** The entry to shorten if the device refuses this line. Undefined if the line already replaces a refused one. */
  readonly original: string | undefined;
  readonly sequence: number;
  readonly hash: string;
  readonly timeMs: number;
  /**
   * Sequence numbers of earlier audit lines that could not be written. They are reported in this line, or in a later
   * one if this write fails too.
   */
  readonly lost: readonly LostRange[];
  readonly deadlineMs: number;
  readonly resolve: (replacement?: Promise<void>) => void;
  readonly reject: (error: LockstepError) => void;
}

/**
 * Writes one device's audit lines in order. Adds each line to the hash chain, and fails a write that takes too long.
 */
export class AuditTrail {
  readonly #options: AuditTrailOptions;
  /** The members of `chain` that every line has in common. */
  readonly #chainStart: string;
  /** Pending lines, ordered by deadline. */
  readonly #waiting = new Set<PendingLine>();
  /** Sequence numbers of the lines that could not be written. The next line reports them. */
  #lost: LostRange[] = [];
  #sequence = 0;
  #previousHash = initialChainHash;
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;
  #head: AuditChainHead | undefined;
  /** The time of the last line. A busy node writes many lines in one millisecond. */
  #time = { ms: Number.NaN, text: '' };

  constructor(options: AuditTrailOptions) {
    this.#options = options;
    const log = options.isUnauthenticated === true ? ',"log":"unauthenticated"' : '';
    this.#chainStart = `{"run":${JSON.stringify(options.run)}${log}`;
  }

  /** The newest line that the device accepted, or undefined before the first. */
  get head(): AuditChainHead | undefined {
    return this.#head;
  }

  /** Number of lines that the device has not yet accepted. */
  get waitingCount(): number {
    return this.#waiting.size;
  }

  /**
   * Appends an audit line and resolves when the device accepts it. Lines are written in call order.
   * A device that cannot take the line gets a shortened one.
   *
   * @param members - JSON content, without the outer braces.
   * @throws {LockstepError} `unavailable` if writing a request line fails or times out. The request has not run yet.
   * @throws {LockstepError} `internal` if writing a response line fails or times out. The request may have been
   * applied.
   */
  record(type: TrailLineType, members: string): Promise<void> {
    return this.#append(type, members, members);
  }

  /** Flushes accepted lines to stable storage, if the device supports it. */
  async sync(): Promise<void> {
    await this.#options.writer.sync?.();
  }

  /** Reopens the device's file or connection. */
  async reopen(): Promise<void> {
    await this.#options.writer.reopen();
  }

  /** Rejects further lines, flushes pending ones and closes the device. */
  async close(): Promise<void> {
    this.#isClosed = true;
    try {
      await this.#options.writer.close();
    } finally {
      this.#cancelTimer?.();
    }
  }

  #append(type: TrailLineType, members: string, original: string | undefined): Promise<void> {
    if (this.#isClosed) return Promise.reject(createAuditError(type, 'the audit log is closed'));
    if (this.#waiting.size >= pendingAuditLinesMax)
      return Promise.reject(createAuditError(type, `${pendingAuditLinesMax} lines are waiting`));

    const wallMs = this.#options.wallMs();
    const sequence = this.#sequence + 1;
    const lost = this.#lost.length === 0 ? '' : `"lost":${JSON.stringify(this.#lost)},`;
    const chain = `${this.#chainStart},"sequence":${sequence},${lost}"previous":"${this.#previousHash}"}`;
    const start = `{"time":"${this.#formatTime(wallMs)}","type":"${type}",`;
    const end = `,"chain":${chain}}\n`;
    const line = start + this.#fitToDevice(members, start, end) + end;
    if (line.length > auditLineCharsMax) return Promise.reject(createTooLargeError(type));

    this.#sequence = sequence;
    this.#previousHash = hash('sha256', line, 'base64url');
    return new Promise((resolve, reject) => {
      const deadlineMs = wallMs + deviceWriteDeadlineMs;
      const waiting = {
        type,
        original,
        sequence,
        hash: this.#previousHash,
        timeMs: wallMs,
        lost: this.#lost,
        deadlineMs,
        resolve,
        reject,
      };
      this.#lost = [];
      this.#waiting.add(waiting);
      this.#armTimer();
      this.#write(line, waiting);
    });
  }

  /** Returns `members`, shortened if they and the line's other parts exceed the device's limit. */
  #fitToDevice(members: string, start: string, end: string): string {
    const { writer, prefix = '' } = this.#options;
    if (writer.lineBytesMax === undefined) return members;
    const bytesMax = writer.lineBytesMax - prefix.length - start.length - end.length;
    return Buffer.byteLength(members) <= bytesMax ? members : shortenEntry(members, bytesMax);
  }

  #formatTime(ms: number): string {
    if (ms !== this.#time.ms) this.#time = { ms, text: new Date(ms).toISOString() };
    return this.#time.text;
  }

  #write(line: string, waiting: PendingLine): void {
    const { writer, prefix = '' } = this.#options;
    writer.write(`${prefix}${line}`).then(
      () => {
        const { sequence, hash: lineHash, timeMs } = waiting;
        // The device has accepted this line, so record it as the newest in the hash chain, even if the caller has
        // already received a timeout.
        if (sequence > (this.#head?.sequence ?? 0))
          this.#head = { run: this.#options.run, sequence, hash: lineHash, timeMs };
        if (this.#waiting.delete(waiting)) waiting.resolve();
      },
      (error: unknown) => this.#onWriteError(waiting, error),
    );
  }

  #onWriteError(waiting: PendingLine, error: unknown): void {
    const { type, original } = waiting;
    const isRefused = error instanceof LockstepError && error.code === 'invalid-input';
    if (!isRefused || original === undefined) return this.#fail(waiting, 'the device did not accept the line', error);
    if (!this.#waiting.delete(waiting)) return;
    // Later lines already have this line's hash, so its replacement is a new line.
    this.#declareLost(waiting);
    waiting.resolve(this.#append(type, shortenEntry(original, refusedEntryReplacementBytesMax), undefined));
  }

  #fail(waiting: PendingLine, reason: string, cause?: unknown): void {
    if (!this.#waiting.delete(waiting)) return;
    this.#options.onFailure?.(cause ?? new LockstepError('unavailable', reason));
    this.#declareLost(waiting);
    waiting.reject(createAuditError(waiting.type, reason, cause));
  }

  /** Makes the next line report this line as lost, together with the losses that this line was to report. */
  #declareLost({ sequence, lost }: PendingLine): void {
    this.#lost.push(...lost);
    const lastRange = this.#lost.at(-1);
    if (lastRange !== undefined) {
      const [from, to] = lastRange;
      if (to + 1 === sequence) {
        this.#lost[this.#lost.length - 1] = [from, sequence];
        return;
      }
    }
    this.#lost.push([sequence, sequence]);
  }

  /** Starts the shared timer that fails pending lines past their deadline. */
  #armTimer(): void {
    if (this.#cancelTimer !== undefined) return;
    const after = this.#options.after ?? afterTimeout;
    this.#cancelTimer = after(deviceWriteDeadlineMs, () => {
      this.#cancelTimer = undefined;
      const nowMs = this.#options.wallMs();
      for (const waiting of this.#waiting) {
        if (waiting.deadlineMs > nowMs) break;
        this.#fail(waiting, `the device did not accept the line within ${deviceWriteDeadlineMs} ms`);
      }
      if (this.#waiting.size > 0) this.#armTimer();
    });
  }
}

/** Value of the `previous` hash in the first line of a chain. */
export const initialChainHash = '';

export function createAuditError(type: TrailLineType, reason: string, cause?: unknown): LockstepError {
  if (type === 'request') {
    const message = `the request was refused because it could not be audited: ${reason}`;
    return new LockstepError('unavailable', message, { cause });
  }
  const message = `the response is withheld because it could not be audited: ${reason}; the request may have been applied`;
  return new LockstepError('internal', message, { cause });
}

function createTooLargeError(type: TrailLineType): LockstepError {
  return new LockstepError(
    type === 'request' ? 'too-large' : 'internal',
    `audit: the ${type} line would exceed ${auditLineCharsMax} characters`,
  );
}

function afterTimeout(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms);
  timer.unref();
  return () => clearTimeout(timer);
}
