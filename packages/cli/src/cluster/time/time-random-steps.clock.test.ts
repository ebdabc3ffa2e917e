// Three real nodes under random clock steps, restarts, changes of leader, accepted steps, rewinds and restores.
// The seed chooses the steps; their timing is real. No CA reaches its true expiry during a run.
import { expect, test } from 'vitest';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import {
  accepts,
  hourMs,
  listKeys,
  restart,
  rewind,
  run,
  setClocks,
  startPkiCluster,
  tryRun,
  waitForValidCertificate,
  yearMs,
} from './time.fixture.ts';
import { createSeededRandom } from '@lockstep/test/support/random';
import { pickRandom, waitUntil } from '@lockstep/test/support/wait';

const errorsMs = [-4 * yearMs, -9 * hourMs, 0, 120_000, 9 * hourMs, yearMs / 5, 2.6 * yearMs, 4 * yearMs];
const stepsPerRun = 12;

test.each([1, 2, 3, 4, 5, 6, 7, 8])('keeps every CA key, and recovers with one command (seed %d)', async (seed) => {
  await using cluster = await startPkiCluster(3);
  const root = await run(cluster, 'read -field=certificate pki-root/cert/ca');
  const tokens = await takeRandomSteps(cluster, createSeededRandom(seed));
  setClocks(cluster, 0);
  await rewind(cluster);
  await waitForValidCertificate(cluster, root);
  const fresh = await run(cluster, 'token create -field=token -policy=default -ttl=10m');
  expect(await accepts(cluster, fresh)).toBe(true);
  cluster.advance(11 * 60_000);
  await waitUntil(async () => !(await accepts(cluster, fresh)));
  for (const token of tokens) expect(await accepts(cluster, token)).toBe(false);
});

/** Checks the keys after each step. Returns tokens of ten minutes that were issued on the way. */
async function takeRandomSteps(cluster: TestCluster, random: () => number): Promise<readonly string[]> {
  const pick = <T>(items: readonly T[]): T => pickRandom(items, random);
  let keys = await listKeys(cluster);
  const snapshots: { readonly file: string; readonly keys: readonly string[] }[] = [];
  const save = async (): Promise<void> => {
    const file = `${cluster.directory}/snapshot-${snapshots.length}`;
    snapshots.push({ file, keys });
    await run(cluster, `snapshot save ${file}`);
  };
  const restore = async (command: string): Promise<void> => {
    const snapshot = pick(snapshots);
    await run(cluster, `${command} ${snapshot.file}`);
    ({ keys } = snapshot);
  };
  const withError = (errorMs: number, step: () => Promise<unknown>): Promise<unknown> => {
    setClocks(cluster, errorMs);
    return step();
  };
  const restartAll = (): Promise<unknown> => withError(pick(errorsMs), () => restart(cluster));
  const steps = [
    restartAll,
    restartAll,
    () => withError(pick(errorsMs), () => restart(cluster, [pick(cluster.nodes)])),
    () => withError(pick(errorsMs), () => tryRun(cluster, 'step-down')),
    () => withError(0, () => rewind(cluster)),
    () => withError(0, () => restore('snapshot restore -rewind-time')),
    () => restore('snapshot restore'),
    save,
  ];
  await save();
  const tokens: string[] = [];
  for (let count = 0; count < stepsPerRun; count++) {
    await pick(steps)();
    for (const node of cluster.nodes) await node.waitUntilServing();
    await waitUntil(() => issueOrAcceptStep(cluster));
    tokens.push(
      await run(cluster, `token create -field=token -policy=default -ttl=10m -type=${pick(['batch', 'service'])}`),
    );
    const found = await listKeys(cluster);
    expect(found).toEqual(expect.arrayContaining([...keys]));
    keys = found;
  }
  return tokens;
}

/**
 * Returns true if the cluster issues a certificate. If a delayed step prevents that, accepts the step, even a wrong
 * one.
 */
async function issueOrAcceptStep(cluster: TestCluster): Promise<boolean> {
  const { code, err } = await tryRun(cluster, 'write pki/issue/web common_name=web');
  if (err.includes('lockstep time accept')) await tryRun(cluster, `time accept -config=${cluster.first.configFile}`);
  return code === 0;
}
