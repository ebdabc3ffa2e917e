// `npm run test:system -- migration-model [--seed N] [--seeds N] [--steps N] [--without STEP]…` runs random sequences
// of import commands against a real OpenBao, with writes and deletions on both servers in between. After each step:
// - nothing that was deleted on the server that owned it has come back;
// - no acknowledged write is lost;
// - no token has gained access without a finding in the report.
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { generateSeed } from '../../simulator/arguments.ts';
import { SeededRandom } from '../../simulator/random.ts';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { startReferenceServer } from '../../support/reference-server.ts';
import { ContentsModel, createSender, objectNames } from './contents-model.ts';
import { runImporter, type Servers } from './importer.ts';
import { modelMounts } from './mounts.ts';
import { PolicyModel, probePaths } from './policy-model.ts';
import { type Run, steps } from './steps.ts';

/** Longer than the hold of a killed switch, and than the cache of token lookups. */
const settleMs = 16_000;

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: generateSeed() },
    seeds: { type: 'string', default: '4' },
    steps: { type: 'string', default: '80' },
    without: { type: 'string', multiple: true, default: [] },
  },
});
const firstSeed = Number(values.seed);
const seedCount = Number(values.seeds);
const stepCount = Number(values.steps);
assert([firstSeed, seedCount, stepCount].every(Number.isSafeInteger), '--seed, --seeds and --steps must be integers');
assert(
  values.without.every((name) => steps.some((step) => step.name === name)),
  `the steps are ${steps.map(({ name }) => name).join(', ')}`,
);
const choices = steps
  .filter(({ name }) => !values.without.includes(name))
  .flatMap((step) => Array.from({ length: step.weight }, () => step));
for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) await runSequence(seed);
console.log(`${seedCount} passed, 0 failed`);

async function runSequence(seed: number): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const source = await startReferenceServer();
  resources.defer(source.close);
  const node = resources.adopt(await startTestNode(), (opened) => opened.close());
  const run = await prepare({ source, node }, new SeededRandom(seed));
  console.log(`== seed ${seed}; to repeat it: npm run test:system -- migration-model --seed ${seed} --seeds 1`);
  let switches = 0;
  for (let number = 1; number <= stepCount; number++) {
    const before = run.mounts.filter(({ isSwitched }) => !isSwitched);
    const findings = await run.random.pick(choices).take(run, (text) => console.log(`${number}. ${text}`));
    node.advance(settleMs);
    await Promise.all([...run.mounts.map((mount) => mount.check()), ...run.policies.map((one) => one.check(findings))]);
    switches += before.filter(({ isSwitched }) => isSwitched).length;
  }
  console.log(`== seed ${seed} passed, with ${switches} switches`);
}

async function prepare(servers: Servers, random: SeededRandom): Promise<Run> {
  const { source } = servers;
  await source.call('DELETE', 'sys/mounts/secret');
  const mounts = modelMounts.map((mount) => new ContentsModel(servers, mount));
  for (const model of mounts) {
    const { path, type } = model.mount;
    await source.call('POST', path.startsWith('auth/') ? `sys/${path}` : `sys/mounts/${path}`, { type });
    for (const name of objectNames) await model.change('source', name, 100);
  }
  const policies = ['admin', 'web', 'jobs'].map((name) => new PolicyModel(servers, name));
  for (const policy of policies) {
    await policy.change('source', [random.pick(probePaths)]);
    await policy.createToken();
  }
  // The cluster may have a wider policy of the same name.
  if (random.chance(0.5)) await policies[0]?.change('cluster', probePaths);
  await createSender(servers)('POST', 'sys/forwarding', { address: source.address, token: source.rootToken });
  for (const args of random.chance(0.5) ? ['--forward', ''] : ['', '--forward']) await runImporter(servers, args);
  for (const policy of policies) await policy.observeImport().then(() => policy.check(undefined));
  return { servers, random, mounts, policies };
}
