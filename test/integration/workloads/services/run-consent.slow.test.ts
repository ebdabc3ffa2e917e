// A definition's consent to a reserved variable applies only under the service's own identity.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createTeam, job, prepareNamespace, rule } from './team.fixture.ts';

const node = await startTestNode({ hasTls: true });
afterAll(() => node.close());
const root = node.client;
const cli = join(import.meta.dirname, '../../../../scripts/bundle/cli.cjs');

function runCli(...args: readonly string[]): Promise<{ readonly out: string; readonly err: string }> {
  const env = { HOME: node.folder, VAULT_ADDR: node.http, VAULT_CACERT: node.caFile };
  return new Promise((resolve) =>
    execFile(process.execPath, [cli, ...args], { env }, (_error, out, err) => resolve({ out, err })),
  );
}

test('a definition does not consent for a user who gives --login her own credentials', async () => {
  await prepareNamespace(root);
  await createTeam(root, 'shop', rule('secret/data/*', 'read'));
  const env = { JAVA_OPTS: { value: '-javaagent:a.jar' } };
  await root.write('sys/services/shop-web', { owner: 'shop', runs_on: job, env });
  const file = join(node.folder, 'token');
  writeFileSync(file, node.rootToken);
  const print = [process.execPath, '-p', 'process.env.JAVA_OPTS'];
  const run = ['run', '--service=shop-web', `--login=token,token_file=${file}`, '--', ...print];

  const refusal = await runCli(...run);
  expect(refusal.out).toBe('');
  await runCli(...(/lockstep (consent add .+)/.exec(refusal.err)?.[1]?.split(' ') ?? []));
  expect((await runCli(...run)).out).toBe('-javaagent:a.jar\n');
});
