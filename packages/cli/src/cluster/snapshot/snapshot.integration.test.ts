import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { expect, onTestFinished, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const home = createTemporaryFolder('lockstep-snapshot-').path;

test('asks on a terminal before it restores the whole state', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const terminal = createTerminal(home, { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken });
  await runCli(`snapshot save ${home}/saved`, terminal);
  for (const [command, answer, expected] of [
    ['restore', 'no', [1, 200]],
    ['restore', 'yes', [0, 404]],
    ['restore -yes', 'no', [0, 404]],
  ] as const) {
    await node.data('POST', 'cubbyhole/later', { a: 'b' });
    const { code } = await runCli(`snapshot ${command} ${home}/saved`, {
      ...terminal,
      isInteractive: true,
      prompt: async () => answer,
    });
    expect([code, (await node.call('GET', 'cubbyhole/later')).status]).toEqual(expected);
  }
});

test('says how to name the seal of a snapshot that has no key shares', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const terminal = createTerminal(home, { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken });
  await runCli(`snapshot save ${home}/sealed`, terminal);
  for (const command of ['test', 'restore --path=secret/a'])
    expect.soft(await runCli(`snapshot ${command} ${home}/sealed`, terminal)).toMatchObject({
      code: 1,
      err: expect.stringMatching(/--seal-key or --config .* seals \(static\).*seal\.key/s),
    });
});

test('tests a snapshot with its seal key, and refuses another key', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const terminal = createTerminal(home, { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken });
  await runCli(`snapshot save ${home}/tested`, terminal);
  writeFileSync(`${home}/other.key`, Buffer.alloc(32, 1));
  const testWith = (key: string) => runCli(`snapshot test --seal-key=${key} ${home}/tested`, terminal);
  expect(await testWith(`${home}/other.key`)).toMatchObject({ code: 1, err: expect.stringContaining('opens none') });
  expect(await testWith(join(node.configFile, '../../seal.key'))).toMatchObject({ code: 0, err: '' });
});

test('restores a single secret with the references between its fields', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const terminal = createTerminal(home, { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken });
  await runCli('secrets enable --path=apps kv-v2', terminal);
  const data = { PASSWORD: 'first', URL: 'db://app:first@db' };
  const references = { URL: 'db://app:${PASSWORD}@db' };
  for (const name of ['deleted', 'plain']) await node.data('POST', `apps/data/${name}`, { data, references });
  await runCli(`snapshot save ${home}/linked`, terminal);
  await node.call('DELETE', 'apps/metadata/deleted');
  await node.data('POST', 'apps/data/plain', { data, references: {} });
  const restored = await runCli(`snapshot restore --config=${node.configFile} --path=apps/ ${home}/linked`, terminal);
  expect(restored).toMatchObject({ code: 0 });
  for (const name of ['deleted', 'plain'])
    expect(await node.data('GET', `apps/data/${name}?references=true`)).toMatchObject({ data, references });
});
