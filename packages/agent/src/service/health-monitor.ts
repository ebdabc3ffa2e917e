import { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { getErrorMessage } from '@lockstep/contract/errors';
import { createLoggedHealth, type ItemHealth, type Log } from '../workload/item-health.ts';
import type { HealthSpec, HealthState, ItemStatus } from '../workload/options.ts';
import type { DeliveryCheck } from './check-delivery.ts';
import { runHealthCommand } from './health-command.ts';
import { HealthHistory } from './health-history.ts';
import { healthIntervalMs } from './limits.ts';

/**
 * Pause between later runs. It is shorter than `RestartSec` in the unit of `add-service`, so that each crash is
 * noticed.
 */
const monitorIntervalMs = 4_000;

interface HealthMonitorOptions extends DeliveryCheck {
  readonly health: HealthSpec;
  /** Resolves when the program has the files with which it can start. */
  readonly delivered: Promise<void>;
  readonly onStatusChange?: (() => void) | undefined;
}

/**
 * Runs a service's health command for as long as the agent has the service. It sends no request, and restarts nothing.
 */
export class HealthMonitor {
  readonly #options: HealthMonitorOptions;
  readonly #item: ItemHealth;
  readonly #loop: RefreshLoop;
  #history: HealthHistory;

  constructor(log: Log, options: HealthMonitorOptions) {
    this.#options = options;
    this.#history = new HealthHistory(options.health.timeoutMs);
    this.#item = createLoggedHealth(log, { workload: options.name, item: 'health' });
    this.#loop = new RefreshLoop({ action: 'check the health', run: (signal) => this.#check(signal) }, Infinity);
    void options.delivered.then(() => this.#loop.wake());
  }

  get state(): HealthState {
    return this.#history.state;
  }

  get item(): ItemStatus {
    return { name: 'health', expiresMs: undefined, error: this.#history.error, failures: this.#item.failures };
  }

  /** Forgets all results, because an operator has replaced the program. */
  reset(): void {
    this.#history = new HealthHistory(this.#options.health.timeoutMs);
    this.#options.onStatusChange?.();
    this.#loop.wake();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #check(signal: AbortSignal): Promise<number> {
    const { health, getWorkload, onStatusChange } = this.#options;
    const history = this.#history;
    const before = this.state;
    const startedMs = performance.now();
    const error = await runHealthCommand(health, this.#options, signal).then(() => undefined, getErrorMessage);
    signal.throwIfAborted();
    history.record(error, performance.now(), getWorkload()?.getLastReloadMs() ?? -Infinity, startedMs);
    if (history.state === 'healthy') this.#item.succeed();
    else if (history.state === 'unhealthy' && error !== undefined) this.#item.fail(history.error);
    if (history.state !== before) onStatusChange?.();
    return history.state === 'starting' ? healthIntervalMs : monitorIntervalMs;
  }
}
