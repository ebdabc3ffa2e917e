import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request as forward } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { findChromium, logOut, openBrowser, openSeparateConsolePage } from './browser.ts';

// Tests `lockstep console`, behind a gateway that has a path prefix and adds its own bearer token.
const executable = findChromium();
const node = await startTestNode();
const gateway = createServer((request, response) => {
  const { url = '', method } = request;
  if (!url.startsWith('/vault/')) return void response.writeHead(404).end();
  const headers = { ...request.headers, authorization: 'Bearer gateway-secret' };
  const outgoing = forward(node.http + url.slice('/vault'.length), { method, headers }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
  );
  request.pipe(outgoing.on('error', () => response.destroy()));
}).listen(0, '127.0.0.1');
await once(gateway, 'listening');
const bound = gateway.address();
const address = `http://127.0.0.1:${typeof bound === 'object' ? bound?.port : 0}/vault`;
afterAll(async () => {
  gateway.close().closeAllConnections();
  await node.close();
});
await node.client.write('sys/namespaces/team', {});

/** Rejects unless the command exits with 0. */
function runCli(
  line: string,
  token: string,
  namespace = '',
  variables = {},
): Promise<{ stdout: string; stderr: string }> {
  const env = { HOME: node.folder, LOCKSTEP_ADDR: address, LOCKSTEP_TOKEN: token, LOCKSTEP_NAMESPACE: namespace };
  return promisify(execFile)(process.execPath, [`${repositoryRoot}/scripts/bundle/cli.cjs`, ...line.split(' ')], {
    env: { ...env, ...variables },
  });
}

test.for(['', 'team'])(
  'a logout ends only the session of a link, in the namespace "%s"',
  async (namespace, { skip }) => {
    if (executable === undefined) return skip('chromium is not installed');
    const root = node.client.with({ namespace });
    await root.write('sys/policies/acl/parent', { policy: 'path "auth/token/create" { capabilities = ["update"] }' });
    const { auth } = await root.send('POST', 'auth/token/create', { policies: ['parent'] });
    const token = String(Object(auth).client_token);
    const browser = await openBrowser(executable);
    onTestFinished(() => browser.close());
    const { page, errors } = await openSeparateConsolePage(browser, address);
    const createLink = async (): Promise<string> => (await runCli('console --no-open', token, namespace)).stdout.trim();
    const follow = async (link: string): Promise<void> => {
      await page.goto(link);
      await page.getByRole('button', { name: 'Continue' }).click();
    };
    const logOutButton = page.getByRole('button', { name: 'Log out' });

    const link = await createLink();
    expect(link).not.toContain(token);
    await follow(link);
    await logOutButton.waitFor();
    expect(page.url()).not.toContain('handover');
    await page.reload();
    await logOut(page);
    expect((await runCli('token lookup', token, namespace)).stdout).toContain('parent');

    await follow(link);
    await page.getByText('Run lockstep console again').waitFor();
    await follow(await createLink());
    await logOutButton.waitFor();
    await runCli('token revoke --self', token, namespace);
    await page.reload();
    await page.getByRole('heading', { name: /^Log in to/ }).waitFor();
    expect(errors).toEqual([]);
  },
);

test('the URL that other local users can read needs the code from the terminal', async ({ skip }) => {
  if (executable === undefined) return skip('chromium is not installed');
  const folder = mkdtempSync(join(node.folder, 'opener-'));
  const urlFile = join(folder, 'url');
  writeFileSync(join(folder, 'xdg-open'), `#!/bin/sh\necho "$1" > ${urlFile}\n`, { mode: 0o755 });
  const { stderr } = await runCli('console', node.rootToken, '', { PATH: folder, DISPLAY: ':0' });
  const code = /opens: (\S+)/.exec(stderr)?.[1] ?? '';
  await expect.poll(() => readFileSync(urlFile, 'utf8')).toContain('#/handover/');
  const url = readFileSync(urlFile, 'utf8').trim();
  expect(url).not.toContain(code);

  const browser = await openBrowser(executable);
  onTestFinished(() => browser.close());
  const { page } = await openSeparateConsolePage(browser, address);
  const enter = async (text: string): Promise<void> => {
    await page.getByLabel('Code from your terminal').fill(text);
    await page.getByRole('button', { name: 'Continue' }).click();
  };
  await page.goto(url);
  await enter('AAAAAAAA');
  await page.getByText('Check the code').waitFor();
  await enter(code);
  await page.getByRole('button', { name: 'Log out' }).waitFor();
});

test('a token that may not create another gets the login page', async () => {
  const { auth } = await node.client.send('POST', 'auth/token/create', { policies: ['default'] });
  expect(await runCli('console --no-open', Object(auth).client_token)).toEqual({
    stdout: `${address}/ui/\n`,
    stderr: expect.stringContaining('log in with your password'),
  });
});
