// A user name and its password are in two secrets. Each program appends the values that it receives to a file.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { docCommandEnv } from '../../../docs/page-commands.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait.ts';
import { Machine } from './agent.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';
import { declareService, startHost, startServiceCluster } from './services.fixture.ts';

const folder = createTemporaryFolder('lockstep-related-').path;
let cluster: SecretsCluster;
let programCount = 0;
beforeAll(async () => {
  cluster = await startServiceCluster();
  await cluster.write('sys/mounts/flat', { type: 'kv' });
});
afterAll(() => cluster.close());

type Program = Awaited<ReturnType<typeof prepare>>;

async function prepare(mount: string) {
  const name = `app-${++programCount}`;
  const log = join(folder, name);
  const account = await cluster.createRole(name);
  const put = (secret: string, value: string) =>
    mount === 'flat'
      ? cluster.write(`flat/shop/${name}/${secret}`, { value })
      : cluster.write(`secret/data/shop/${name}/${secret}`, { data: { value } });
  writeFileSync(log, '');
  await Promise.all([put('user', '0'), put('password', '0')]);
  const sources = { user: `${mount}/shop/${name}/user`, password: `${mount}/shop/${name}/password`, account };
  const listStarts = (): readonly string[] => readFileSync(log, 'utf8').match(/^\S+/gm) ?? [];
  return {
    name,
    sources,
    put,
    listStarts,
    env: { NAME: `${sources.user}#value`, PASSWORD: `${sources.password}#value`, ACCOUNT: `${account}#username` },
    script: `echo $NAME:$PASSWORD $ACCOUNT >> ${log}`,
    waitForStarts: (count: number) => waitUntil(() => listStarts().length >= count),
    /** Returns a function that reports whether the node has served a secret since this call. */
    watchReads: (secret: string) => {
      const start = cluster.node.audited.length;
      const isRead = (line: string): boolean =>
        line.includes('"type":"response"') && line.includes(`${name}/${secret}`) && !line.includes('sys/internal');
      return () => cluster.node.audited.slice(start).split('\n').some(isRead);
    },
  };
}

async function startRun({ env, script }: Program, options = ['--restart', '--poll-interval=1s']): Promise<void> {
  const { http, caFile, rootToken } = cluster.node;
  const mappings = Object.entries(env).map((pair) => `--env=${pair.join('=')}`);
  const args = ['run', ...options, ...mappings, '--', 'sh', '-c', `${script}; exec sleep 300`];
  const child = spawn(process.execPath, [join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...args], {
    env: { ...docCommandEnv, HOME: folder, LOCKSTEP_ADDR: http, LOCKSTEP_CACERT: caFile, LOCKSTEP_TOKEN: rootToken },
    stdio: 'ignore',
  });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill();
    await closed;
  });
}

const buildReload = (script: string) => ['sh', '-c', `. "$LOCKSTEP_DIRECTORY/env"; ${script}`];

async function startTemplate({ name, sources, script }: Program): Promise<void> {
  const machine = await Machine.create(cluster, name, { token_policies: 'shop' });
  onTestFinished(() => machine.stop());
  machine.refreshIntervalMs = 1_000;
  const template = 'NAME={{ user.value }} PASSWORD={{ password.value }} ACCOUNT={{ account.username }}';
  await machine.start({ app: { files: { env: { template, sources } }, reload: buildReload(script) } });
}

async function startService({ name, env, script }: Program): Promise<void> {
  await declareService(cluster.node, name, { runs_on: { hosts: name }, env });
  const settings = { refresh_interval: '1s', services: { [name]: { reload: buildReload(script) } } };
  const machine = await startHost(cluster.node, name, settings, name);
  onTestFinished(() => machine[Symbol.asyncDispose]());
}

describe.each([
  ['run --restart', 'secret', startRun],
  ["an agent's template", 'secret', startTemplate],
  ['a service', 'secret', startService],
  ['a service', 'flat', startService],
])('%s with secrets in %s/', (_, mount, start) => {
  it('restarts once for two writes, although it reads between them', async () => {
    const program = await prepare(mount);
    await start(program);
    await program.waitForStarts(1);
    for (const round of [1, 2, 3]) {
      await program.put('user', `${round}`);
      await waitUntil(program.watchReads('user'));
      await program.put('password', `${round}`);
      await waitUntil(() => program.listStarts().includes(`${round}:${round}`));
    }
    expect(program.listStarts()).toEqual(['0:0', '1:1', '2:2', '3:3']);
  });

  it('replaces a revoked account first, and then delivers a secret that never stops changing', async () => {
    const program = await prepare(mount);
    await start(program);
    await program.waitForStarts(1);
    let version = 1;
    await program.put('user', '1');
    await waitUntil(program.watchReads('user'));
    await cluster.write(`sys/leases/revoke-prefix/${program.sources.account}`, { sync: false });
    await waitUntil(() => program.put('user', `${++version}`).then(() => program.listStarts().length >= 3));
    expect(program.listStarts().slice(0, 3)).toEqual(['0:0', '0:0', expect.stringMatching(/^[1-9]\d*:0$/)]);
  });
});

it.each([
  ['run', (program: Program) => startRun(program, [])],
  ['run --restart', startRun],
  ["an agent's template", startTemplate],
])('%s has both new values if it starts between the writes', async (_, start) => {
  const program = await prepare('secret');
  const hasRead = program.watchReads('password');
  await program.put('user', '1');
  // The repeated write stays recent, however long the start takes.
  await Promise.all([start(program), waitUntil(() => program.put('user', '1').then(hasRead))]);
  await program.put('password', '1');
  await program.waitForStarts(1);
  expect(program.listStarts()).toEqual(['1:1']);
});

it('run reads its other secrets again when it restarts for a lease', async () => {
  const program = await prepare('secret');
  await cluster.createRole(program.name, { default_ttl: 16, max_ttl: 16 });
  await startRun(program, ['--restart', '--poll-interval=1h']);
  await program.waitForStarts(1);
  await Promise.all([program.put('user', '1'), program.put('password', '1')]);
  await program.waitForStarts(2);
  expect(program.listStarts()).toEqual(['0:0', '1:1']);
});
