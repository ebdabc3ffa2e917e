// Tests that a button acts once, and that neither unsaved input nor the only copy of a secret is lost unasked.
import { readFile } from 'node:fs/promises';
import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import { getAt } from '../support/get-at.ts';
import { closeOnlyCopy, logOut } from './browser.ts';
import { createCa, findButton, logInAs, open, setUpTwoUsers } from './two-users.ts';

const browserTest = setUpTwoUsers(async (node) => {
  await createCa(node);
  await node.data('POST', 'sys/auth/approle', { type: 'approle' });
  await node.data('POST', 'auth/approle/role/app', {});
  await node.data('POST', 'sys/namespaces/shop', {});
  await node.data('POST', 'sys/mounts/kv1', { type: 'kv' });
  await node.data('POST', 'kv1/app', { A: '1' });
});

interface Action {
  readonly name: string;
  readonly hash: string;
  /** Returns the button that sends the request. */
  readonly prepare: (page: Page) => Promise<Locator>;
  readonly path: string;
}

async function openDialog(page: Page, name: string | RegExp): Promise<Locator> {
  await findButton(page, name).click();
  return findButton(page.getByRole('dialog'), name);
}

const onlyCopies: readonly (Action & { readonly content: RegExp })[] = [
  {
    name: 'a private key',
    hash: '#/certificates',
    path: 'pki/issue/web',
    content: /PRIVATE KEY[^]+CERTIFICATE/,
    prepare: async (page) => {
      const button = await openDialog(page, 'Issue');
      await page.getByLabel('Name', { exact: true }).fill('web.example.com');
      return button;
    },
  },
  {
    name: 'a secret ID',
    hash: '#/access/method/approle/role/app',
    path: 'auth/approle/role/app/secret-id',
    content: /"secret_id"/,
    prepare: (page) => openDialog(page, /secret ID/i),
  },
  {
    name: 'a wrapping token',
    hash: '#/tools/wrap',
    path: 'sys/wrapping/wrap',
    content: /"token"/,
    prepare: async (page) => {
      await page.getByLabel('Secret', { exact: true }).fill('made-up');
      return findButton(page, 'Wrap');
    },
  },
];

const actions: readonly Action[] = [
  ...onlyCopies,
  {
    name: 'a snapshot',
    hash: '#/cluster',
    path: 'sys/storage/raft/snapshot',
    prepare: async (page) => findButton(page, 'Save a snapshot'),
  },
];

for (const { name, hash, prepare, path } of actions)
  browserTest(`requests ${name} once, if the second click follows the response`, async ({ page }) => {
    const requests: string[] = [];
    page.on('request', (request) => request.url().endsWith(`/v1/${path}`) && requests.push(request.url()));
    await open(page, hash);
    const button = await prepare(page);
    const response = page.waitForResponse(`**/v1/${path}`);
    await button.click();
    await (await response).finished();
    await page.locator('[aria-disabled=true], [type=submit]:disabled').waitFor({ state: 'detached' });
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    // A request of the second click would precede this one.
    await page.evaluate("fetch('/v1/sys/health').then(() => undefined)");
    expect(requests).toHaveLength(1);
  });

for (const { name, hash, prepare, content } of onlyCopies)
  browserTest(`asks before it closes the only copy of ${name}, and offers a download`, async ({ page }) => {
    await open(page, hash);
    await (await prepare(page)).click();
    await findButton(page, 'Download').waitFor();
    for (let count = 0; count < 3; count++) {
      await page.keyboard.press('Escape');
      await page.getByText('This is the only copy').waitFor();
    }
    const download = page.waitForEvent('download');
    await findButton(page, 'Download').click();
    expect(await readFile(await (await download).path(), 'utf8')).toMatch(content);
    await findButton(page, 'Done').click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });

const deletions = [
  { name: 'app', hash: '#/secrets/kv1/app', label: 'Delete permanently', path: 'kv1/app' },
  { name: 'web', hash: '#/engines/pki/roles/web', label: 'Delete', path: 'pki/roles/web' },
  { name: 'kv1', hash: '#/engines/kv1/-settings', label: 'Disable this mount', path: 'sys/mounts/kv1' },
  { name: 'shop', hash: '#/namespaces/shop', label: 'Delete', path: 'sys/namespaces/shop' },
];

for (const { name, hash, label, path } of deletions)
  browserTest(`does not delete ${path} unless its name is typed`, async ({ page, node }) => {
    await open(page, hash);
    const button = await openDialog(page, label);
    await page.getByLabel(`Type ${name} to confirm`).fill('yes');
    await button.click();
    await page.getByRole('alert').getByText(`Type ${name} to confirm`).waitFor();
    expect((await node.call('GET', path)).status).toBe(200);
  });

