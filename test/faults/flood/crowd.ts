// Runs the unauthenticated clients in a separate process, so that their overhead does not distort the measurements.
import { habits, type Place } from './stranger.ts';

/** Options passed to this process as a JSON argument. */
export interface CrowdOptions {
  readonly strangers: number;
  readonly nodes: readonly Place[];
}

/** Counters sent to the parent every second. */
export interface CrowdTally {
  /** Number of attackers that have initiated all their connections. */
  readonly started: number;
  /** Number of connections initiated. */
  readonly opened: number;
  readonly closed: number;
}

const comeBackAfterMs = 500;
const tellEveryMs = 1_000;
const atOnce = 50;

const { strangers, nodes }: CrowdOptions = JSON.parse(process.argv[2] ?? '');
// Exit when the parent exits or disconnects.
process.on('disconnect', () => process.exit(0));

const everyone = Promise.withResolvers<void>();
const tally = { started: 0, opened: 0, closed: 0 };
setInterval(() => process.send?.({ ...tally }), tellEveryMs);
for (let stranger = 0; stranger < strangers; stranger += 1) {
  for (const [at, habit] of habits.entries()) void keepComing(habit, at + stranger);
  tally.started += 1;
  // Yield, so that connections and progress reports proceed during startup.
  if (tally.started % atOnce === 0) await new Promise((resolve) => setImmediate(resolve));
}
everyone.resolve();

/**
 * Repeats an attack on the next node whenever its connection closes. Reconnects only after all attackers have started.
 */
async function keepComing(habit: (typeof habits)[number], first: number): Promise<never> {
  for (let turn = first; ; turn += 1) {
    const node = nodes[turn % nodes.length];
    if (node === undefined) throw new Error('expected at least one node');
    tally.opened += 1;
    await habit(node);
    tally.closed += 1;
    await everyone.promise;
    await new Promise((resolve) => setTimeout(resolve, comeBackAfterMs));
  }
}
