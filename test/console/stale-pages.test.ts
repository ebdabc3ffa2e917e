// Tests that no editor or button acts on a state that another user has changed since the page showed it.
import type { JsonObject } from '@lockstep/console/api/fields';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import type { TestNode } from '../support/cluster/test-node.ts';
import { prepareNamespace } from '../integration/workloads/services/team.fixture.ts';
import { grantPolicy } from '../support/tenants.fixture.ts';
import { logIn, logOut } from './browser.ts';
import { findButton, open, setUpTwoUsers } from './two-users.ts';

type Call = readonly [method: string, path: string, body?: JsonObject];

const browserTest = setUpTwoUsers(async (node) => {
  await prepareNamespace(node.client);
  await node.data('POST', 'sys/mounts/kv1', { type: 'kv' });
});

async function send(node: TestNode, calls: readonly Call[]): Promise<void> {
  for (const [method, path, body] of calls) await node.data(method, path, body);
}

async function read(node: TestNode, path: string): Promise<unknown> {
  return (await node.call('GET', path)).body['data'];
}

const put = (name: string, data: JsonObject): Call => ['POST', `kv2/data/${name}`, { data }];
const rule = (path: string, capability: string): string => `path "${path}" { capabilities = ["${capability}"] }\n`;
const putPolicy = (name: string, policy: string): Call => ['POST', `sys/policies/acl/${name}`, { policy }];

interface Case {
  readonly name: string;
  readonly given: readonly Call[];
  readonly hash: string;
  /** The other user's requests. */
  readonly theirs: readonly Call[];
  /** A read that shows the other user's change. */
  readonly path: string;
}

interface Editor extends Case {
  readonly opener?: string;
  readonly input: readonly [label: string, text: string];
  /** Text of the conflict's description. */
  readonly shown: string;
  /** True if saving undoes the other user's change, and so needs consent. */
  readonly replaces?: true;
  /** True if each save is confirmed in a dialog. */
  readonly asks?: true;
  /** Fields of the read after the second save, each compared whole. */
  readonly saved: JsonObject;
}

