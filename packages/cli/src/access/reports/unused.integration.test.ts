import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { expect, onTestFinished, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

test('does not deny the recorded read of a caller that also reads settings, as plan does', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const terminal = createTerminal(node.folder, { LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken });
  await node.data('POST', 'sys/mounts/secret', { type: 'kv-v2' });
  for (const line of ['kv put secret/app a=b', 'policy read default', 'kv get secret/app'])
    await runCli(line, terminal);
  const report = async (options = ''): Promise<string> =>
    (await runCli(`access unused --kind=secret${options}`, terminal)).out;
  await expect.poll(() => report()).toContain('possibly-used');
  expect(await report()).not.toContain('without a recorded use');
  expect(JSON.parse(await report(' --format=json')).unused.secret.items[0].last_used).not.toBeNull();
});
