// Runs the unauthenticated clients in a separate process, so that their overhead does not distort the measurements.
import { floodAttacks, type NodeAddresses } from './attacks.ts';

/** Options passed to this process as a JSON argument. */
export interface FloodProcessOptions {
  readonly attackers: number;
  readonly nodes: readonly NodeAddresses[];
}

/** Counters sent to the parent every second. */
export interface FloodStats {
  /** Number of attackers that have initiated all their connections. */
  readonly started: number;
  /** Number of connections initiated. */
  readonly opened: number;
  readonly closed: number;
}

const reconnectDelayMs = 500;
const reportIntervalMs = 1_000;
const batchSize = 50;

const { attackers, nodes }: FloodProcessOptions = JSON.parse(process.argv[2] ?? '');
// Exit when the parent exits or disconnects.
process.on('disconnect', () => process.exit(0));

const allStarted = Promise.withResolvers<void>();
const tally = { started: 0, opened: 0, closed: 0 };
setInterval(() => process.send?.({ ...tally }), reportIntervalMs);
for (let attacker = 0; attacker < attackers; attacker += 1) {
  for (const [at, attack] of floodAttacks.entries()) void repeatAttack(attack, at + attacker);
  tally.started += 1;
  // Yield, so that connections and progress reports proceed during startup.
  if (tally.started % batchSize === 0) await new Promise((resolve) => setImmediate(resolve));
}
allStarted.resolve();

/**
 * Runs an attack in an endless loop, targeting the nodes round-robin. After the first attempt, waits until all
 * attackers have started.
 */
async function repeatAttack(attack: (typeof floodAttacks)[number], first: number): Promise<never> {
  for (let turn = first; ; turn += 1) {
    const node = nodes[turn % nodes.length];
    if (node === undefined) throw new Error('expected at least one node');
    tally.opened += 1;
    await attack(node);
    tally.closed += 1;
    await allStarted.promise;
    await new Promise((resolve) => setTimeout(resolve, reconnectDelayMs));
  }
}