const editors: readonly Editor[] = [
  {
    name: 'a policy that gained a deny',
    given: [putPolicy('shared', rule('a', 'read'))],
    hash: '#/access/policy/shared',
    input: ["The policy's rules", rule('a', 'read') + rule('b', 'read')],
    theirs: [putPolicy('shared', rule('a', 'read') + rule('c', 'deny'))],
    path: 'sys/policies/acl/shared',
    shown: '+ path "c"',
    asks: true,
    saved: { policy: rule('a', 'read') + rule('c', 'deny') + rule('b', 'read') },
  },
  {
    name: 'a policy whose edited line has changed',
    given: [putPolicy('line', rule('a', 'read'))],
    hash: '#/access/policy/line',
    input: ["The policy's rules", rule('a', 'list')],
    theirs: [putPolicy('line', rule('a', 'deny'))],
    path: 'sys/policies/acl/line',
    shown: '"deny"',
    asks: true,
    replaces: true,
    saved: { policy: rule('a', 'list') },
  },
  {
    name: 'metadata that gained an entry',
    given: [put('noted', { A: '1' })],
    hash: '#/secrets/kv2/noted',
    opener: 'Edit metadata',
    input: ['Custom metadata', 'mine=1'],
    theirs: [['POST', 'kv2/metadata/noted', { custom_metadata: { theirs: '2' } }]],
    path: 'kv2/metadata/noted',
    shown: 'theirs',
    saved: { custom_metadata: { mine: '1', theirs: '2' } },
  },
  {
    name: 'a rotation date',
    given: [put('due', { A: '1' })],
    hash: '#/secrets/kv2/due',
    opener: 'Set rotation date',
    input: ['Rotation period', '48h'],
    theirs: [['POST', 'kv2/metadata/due', { rotation_period: '24h' }]],
    path: 'kv2/metadata/due',
    shown: 'rotation_period',
    replaces: true,
    saved: { rotation_period: '48h0m0s' },
  },
  {
    name: 'a secret that was recreated',
    given: [put('leak', { KEY: 'leaked', B: '1' })],
    hash: '#/secrets/kv2/leak?edit=yes',
    input: ['Value of B', '2'],
    theirs: [['DELETE', 'kv2/metadata/leak'], put('leak', { KEY: 'made-up-new', B: '1' })],
    path: 'kv2/data/leak',
    shown: 'KEY',
    saved: { data: { KEY: 'made-up-new', B: '2' } },
  },
  {
    name: 'a secret that was deleted',
    given: [put('gone', { KEY: 'leaked', B: '1' })],
    hash: '#/secrets/kv2/gone?edit=yes',
    input: ['Value of B', '2'],
    theirs: [['DELETE', 'kv2/data/gone']],
    path: 'kv2/data/gone',
    shown: 'The secret has been deleted',
    replaces: true,
    saved: { data: { B: '2' } },
  },
  {
    name: 'a secret that was undeleted',
    given: [put('back', { A: 'made-up-new' }), ['DELETE', 'kv2/data/back']],
    hash: '#/secrets/kv2/back?edit=yes',
    input: ['Field', 'D'],
    theirs: [['POST', 'kv2/undelete/back', { versions: [1] }]],
    path: 'kv2/data/back',
    shown: 'added',
    saved: { data: { A: 'made-up-new', D: '' } },
  },
  {
    name: 'a new secret that someone else created',
    given: [],
    hash: '#/secrets/kv2/fresh?edit=yes',
    input: ['Field', 'D'],
    theirs: [put('fresh', { A: 'made-up-new' })],
    path: 'kv2/data/fresh',
    shown: 'added',
    saved: { data: { A: 'made-up-new', D: '' } },
  },
  {
    name: 'a secret with other custom metadata',
    given: [put('labelled', { A: '1' })],
    hash: '#/secrets/kv2/labelled?edit=yes',
    input: ['Value of A', '2'],
    theirs: [['POST', 'kv2/metadata/labelled', { custom_metadata: { owner: 'shop' } }]],
    path: 'kv2/data/labelled',
    shown: 'metadata has changed',
    saved: { data: { A: '2' } },
  },
  {
    name: 'a secret that was written with the same fields',
    given: [put('same', { A: '1' })],
    hash: '#/secrets/kv2/same?edit=yes',
    input: ['Value of A', '2'],
    theirs: [put('same', { A: '1' })],
    path: 'kv2/data/same',
    shown: 'Version 2 was written with the same fields',
    saved: { data: { A: '2' } },
  },
  {
    name: 'a secret that gained a reference',
    given: [put('linked', { A: '1', B: '1' })],
    hash: '#/secrets/kv2/linked?edit=yes',
    input: ['Value of A', '2'],
    theirs: [['POST', 'kv2/data/linked', { data: { A: '1' }, references: { B: '${A}' } }]],
    path: 'kv2/data/linked',
    shown: 'the reference in B is added',
    saved: { data: { A: '2', B: '2' } },
  },
  {
    name: 'an unversioned secret',
    given: [['POST', 'kv1/app', { A: '1' }]],
    hash: '#/secrets/kv1/app?edit=yes',
    input: ['Value of A', '2'],
    theirs: [['POST', 'kv1/app', { A: 'made-up-new' }]],
    path: 'kv1/app',
    shown: 'changed',
    replaces: true,
    saved: { A: '2' },
  },
  {
    name: 'a key for an environment whose secret was deleted',
    given: [put('shop/staging/web', { A: '1', B: '1' }), put('shop/production/web', { A: '1' })],
    hash: '#/environments',
    opener: 'Add B to kv2/shop/production/web',
    input: ['Value of B', '2'],
    theirs: [['DELETE', 'kv2/data/shop/production/web']],
    path: 'kv2/data/shop/production/web',
    shown: 'The secret has been deleted',
    replaces: true,
    saved: { data: { B: '2' } },
  },
  {
    name: "a mount's settings",
    given: [['POST', 'sys/mounts/tuned', { type: 'kv' }]],
    hash: '#/engines/tuned/-settings',
    input: ['Description', 'mine'],
    theirs: [['POST', 'sys/mounts/tuned/tune', { max_lease_ttl: '2h' }]],
    path: 'sys/mounts/tuned/tune',
    shown: 'max_lease_ttl',
    saved: { description: 'mine', max_lease_ttl: 7200 },
  },
  {
    name: "a namespace's metadata",
    given: [['POST', 'sys/namespaces/noted', {}]],
    hash: '#/namespaces/noted',
    input: ['Custom metadata', 'mine=1'],
    theirs: [['POST', 'sys/namespaces/noted', { custom_metadata: { theirs: '2' } }]],
    path: 'sys/namespaces/noted',
    shown: 'theirs',
    saved: { custom_metadata: { mine: '1', theirs: '2' } },
  },
];

