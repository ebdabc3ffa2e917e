// Three real nodes under random clock steps, restarts, changes of leader, rewinds and restores. The seed chooses the
// steps; their timing is real. No CA reaches its true expiry during a run.
import { expect, test } from 'vitest';
import { type ClockCluster, hourMs, openClockCluster, yearMs } from './time.fixture.ts';
import { createSeededRandom } from '@lockstep/test/support/random';
import { pickRandom, waitUntil } from '@lockstep/test/support/wait';

const errorsMs = [-4 * yearMs, -9 * hourMs, 0, 120_000, 9 * hourMs, yearMs / 5, 2.6 * yearMs, 4 * yearMs];
const stepsPerRun = 12;

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'keeps every CA key, and recovers with one command (seed %d)',
  { timeout: 600_000 },
  async (seed) => {
    await using cluster = await openClockCluster(3);
    const root = await cluster.run('read -field=certificate pki-root/cert/ca');
    const tokens = await takeRandomSteps(cluster, createSeededRandom(seed));
    cluster.setClocks(0);
    await cluster.rewind();
    await cluster.waitForValidCertificate(root);
    const fresh = await cluster.run('token create -field=token -policy=default -ttl=10m');
    expect(await cluster.accepts(fresh)).toBe(true);
    for (const node of cluster.nodes) node.advance(11 * 60_000);
    await waitUntil(async () => !(await cluster.accepts(fresh)));
    for (const token of tokens) expect(await cluster.accepts(token)).toBe(false);
  },
);

/** Checks the keys after each step. Returns tokens of ten minutes that were issued on the way. */
async function takeRandomSteps(cluster: ClockCluster, random: () => number): Promise<readonly string[]> {
  const pick = <T>(items: readonly T[]): T => pickRandom(items, random);
  let keys = await cluster.listKeys();
  const snapshots: { readonly file: string; readonly keys: readonly string[] }[] = [];
  const save = async (): Promise<void> => {
    const file = `${cluster.directory}/snapshot-${snapshots.length}`;
    snapshots.push({ file, keys });
    await cluster.run(`snapshot save ${file}`);
  };
  const restore = async (command: string): Promise<void> => {
    const snapshot = pick(snapshots);
    await cluster.run(`${command} ${snapshot.file}`);
    ({ keys } = snapshot);
  };
  const withError = (errorMs: number, step: () => Promise<unknown>): Promise<unknown> => {
    cluster.setClocks(errorMs);
    return step();
  };
  const restartAll = (): Promise<unknown> => withError(pick(errorsMs), () => cluster.restart());
  const steps = [
    restartAll,
    restartAll,
    () => withError(pick(errorsMs), () => cluster.restart([pick(cluster.nodes)])),
    () => withError(pick(errorsMs), () => cluster.tryRun('step-down')),
    () => withError(0, () => cluster.rewind()),
    () => withError(0, () => restore('snapshot restore -rewind-time')),
    () => restore('snapshot restore'),
    save,
  ];
  await save();
  const tokens: string[] = [];
  for (let count = 0; count < stepsPerRun; count++) {
    await pick(steps)();
    await cluster.waitUntilReady();
    await waitUntil(async () => (await cluster.issue()).length > 0);
    tokens.push(
      await cluster.run(`token create -field=token -policy=default -ttl=10m -type=${pick(['batch', 'service'])}`),
    );
    const found = await cluster.listKeys();
    expect(found).toEqual(expect.arrayContaining([...keys]));
    keys = found;
  }
  return tokens;
}