const editors = [
  { hash: '#/secrets/kv1/app?edit=yes', label: 'Value of A' },
  { hash: '#/access/policy/', label: "The policy's rules" },
  { hash: '#/engines/pki/roles/web', label: 'Allowed domains' },
  { hash: '#/engines/kv1/-settings', label: 'Description' },
  { hash: '#/services?new=yes', label: 'Name' },
  { hash: '#/tools/unwrap', label: 'Wrapping token' },
];
const typed = 'made-up-input';

async function fillEditors(page: Page): Promise<void> {
  for (const { hash, label } of editors) {
    await open(page, hash);
    await page.getByLabel(label, { exact: true }).fill(typed);
  }
}

async function listKeptInput(page: Page): Promise<readonly string[]> {
  const kept: string[] = [];
  for (const { hash, label } of editors) {
    await open(page, hash);
    if ((await page.getByLabel(label, { exact: true }).inputValue()) === typed) kept.push(hash);
  }
  return kept;
}

const allHashes = editors.map(({ hash }) => hash);

async function expireSession(page: Page): Promise<void> {
  await page.context().clearCookies();
  await open(page, '#/access');
  await page.getByText('Your session has expired').waitFor();
}

browserTest('keeps unsaved input across navigation and a new login, in memory only', async ({ page }) => {
  await fillEditors(page);
  expect(await listKeptInput(page)).toEqual(allHashes);
  await expireSession(page);
  await logInAs(page, 'ada');
  await findButton(page, 'Return to unfinished input').click();
  expect(await page.getByLabel('Value of A').inputValue()).toBe(typed);
  expect(await listKeptInput(page)).toEqual(allHashes);
  const stored = [
    await page.context().storageState({ indexedDB: true }),
    await page.evaluate('({ ...sessionStorage })'),
  ];
  expect(JSON.stringify(stored)).not.toContain(typed);
});

for (const [name, leave, user] of [
  ['a logout', logOut, 'ada'],
  ["another user's login", expireSession, 'bob'],
] as const)
  browserTest(`drops unsaved input at ${name}`, async ({ page }) => {
    await fillEditors(page);
    await leave(page);
    await logInAs(page, user);
    expect(await listKeptInput(page)).toEqual([]);
  });

browserTest('asks before it closes a tab with unsaved input', async ({ page }) => {
  await open(page, '#/access/policy/');
  await page.getByLabel("The policy's rules").fill(typed);
  const asked = page.waitForEvent('dialog');
  await page.close({ runBeforeUnload: true });
  expect((await asked).type()).toBe('beforeunload');
  await (await asked).dismiss();
});

browserTest('merges restored input with a change that its author has not seen', async ({ page, node }) => {
  await node.data('POST', 'kv1/left', { A: '1', KEY: 'leaked' });
  await open(page, '#/secrets/kv1/left?edit=yes');
  await page.getByLabel('Value of A').fill('2');
  await open(page, '#/access');
  await node.data('POST', 'kv1/left', { A: '1', KEY: 'rotated' });
  await findButton(page, 'Return to unfinished input').click();
  await page.getByRole('region', { name: 'Conflict' }).getByText('KEY').waitFor();
  expect(await node.data('GET', 'kv1/left')).toEqual({ A: '1', KEY: 'rotated' });
  await findButton(page, 'Save').click();
  await expect.poll(() => node.data('GET', 'kv1/left')).toEqual({ A: '2', KEY: 'rotated' });
});

browserTest('keeps a wrapping token with its operation until the token is used', async ({ page, node }) => {
  const { body } = await node.call('POST', 'sys/wrapping/wrap', {
    body: { A: '1' },
    headers: { 'x-vault-wrap-ttl': '5m' },
  });
  await open(page, '#/tools/unwrap');
  await page.getByLabel('Wrapping token').fill(String(getAt(body, 'wrap_info.token')));
  await findButton(page, 'Look up').click();
  await page.getByText('Creation path').waitFor();
  await page.getByLabel('Operation').selectOption('unwrap');
  await open(page, '#/access');
  await findButton(page, 'Return to unfinished input').click();
  await findButton(page, 'Unwrap').click();
  await closeOnlyCopy(page);
  await open(page, '#/access');
  await page.getByRole('heading', { level: 1, name: 'Access' }).waitFor();
  expect(await findButton(page, 'Return to unfinished input').count()).toBe(0);
});
