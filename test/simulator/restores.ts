import type { EventScheduler } from './event-scheduler.ts';
import type { SimulatedClients } from './clients.ts';
import { retainedBackupsMax } from './limits.ts';
import type { SeededRandom } from './random.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { FaultAndLoadConfig } from './swarm.ts';

export interface RestoreWorkloadOptions {
  readonly scheduler: EventScheduler;
  readonly random: SeededRandom;
  readonly clients: SimulatedClients;
  readonly nodes: () => readonly SimulatedNode[];
  readonly swarm: FaultAndLoadConfig;
}

/** Simulates an operator who periodically backs up the cluster state and restores a random backup. */
export class RestoreWorkload {
  readonly #options: RestoreWorkloadOptions;
  /** Backups as key-value maps, oldest first. */
  readonly #saved: ReadonlyMap<string, string>[] = [];
  #isStopped = false;

  constructor(options: RestoreWorkloadOptions) {
    this.#options = options;
  }

  start(): void {
    const { scheduler, random, swarm } = this.#options;
    scheduler.after(random.exponential(swarm.restoreMs), () => {
      if (this.#isStopped) return;
      this.#saveOrRestore();
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #saveOrRestore(): void {
    const { random, clients, nodes } = this.#options;
    const up = nodes().filter((node) => node.isUp);
    if (up.length === 0) return;
    const node = random.pick(up);
    if (this.#saved.length === 0 || random.chance(0.4)) this.#save(node);
    else clients.restore(node, random.pick(this.#saved));
  }

  /** Backs up a node's state. The node may lag, which is acceptable for a backup. */
  #save({ machine }: SimulatedNode): void {
    if (machine === undefined) return;
    const { values } = machine.state;
    const saved = new Map<string, string>();
    // Strip the prefix that an earlier restore added to the value.
    for (let at = 0; at < this.#options.swarm.keys; at++)
      saved.set(`k${at}`, (values.get(`k${at}`)?.value ?? '').replace(/^r\d+=/, ''));
    if (this.#saved.length >= retainedBackupsMax) this.#saved.shift();
    this.#saved.push(saved);
  }
}