for (const editor of editors)
  browserTest(`shows the conflict, and then saves, when editing ${editor.name}`, async ({ page, node }) => {
    const save = async (): Promise<void> => {
      await findButton(page, /^Save/).click();
      if (editor.asks) await findButton(page.getByRole('dialog'), 'Save').click();
    };
    await send(node, editor.given);
    await open(page, editor.hash);
    if (editor.opener !== undefined) await findButton(page, editor.opener).click();
    await page.getByLabel(editor.input[0], { exact: true }).fill(editor.input[1]);
    await send(node, editor.theirs);
    const theirs = await read(node, editor.path);
    await save();
    const conflict = page.getByRole('region', { name: 'Conflict' });
    expect(await conflict.innerText()).toContain(editor.shown);
    expect(await conflict.innerText()).not.toContain('made-up-new');
    expect(await read(node, editor.path)).toEqual(theirs);
    expect(await page.locator('.conflict input:invalid').count()).toBe(editor.replaces ? 1 : 0);
    if (editor.replaces) await page.getByLabel('Replace the newer change').check();
    await save();
    await conflict.waitFor({ state: 'detached' });
    expect(await read(node, editor.path)).toEqual(expect.objectContaining(editor.saved));
  });

browserTest('names the newer version of a secret that the user may not read', async ({ page, node }) => {
  await send(node, [put('blind', { A: '1' })]);
  const policy = rule('kv2/data/blind', 'update') + rule('kv2/metadata/blind', 'read');
  await logOut(page);
  await open(page, '#/secrets/kv2/blind?edit=yes');
  await logIn(page, (await grantPolicy(node.client, 'blind', policy)).token);
  await page.getByLabel('Field', { exact: true }).fill('B');
  await page.getByLabel('Replace the fields that I cannot see').check();
  await send(node, [put('blind', { A: '2' })]);
  await findButton(page, /^Save/).click();
  const conflict = await page.getByRole('region', { name: 'Conflict' }).innerText();
  expect(conflict).toContain('Version 2 was written. You may not read it.');
});

browserTest('still asks before it replaces a change after a second, unrelated one', async ({ page, node }) => {
  await send(node, [put('busy', { A: '1', B: '1' })]);
  await open(page, '#/secrets/kv2/busy?edit=yes');
  await page.getByLabel('Value of A').fill('ours');
  await send(node, [put('busy', { A: 'theirs', B: '1' })]);
  await findButton(page, /^Save/).click();
  await page.getByLabel('Replace the newer change').check();
  await send(node, [put('busy', { A: 'theirs', B: '2' })]);
  await findButton(page, /^Save/).click();
  await page.getByRole('alert').getByText('change to B. Saving again replaces the newer change to A').waitFor();
});

async function leaveAndReturn(page: Page, whileAway?: () => Promise<void>): Promise<void> {
  await open(page, '#/tools');
  await page.getByRole('heading', { name: 'Tools' }).waitFor();
  await whileAway?.();
  await findButton(page, 'Return to unfinished input').click();
  await page.getByText('This form has the input that you left unsaved').waitFor();
}

browserTest('shows a newer change as soon as it restores the input of a policy', async ({ page, node }) => {
  const rules = page.getByLabel("The policy's rules");
  const conflict = page.getByRole('region', { name: 'Conflict' });
  await send(node, [putPolicy('left', rule('a', 'read'))]);
  await open(page, '#/access/policy/left');
  await rules.fill(rule('a', 'read') + rule('b', 'read'));
  await leaveAndReturn(page);
  expect(await conflict.count()).toBe(0);
  await leaveAndReturn(page, () => send(node, [putPolicy('left', rule('a', 'read') + rule('c', 'deny'))]));
  expect(await conflict.innerText()).toContain('+ path "c"');
  expect(await rules.inputValue()).toBe(rule('a', 'read') + rule('c', 'deny') + rule('b', 'read'));
});

browserTest('shows a newer change as soon as it restores invalid input', async ({ page, node }) => {
  const path = 'auth/userpass/users/left';
  await send(node, [['POST', path, { password: 'made-up' }]]);
  await open(page, '#/access/method/userpass/users/left');
  await page.getByText(/^More settings/).click();
  await page.getByLabel('Token num uses').fill('many');
  await leaveAndReturn(page, () => send(node, [['POST', path, { token_ttl: '2h' }]]));
  expect(await page.getByRole('region', { name: 'Conflict' }).innerText()).toContain('token_ttl');
  await page.getByText(/^More settings/).click();
  expect(await page.getByLabel('Token num uses').inputValue()).toBe('many');
  await page.getByLabel('Token num uses').fill('3');
  await findButton(page, 'Save').click();
  await page.getByRole('alert').getByText('there is a newer change to Token TTL').waitFor();
});

