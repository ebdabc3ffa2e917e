// All strangers, in a process of their own: what they cost themselves is no part of what they cost others.
import { habits, type Place } from './stranger.ts';

/** What the program is started with, as JSON. */
export interface CrowdOptions {
  readonly strangers: number;
  readonly nodes: readonly Place[];
}

/** What it tells each second. */
export interface CrowdTally {
  /** Strangers that have begun all their connections. */
  readonly came: number;
  /** Connections that were begun, and those that were closed again. */
  readonly began: number;
  readonly closed: number;
}

const comeBackAfterMs = 500;
const tellEveryMs = 1_000;
const atOnce = 50;

const { strangers, nodes }: CrowdOptions = JSON.parse(process.argv[2] ?? '');
// Its starter has ended, or wants no more of it.
process.on('disconnect', () => process.exit(0));

const everyone = Promise.withResolvers<void>();
const tally = { came: 0, began: 0, closed: 0 };
setInterval(() => process.send?.({ ...tally }), tellEveryMs);
for (let stranger = 0; stranger < strangers; stranger += 1) {
  for (const [at, habit] of habits.entries()) void keepComing(habit, at + stranger);
  tally.came += 1;
  // Or nobody would be heard of before the last has come.
  if (tally.came % atOnce === 0) await new Promise((resolve) => setImmediate(resolve));
}
everyone.resolve();

/** Whoever is sent away comes back, to another node, once everyone has been there. */
async function keepComing(habit: (typeof habits)[number], first: number): Promise<never> {
  for (let turn = first; ; turn += 1) {
    const node = nodes[turn % nodes.length];
    if (node === undefined) throw new Error('there is no node to come to');
    tally.began += 1;
    await habit(node);
    tally.closed += 1;
    await everyone.promise;
    await new Promise((resolve) => setTimeout(resolve, comeBackAfterMs));
  }
}
