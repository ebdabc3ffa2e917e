import { LockstepError } from '@lockstep/contract/errors';
import type { LogFields, RootLogger } from './log.ts';
import { formatLogLine, type LogFormat } from './log-format.ts';
import type { LogLevel } from './log-levels.ts';

/**
 * Maximum characters queued for a `sys/monitor` client that reads too slowly. Further lines are dropped and counted.
 */
export const logMonitorQueueCharactersMax: number = 256 * 1024;
/**
 * Idle time after which a `sys/monitor` client is sent an empty line. It is below the usual idle timeouts of load
 * balancers.
 */
export const logMonitorKeepAliveMs = 30_000;
/** Time after which a `sys/monitor` log stream is closed if its client has stopped reading. */
export const logMonitorSlowClientTimeoutMs = 30_000;

export interface LogMonitorOptions {
  readonly node: string;
  readonly level: LogLevel;
  readonly format: LogFormat;
  readonly wallMs: () => number;
  /** Throws if the reader may no longer receive the log. Called before each chunk. */
  readonly authorize: () => void;
}

/**
 * Streams a node's log to one reader. Logging never waits for the reader: lines that overflow the queue are dropped.
 */
export class LogMonitor {
  readonly #options: LogMonitorOptions;
  readonly #unsubscribe: () => void;
  #queued = '';
  #dropped = 0;
  #endReason: string | undefined;
  #wake: (() => void) | undefined;
  #lastReadMs = performance.now();

  constructor({ tail }: Pick<RootLogger, 'tail'>, options: LogMonitorOptions) {
    this.#options = options;
    this.#unsubscribe = tail.subscribe({ level: options.level, onLine: (line) => this.#enqueue(line) });
  }

  get hasEnded(): boolean {
    return this.#endReason !== undefined;
  }

  /** Yields whole log lines. The last line gives the reason why the stream ended. */
  async *read(): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.#queued === '' && !this.hasEnded)
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      this.#wake = undefined;
      this.#checkAccess();
      if (this.hasEnded) break;
      const gap = this.#dropped === 0 ? '' : this.#formatNotice('monitor-lines-dropped', { lines: this.#dropped });
      const text = this.#queued + gap;
      this.#queued = '';
      this.#dropped = 0;
      this.#lastReadMs = performance.now();
      yield Buffer.from(text);
    }
    yield Buffer.from(this.#formatNotice('monitor-ended', { reason: this.#endReason }));
  }

  /**
   * Ends the log stream if its client has lost access or stopped reading. Sends an empty line if the stream is idle.
   * Call periodically.
   */
  check(nowMs: number): void {
    this.#checkAccess();
    const silentMs = nowMs - this.#lastReadMs;
    if (this.#wake === undefined) {
      if (silentMs > logMonitorSlowClientTimeoutMs) this.end('the client stopped reading');
    } else if (silentMs > logMonitorKeepAliveMs) {
      this.#queued += '\n';
      this.#wake();
    }
  }

  /** Discards the queued lines and ends the stream. Later calls have no effect. */
  end(reason: string): void {
    this.#endReason ??= reason;
    this.#queued = '';
    this.#unsubscribe();
    this.#wake?.();
  }

  #checkAccess(): void {
    try {
      if (!this.hasEnded) this.#options.authorize();
    } catch (error) {
      this.end(error instanceof LockstepError ? error.message : 'internal error');
    }
  }

  #enqueue(jsonLine: string): void {
    if (this.#queued.length >= logMonitorQueueCharactersMax) this.#dropped++;
    else this.#queued += formatLogLine(jsonLine, this.#options.format);
    this.#wake?.();
  }

  #formatNotice(event: string, fields: LogFields): string {
    const { node, wallMs, format } = this.#options;
    const record = { level: 'warn', time: new Date(wallMs()).toISOString(), node, logger: 'core', event, ...fields };
    return formatLogLine(`${JSON.stringify(record)}\n`, format);
  }
}