browserTest("does not merge restored input with the page's older read", async ({ page, node }) => {
  const declare = (env: JsonObject): Promise<void> => send(node, [['POST', 'sys/services/web-dev-app', { env }]]);
  await send(node, [['POST', 'sys/teams/web', {}]]);
  await declare({ KEY: 'secret/web/dev/old#key' });
  await open(page, '#/services/web-dev-app');
  await findButton(page, 'Edit').click();
  await page.getByLabel('Path 1').fill('secret/web/dev/mine#key');
  await declare({ A: 'secret/web/dev/theirs#key', KEY: 'secret/web/dev/old#key' });
  await findButton(page, 'Save').click();
  await page.getByText('Not saved: there is a newer change to A').waitFor();
  await page.keyboard.press('Escape');
  await findButton(page, 'Edit').click();
  expect(await page.getByLabel('Variable 1').inputValue()).toBe('A');
});

interface Button extends Case {
  readonly label: string;
  /** The dialog's button, or undefined if there is no dialog. */
  readonly confirm?: string;
  readonly input?: readonly [label: string, text: string];
}

const typeName = (name: string): readonly [string, string] => [`Type ${name} to confirm`, name];
const addPerson = (team: string, name: string): Call => ['POST', `sys/teams/${team}/people/add`, { name }];

const buttons: readonly Button[] = [
  {
    name: 'a deleted secret that has a new version',
    given: [put('all', { A: '1' }), ['DELETE', 'kv2/data/all']],
    hash: '#/secrets/kv2/all',
    label: 'Delete permanently',
    confirm: 'Delete',
    input: typeName('all'),
    theirs: [put('all', { A: '2' })],
    path: 'kv2/data/all',
  },
  {
    name: 'a secret that has a new version',
    given: [put('latest', { A: '1' })],
    hash: '#/secrets/kv2/latest',
    label: 'Delete latest version',
    confirm: 'Delete',
    theirs: [put('latest', { A: '2' })],
    path: 'kv2/data/latest',
  },
  {
    name: 'a secret that was recreated with two versions',
    given: [put('undo', { A: '1' }), put('undo', { A: '2' })],
    hash: '#/secrets/kv2/undo',
    label: 'Roll back to version 1',
    confirm: 'Roll back',
    theirs: [['DELETE', 'kv2/metadata/undo'], put('undo', { A: '3' }), put('undo', { A: '4' })],
    path: 'kv2/data/undo',
  },
  {
    name: 'a recreated secret',
    given: [put('again', { A: '1' })],
    hash: '#/secrets/kv2/again',
    label: 'Delete version 1',
    confirm: 'Delete',
    theirs: [['DELETE', 'kv2/metadata/again'], put('again', { A: '2' })],
    path: 'kv2/data/again',
  },
  {
    name: 'a secret that was recreated and deleted',
    given: [put('twice', { A: '1' }), ['DELETE', 'kv2/data/twice']],
    hash: '#/secrets/kv2/twice',
    label: 'Undelete version 1',
    theirs: [['DELETE', 'kv2/metadata/twice'], put('twice', { A: '2' }), ['DELETE', 'kv2/data/twice']],
    path: 'kv2/data/twice',
  },
  {
    name: 'an unversioned secret',
    given: [['POST', 'kv1/old', { A: '1' }]],
    hash: '#/secrets/kv1/old',
    label: 'Delete permanently',
    confirm: 'Delete',
    input: typeName('old'),
    theirs: [['POST', 'kv1/old', { A: '2' }]],
    path: 'kv1/old',
  },
  {
    name: 'a policy',
    given: [putPolicy('old', rule('a', 'read'))],
    hash: '#/access/policy/old',
    label: 'Delete',
    confirm: 'Delete',
    input: typeName('old'),
    theirs: [putPolicy('old', rule('a', 'deny'))],
    path: 'sys/policies/acl/old',
  },
  {
    name: 'a recreated mount',
    given: [['POST', 'sys/mounts/old', { type: 'kv' }]],
    hash: '#/engines/old/-settings',
    label: 'Disable this mount',
    confirm: 'Disable this mount',
    input: typeName('old'),
    theirs: [
      ['DELETE', 'sys/mounts/old'],
      ['POST', 'sys/mounts/old', { type: 'kv' }],
    ],
    path: 'sys/mounts/old',
  },
  {
    name: 'a rotated key',
    given: [
      ['POST', 'sys/mounts/keys', { type: 'transit' }],
      ['POST', 'keys/keys/app', {}],
    ],
    hash: '#/engines/keys/keys/app',
    label: 'Rotate',
    confirm: 'Rotate',
    theirs: [['POST', 'keys/keys/app/rotate', {}]],
    path: 'keys/keys/app',
  },
  ...(['Delete', 'Lock'] as const).map((label): Button => {
    const name = label.toLowerCase();
    const path = `sys/namespaces/${name}`;
    return {
      name: 'a namespace',
      given: [['POST', path, {}]],
      hash: `#/namespaces/${name}`,
      label,
      confirm: label,
      ...(label === 'Delete' && { input: typeName(name) }),
      theirs: [['POST', path, { custom_metadata: { keep: 'yes' } }]],
      path,
    };
  }),
  {
    name: 'a team',
    given: [['POST', 'sys/teams/shop', {}], addPerson('shop', 'mia')],
    hash: '#/teams/shop',
    label: 'Remove mia',
    confirm: 'Remove',
    theirs: [addPerson('shop', 'noa')],
    path: 'sys/teams/shop/people/list',
  },
  {
    name: 'a team',
    given: [['POST', 'sys/teams/mail', {}]],
    hash: '#/teams/mail',
    label: 'Add a person',
    confirm: 'Add',
    input: ['Name', 'eva'],
    theirs: [addPerson('mail', 'eva')],
    path: 'sys/teams/mail/people/list',
  },
];

