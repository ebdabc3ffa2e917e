import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request as forward } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { findChromium, logInWithPassword, logOut, openBrowser, openSeparateConsolePage } from './browser.ts';
import { findButton, open } from './two-users.ts';

// Tests `lockstep console`, behind a gateway that has a path prefix and adds its own bearer token.
const executable = findChromium();
const node = await startTestNode();
let dropsCookies = false;
const gateway = createServer((request, response) => {
  const { url = '', method } = request;
  if (!url.startsWith('/vault/')) return void response.writeHead(404).end();
  const headers = { ...request.headers, authorization: 'Bearer gateway-secret' };
  if (dropsCookies) delete headers.cookie;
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

async function openPage(path: string): Promise<Page> {
  const browser = await openBrowser(path);
  onTestFinished(() => browser.close());
  const { page } = await openSeparateConsolePage(browser, address);
  page.setDefaultTimeout(10_000);
  return page;
}

async function followNewLink(page: Page, token: string): Promise<void> {
  await page.goto((await runCli('console --no-open', token)).stdout.trim());
  await findButton(page, 'Continue').click();
}

async function createToken(token: string, fields = {}): Promise<string> {
  return Object((await node.call('POST', 'auth/token/create', { token, body: fields })).body['auth']).client_token;
}

test('unsaved input survives a new link of the same user, and no other', async ({ skip }) => {
  const page = await openPage(executable ?? skip('chromium is not installed'));
  await node.client.write('sys/policies/acl/creator', {
    policy: 'path "auth/token/create" { capabilities = ["update"] }',
  });
  await node.client.write('sys/auth/userpass', { type: 'userpass' });
  await node.client.write('auth/userpass/users/ada', { password: 'pw', token_policies: 'creator' });
  const logInAda = async (): Promise<string> =>
    Object((await node.call('POST', 'auth/userpass/login/ada', { body: { password: 'pw' } })).body['auth'])
      .client_token;
  const secret = page.getByLabel('Secret', { exact: true });
  const readInputAs = async (token: string): Promise<string> => {
    await followNewLink(page, token);
    await findButton(page, 'Log out').waitFor();
    await open(page, '#/tools/wrap');
    return await secret.inputValue();
  };

  await logInWithPassword(page, 'ada', 'pw');
  await findButton(page, 'Log out').waitFor();
  await open(page, '#/tools/wrap');
  await secret.fill('by ada');
  expect(await readInputAs(await logInAda())).toBe('by ada');
  expect(await readInputAs(await logInAda())).toBe('by ada');

  // The tokens that Ada creates for her colleagues have her entity. The others have none.
  const ada = await logInAda();
  for (const creator of [ada, ada, node.rootToken, node.rootToken]) {
    const token = await createToken(creator, { policies: ['creator'] });
    expect(await readInputAs(token)).toBe('');
    await secret.fill('by its holder');
    expect(await readInputAs(token)).toBe('by its holder');
  }
});

test('a link survives a temporary failure, and a proxy that removes the cookie', async ({ skip }) => {
  const page = await openPage(executable ?? skip('chromium is not installed'));
  await node.client.write('sys/policies/acl/linker', {
    policy: 'path "auth/token/create" { capabilities = ["update"] }',
  });
  dropsCookies = true;
  onTestFinished(() => {
    dropsCookies = false;
  });
  await page.route('**/sys/console/session', (route) => route.abort(), { times: 1 });
  await followNewLink(page, await createToken(node.rootToken, { policies: ['linker'] }));
  for (const error of ['no response from this node', 'dropped the session cookie']) {
    await page.getByRole('alert').getByText(error).waitFor();
    await findButton(page, 'Continue').click();
  }
  await page.getByText('A reload ends this login').waitFor();
});

test('a token that may not create another gets the login page', async () => {
  const { auth } = await node.client.send('POST', 'auth/token/create', { policies: ['default'] });
  expect(await runCli('console --no-open', Object(auth).client_token)).toEqual({
    stdout: `${address}/ui/\n`,
    stderr: expect.stringContaining('log in with your password'),
  });
});
