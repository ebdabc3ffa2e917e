import { sinkFailureLogMs } from '../../limits.ts';
import { faultFields, type Log } from '../../telemetry/log.ts';

/** Logs audit device failures: the first one immediately, and later ones as a periodic count. */
export class SinkFailureLog {
  readonly #log: Log;
  readonly #nowMs: () => number;
  readonly #told = new Map<string, { readonly atMs: number; failuresSince: number }>();

  constructor(log: Log, nowMs: () => number) {
    this.#log = log;
    this.#nowMs = nowMs;
  }

  note(device: string, error: unknown): void {
    const told = this.#told.get(device);
    const nowMs = this.#nowMs();
    if (told !== undefined && nowMs - told.atMs < sinkFailureLogMs) {
      told.failuresSince += 1;
      return;
    }
    this.#told.set(device, { atMs: nowMs, failuresSince: 0 });
    this.#log.error('audit-sink-failed', {
      sink: device,
      lines: (told?.failuresSince ?? 0) + 1,
      ...faultFields(error),
    });
  }
}