for (const button of buttons)
  browserTest(`refuses "${button.label}" on the stale page of ${button.name}`, async ({ page, node }) => {
    await send(node, button.given);
    await open(page, button.hash);
    const opener = findButton(page, button.label === 'Rotate' ? /^Rotate/ : button.label);
    await opener.waitFor();
    await send(node, button.theirs);
    const theirs = await read(node, button.path);
    await opener.click();
    const dialog = page.getByRole('dialog');
    if (button.input !== undefined) await dialog.getByLabel(button.input[0]).fill(button.input[1]);
    if (button.confirm !== undefined) await findButton(dialog, new RegExp(`^${button.confirm}`)).click();
    await page.getByRole('alert').getByText('someone has changed this').waitFor();
    expect(await read(node, button.path)).toEqual(theirs);
  });

interface Creation extends Omit<Case, 'theirs'> {
  readonly fill: (page: Page) => Promise<unknown>;
}

const fillName = (page: Page): Promise<void> => page.getByLabel('Name', { exact: true }).fill('taken');

const creations: readonly Creation[] = [
  {
    name: 'policy',
    given: [putPolicy('taken', rule('a', 'deny'))],
    hash: '#/access/policy/',
    fill: fillName,
    path: 'sys/policies/acl/taken',
  },
  {
    name: 'namespace',
    given: [['POST', 'sys/namespaces/taken', { custom_metadata: { a: 'b' } }]],
    hash: '#/namespaces?new=yes',
    fill: fillName,
    path: 'sys/namespaces/taken',
  },
  {
    name: 'role',
    given: [
      ['POST', 'sys/mounts/ca', { type: 'pki' }],
      ['POST', 'ca/roles/taken', { max_ttl: '1h' }],
    ],
    hash: '#/engines/ca/roles/',
    fill: fillName,
    path: 'ca/roles/taken',
  },
  {
    name: 'group',
    given: [['POST', 'identity/group/name/taken', { policies: ['a'] }]],
    hash: '#/identity/group%2Fname/',
    fill: fillName,
    path: 'identity/group/name/taken',
  },
];

for (const creation of creations)
  browserTest(`does not replace a ${creation.name} with a new one of the same name`, async ({ page, node }) => {
    await send(node, creation.given);
    const before = await read(node, creation.path);
    await open(page, creation.hash);
    await creation.fill(page);
    await findButton(page, 'Create').click();
    await page.getByRole('alert').getByText('already exists').waitFor();
    expect(await read(node, creation.path)).toEqual(before);
  });
