import { auditFailureLogIntervalMs } from '../../limits.ts';
import { toErrorLogFields, type Logger } from '../../telemetry/log.ts';

/** Logs audit device failures: the first one immediately, and later ones as a periodic count. */
export class AuditDeviceFailureLogger {
  readonly #log: Logger;
  readonly #nowMs: () => number;
  readonly #lastLogged = new Map<string, { readonly atMs: number; failuresSince: number }>();

  constructor(log: Logger, nowMs: () => number) {
    this.#log = log;
    this.#nowMs = nowMs;
  }

  report(device: string, error: unknown): void {
    const last = this.#lastLogged.get(device);
    const nowMs = this.#nowMs();
    if (last !== undefined && nowMs - last.atMs < auditFailureLogIntervalMs) {
      last.failuresSince += 1;
      return;
    }
    this.#lastLogged.set(device, { atMs: nowMs, failuresSince: 0 });
    this.#log.error('audit-sink-failed', {
      sink: device,
      lines: (last?.failuresSince ?? 0) + 1,
      ...toErrorLogFields(error),
    });
  }
}
