// Tests that an administrator's actions apply to the object that the page showed, and that its pages state what holds.
import type { Page } from 'playwright-core';
import { describe, expect } from 'vitest';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { getAt } from '../support/get-at.ts';
import { logIn, logOut } from './browser.ts';
import { createCa, findButton, open, setUpTwoUsers } from './two-users.ts';

const browserTest = setUpTwoUsers(async (node) => {
  await createCa(node);
  await node.data('POST', 'sys/auth/approle', { type: 'approle' });
  await node.data('POST', 'auth/approle/role/web', {});
});

const refusal = 'Nothing was done';

/** Opens the dialog of a button, and confirms it. `name` is the text that a deletion asks for. */
async function confirm(page: Page, label: string, name?: string): Promise<void> {
  await findButton(page, label).click();
  if (name !== undefined) await page.getByLabel(`Type ${name} to confirm`).fill(name);
  await findButton(page.getByRole('dialog'), label).click();
}

async function contain(node: TestNode, principal: string, reason: string): Promise<string> {
  const id = String(getAt(await node.data('POST', 'sys/containment/contain', { principal, reason }), 'containment.id'));
  await node.until('the containment', async () => (await readContainmentState(node, id)) === 'contained');
  return id;
}

async function readContainmentState(node: TestNode, principal: string): Promise<unknown> {
  return getAt(await node.data('POST', 'sys/containment/status', { principal }), 'containment.state');
}

describe('a stale page', () => {
  browserTest('does not release a principal that was contained again', async ({ page, node }) => {
    await node.data('POST', 'identity/entity', { name: 'twice' });
    const id = await contain(node, 'twice', 'left the team');
    await open(page, `#/access/containment/${id}`);
    await findButton(page, 'Release').click();
    await contain(node, 'twice', 'stolen laptop');
    await findButton(page.getByRole('dialog'), 'Release').click();
    await page.getByText(refusal).waitFor();
    expect(await readContainmentState(node, id)).toBe('contained');
    await findButton(page, 'Cancel').click();
    await page.getByText('stolen laptop').waitFor();
    await confirm(page, 'Release');
    await page.getByRole('status').getByText('Released').waitFor();
  });

  browserTest('does not contain another entity than that of the dry run', async ({ page, node }) => {
    const { id } = await node.data('POST', 'identity/entity', { name: 'sam' });
    await open(page, '#/access/contain/sam');
    await findButton(page, 'Dry run').click();
    await findButton(page, 'Contain').waitFor();
    await node.data('POST', `identity/entity/id/${String(id)}`, { name: 'former-sam' });
    await node.data('POST', 'identity/entity', { name: 'sam' });
    await confirm(page, 'Contain');
    await page.getByText(refusal).waitFor();
    expect((await node.call('POST', 'sys/containment/status', { body: { principal: 'sam' } })).status).toBe(404);
  });

  browserTest("does not remove another person's newer lock", async ({ page, node }) => {
    await node.data('POST', 'sys/namespaces/relocked', {});
    await node.data('POST', 'sys/namespaces/api-lock/lock/relocked', {});
    await open(page, '#/namespaces/relocked');
    await findButton(page, 'Unlock').waitFor();
    await node.data('POST', 'sys/namespaces/api-lock/unlock/relocked', {});
    await node.data('POST', 'sys/namespaces/api-lock/lock/relocked', {});
    await confirm(page, 'Unlock');
    await page.getByText(refusal).waitFor();
    expect(await findButton(page.getByRole('dialog'), 'Unlock').isDisabled()).toBe(true);
    expect(await node.data('GET', 'sys/namespaces/relocked')).toMatchObject({ locked: true });
  });

  browserTest('does not tune a later mount at the same path', async ({ page, node }) => {
    await node.data('POST', 'sys/mounts/reused', { type: 'kv' });
    await open(page, '#/engines/reused/-settings');
    await page.getByLabel('Description').fill('mine');
    await node.data('DELETE', 'sys/mounts/reused');
    await node.data('POST', 'sys/mounts/reused', { type: 'transit' });
    await findButton(page, 'Save').click();
    await page.getByText('Someone has disabled reused/, and enabled another mount there').waitFor();
    expect(await node.data('GET', 'sys/mounts/reused')).toMatchObject({ description: '' });
  });

  browserTest('does not bring back a deleted transit key by encrypting', async ({ page, node }) => {
    await node.data('POST', 'sys/mounts/transit', { type: 'transit' });
    for (const name of ['gone', 'kept']) await node.data('POST', `transit/keys/${name}`, {});
    await node.data('POST', 'transit/keys/gone/config', { deletion_allowed: true });
    await open(page, '#/tools/transit');
    await page.getByLabel('Key', { exact: true }).selectOption('transit/gone');
    await page.getByLabel('Plaintext').fill('text');
    await node.data('DELETE', 'transit/keys/gone');
    await findButton(page, 'Encrypt').click();
    await page.getByText('Nothing was encrypted').waitFor();
    expect((await node.call('GET', 'transit/keys/gone')).status).toBe(404);
    await page.getByRole('option', { name: 'transit/gone (no longer offered)' }).waitFor({ state: 'attached' });
    await page.getByLabel('Key', { exact: true }).selectOption('transit/kept');
    await findButton(page, 'Encrypt').click();
    await page.getByText('vault:v1:').waitFor();
  });
});

describe('the only copy of', () => {
  const cases = [
    ['an unlock key', '#/namespaces/keyed', 'Lock', 'sys/namespaces/keyed'],
    ['a secret ID', '#/access/method/approle/role/web', 'Generate a secret ID', 'auth/approle/role/web'],
  ] as const;
  for (const [name, hash, label, path] of cases)
    browserTest(`${name} stays open if its object cannot be read again`, async ({ page, node }) => {
      await node.data('POST', 'sys/namespaces/keyed', {});
      await open(page, hash);
      await findButton(page, label).waitFor();
      await page.route(`**/v1/${path}`, (route) => route.fulfill({ status: 500, json: { errors: ['failed'] } }));
      await confirm(page, label);
      await findButton(page, 'Done').click();
      await findButton(page, 'Close for good').click();
      await page.getByText('Request failed').waitFor();
    });
});

describe('unsaved input ends with the deletion of', () => {
  const cases = [
    ['sys/mounts/edited', { type: 'kv' }, '#/engines/edited/-settings', 'Description', 'Disable this mount'],
    ['pki/roles/edited', {}, '#/engines/pki/roles/edited', 'TTL', 'Delete'],
    ['sys/policies/acl/edited', { policy: '# None' }, '#/access/policy/edited', "The policy's rules", 'Delete'],
    ['sys/namespaces/edited', {}, '#/namespaces/edited/quotas', 'Max leases', 'Delete'],
  ] as const;
  for (const [path, body, hash, field, label] of cases)
    browserTest(path, async ({ page, node }) => {
      await node.data('POST', path, body);
      await open(page, '#/tools/wrap');
      await page.getByLabel('Secret', { exact: true }).fill('other input');
      await open(page, hash);
      await page.getByLabel(field, { exact: true }).fill('7');
      await confirm(page, label, 'edited');
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      await open(page, '#/access/locked');
      await findButton(page, 'Discard unfinished input').click();
      await page.getByRole('heading', { name: 'Discard your input at tools/wrap?' }).waitFor();
      await findButton(page.getByRole('dialog'), 'Discard unfinished input').click();
      await findButton(page, 'Return to unfinished input').waitFor({ state: 'detached' });
    });
});

browserTest('the deletion of a namespace discards the input in it, and in no other', async ({ page, node }) => {
  const switchTo = async (namespace: string): Promise<void> => {
    await findButton(page, /^Namespace /).click();
    await page.getByLabel('Full path').fill(namespace);
    await findButton(page, 'Switch').click();
    await findButton(page, `Namespace ${namespace}`).waitFor();
  };
  for (const name of ['typed', 'typed-too']) {
    await node.data('POST', `sys/namespaces/${name}`, {});
    await switchTo(name);
    await open(page, '#/tools/wrap');
    await page.getByLabel('Secret', { exact: true }).fill('input');
  }
  await switchTo('root');
  await open(page, '#/namespaces/typed');
  await confirm(page, 'Delete', 'typed');
  await page.getByText('The namespace is deleted').waitFor();
  await findButton(page, 'Discard unfinished input').click();
  expect(await page.getByRole('dialog').innerText()).toContain('of the namespace typed-too');
});

browserTest("says that a namespace's deletion is paused, and when that was checked", async ({ page }) => {
  const data = { tainted: true, deletion: { mounts_remaining: 1, leases_remaining: 2, paused: true } };
  await page.route('**/v1/sys/namespaces/paused', (route) => route.fulfill({ json: { data } }));
  await open(page, '#/namespaces/paused');
  await page.getByText('lockstep lease resume').waitFor();
  await page.getByText('Checked at').waitFor();
});

describe('the cluster page', () => {
  browserTest('states no duration for a member that has never answered', async ({ page }) => {
    const members = [{ id: '2', name: 'silent', role: 'voter', is_reachable: false, last_contact_ms: null }];
    await page.route('**/v1/sys/cluster/members', (route) => route.fulfill({ json: { data: { members } } }));
    await open(page, '#/cluster');
    expect(await page.locator('tr.unreachable em').innerText()).toBe('unreachable');
  });

  browserTest('names the node of its metrics', async ({ page, node }) => {
    const name = String(getAt(await node.data('GET', 'sys/cluster/members'), 'members.0.name'));
    await open(page, '#/cluster');
    await page.getByRole('region', { name, exact: true }).getByText('Requests per second').waitFor();
  });

  browserTest('computes rates for each node behind a load balancer', async ({ page }) => {
    let count = 0;
    await page.route('**/v1/sys/metrics?*', (route) => {
      const [NodeName, Count] = count++ % 2 === 0 ? ['new', 10] : ['old', 1_000_000];
      return route.fulfill({ json: { NodeName, Samples: [{ Name: 'lockstep_request_seconds', Count, Sum: 1 }] } });
    });
    await open(page, '#/cluster');
    for (const name of ['new', 'old']) {
      const chart = page.getByRole('region', { name }).getByRole('figure').filter({ hasText: 'Requests per second' });
      await chart.getByText('0', { exact: true }).waitFor();
    }
  });
});

describe("the user's own login", () => {
  async function logInAt(node: TestNode, mount: string): Promise<string> {
    await node.data('POST', `sys/auth/${mount}`, { type: 'userpass' });
    await node.data('POST', `auth/${mount}/users/eve`, { password: 'made-up', token_policies: 'administrator' });
    const { body } = await node.call('POST', `auth/${mount}/login/eve`, { body: { password: 'made-up' } });
    return String(getAt(body, 'auth.client_token'));
  }
  const cases = [
    ['method', '-settings', 'Disable this mount', 'auth/method'],
    ['user', 'users/eve', 'Delete', 'eve'],
  ] as const;
  for (const [mount, view, label, name] of cases)
    browserTest(`is named before and after the deletion of its ${mount}`, async ({ page, node }) => {
      await logOut(page);
      await logIn(page, await logInAt(node, mount));
      await open(page, `#/access/method/${mount}/${view}`);
      await findButton(page, label).click();
      await page.getByText('Your own login depends on it, so your session ends.').waitFor();
      await page.getByLabel(`Type ${name} to confirm`).fill(name);
      await findButton(page.getByRole('dialog'), label).click();
      await page.getByText(/^Your session has ended, because you removed auth\//).waitFor();
    });

  browserTest('may be the parent of a token that does not name its method', async ({ page, node }) => {
    const { body } = await node.call('POST', 'auth/token/create', { token: await logInAt(node, 'parent'), body: {} });
    await logOut(page);
    await logIn(page, String(getAt(body, 'auth.client_token')));
    await open(page, '#/access/method/parent/-settings');
    await findButton(page, 'Disable this mount').click();
    await page.getByText("If your token's creator logged in with it, your session ends.").waitFor();
  });
});

browserTest('does not report a removed lockout setting as saved', async ({ page, node }) => {
  await node.data('POST', 'sys/auth/locking', { type: 'userpass' });
  await node.data('POST', 'sys/auth/locking/tune', { user_lockout_config: { lockout_disable: true } });
  await open(page, '#/access/method/locking/-settings');
  await page.getByText('More settings').click();
  await page.getByLabel('User lockout config').fill('');
  await findButton(page, 'Save').click();
  await page.getByText('Not saved: lockout_disable cannot be removed').waitFor();
});

browserTest("offers no renewal of a token's lease", async ({ page }) => {
  await open(page, '#/credentials?below=auth/');
  await page.getByText('Your own session').waitFor();
  expect(await findButton(page, /^Renew auth/).count()).toBe(0);
});

browserTest('offers no revocation of a root CA, and says what that of another CA rejects', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/short', { type: 'pki' });
  await node.data('POST', 'short/root/generate/internal', { common_name: 'Top', key_type: 'ec', ttl: '48h' });
  const { csr } = await node.data('POST', 'short/intermediate/generate/internal', { key_type: 'ec' });
  await node.data('POST', 'short/root/sign-intermediate', { csr, common_name: 'Middle', ttl: '24h' });
  await open(page, '#/certificates/short');
  await findButton(page, 'Download Top').waitFor();
  expect(await findButton(page, 'Revoke Top').count()).toBe(0);
  await findButton(page, 'Revoke Middle').click();
  await page.getByText('It is a CA, so they will also reject every certificate that it has issued').waitFor();
});

browserTest('shows that an issuer is revoked, also on the home page', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/ended', { type: 'pki', config: { max_lease_ttl: '87600h' } });
  await node.data('POST', 'ended/root/generate/internal', { common_name: 'Ended', key_type: 'ec', ttl: '87600h' });
  await node.data('POST', 'ended/issuer/default/revoke', {});
  await open(page, '#/certificates/ended/issuers');
  await page.getByRole('cell', { name: 'revoked' }).waitFor();
  await open(page, '#/');
  await page.getByText('the CA of ended/ is revoked').waitFor();
});

browserTest("shows why a federated domain's bundle cannot be fetched", async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/spiffe', { type: 'spiffe' });
  await node.data('POST', 'spiffe/config', { trust_domain: 'example.org' });
  const path = 'spiffe/federation/example.net';
  const source = { profile: 'https_web_bundle', endpoint_url: 'https://127.0.0.1:1/bundle' };
  await node.data('POST', path, { ...source, defer_bundle_fetch: true });
  await node.until('the fetch', async () => (await node.data('GET', path))['last_fetch_error']);
  await open(page, `#/engines/${path}`);
  await page.getByText(/The last fetch failed: .*ECONNREFUSED/).waitFor();
  await page.getByText('Checked at').waitFor();
});

browserTest("shows the commands in a containment's lists as code", async ({ page, node }) => {
  await node.data('POST', 'identity/entity', { name: 'listed' });
  await page.route('**/v1/sys/containment/contain', async (route) => {
    const data = await node.data('POST', 'sys/containment/contain', { principal: 'listed', dry_run: true });
    await route.fulfill({ json: { data: { ...data, gaps: ["`lockstep access 'a`b'` shows more."] } } });
  });
  await open(page, '#/access/contain/listed');
  await findButton(page, 'Dry run').click();
  expect(await page.getByRole('note', { name: 'Limits' }).locator('code').innerText()).toBe("lockstep access 'a`b'");
});

browserTest('does not state the number of failed logins as complete', async ({ page, node }) => {
  await node.call('POST', 'auth/userpass/login/nobody', { body: { password: 'wrong' } });
  await page.reload();
  await page.getByText('At least 1 in the last hour').waitFor();
});

browserTest('asks for no key share where the seal takes none', async ({ page }) => {
  const node = await startTestNode();
  try {
    await node.call('PUT', 'sys/seal');
    await page.goto(`${node.http}/ui/`);
    await page.getByText('Its static seal takes no key shares').waitFor();
    expect(await page.getByLabel('Key share').count()).toBe(0);
  } finally {
    await node.close();
  }
});

for (const isAway of [false, true])
  browserTest(
    `saves no input to another entity that took the name${isAway ? ' meanwhile' : ''}`,
    async ({ page, node }) => {
      const name = `sam-${isAway}`;
      const path = `identity/entity/name/${name}`;
      const { id } = await node.data('POST', path, {});
      await open(page, `#/identity/entity%2Fname/${name}`);
      await page.getByLabel('Metadata', { exact: true }).fill('team=shop');
      if (isAway) await open(page, '#/tools');
      await node.data('POST', `identity/entity/id/${String(id)}`, { name: `${name}-smith` });
      await node.data('POST', path, {});
      if (isAway) await findButton(page, 'Return to unfinished input').click();
      for (let attempt = 0; attempt < 2; attempt++) {
        const refused = page.waitForResponse((response) => response.status() === 412);
        await findButton(page, 'Save').click();
        await refused;
        await page.getByRole('alert').getByText('another object now has this name').waitFor();
      }
      expect((await node.data('GET', path))['metadata'] ?? {}).toEqual({});
    },
  );

browserTest('lets the user copy the input for a policy that someone has deleted', async ({ page, node }) => {
  const rules = 'path "kv2/*" { capabilities = ["list"] }';
  await node.data('POST', 'sys/policies/acl/ops', { policy: '# none' });
  await open(page, '#/access/policy/ops');
  await page.getByLabel("The policy's rules").fill(rules);
  await open(page, '#/identity/group%2Fname/');
  await page.getByLabel('Name', { exact: true }).fill('other-input');
  await open(page, '#/tools');
  await node.data('DELETE', 'sys/policies/acl/ops');
  await findButton(page, 'Return to unfinished input').click();
  await page.getByText('Could not find this policy').waitFor();
  await findButton(page, 'Copy unfinished input').click();
  await findButton(page, 'Copied').waitFor();
  expect(await page.evaluate('navigator.clipboard.readText()')).toBe(rules);
});

browserTest('lists and tunes an auth method that the user may manage, but not use', async ({ page, node }) => {
  const policy = 'path "sys/auth*" { capabilities = ["create", "read", "update", "delete", "sudo"] }';
  await node.data('POST', 'sys/policies/acl/methods', { policy });
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: ['methods'] } });
  await logOut(page);
  await logIn(page, String(getAt(body, 'auth.client_token')));
  await open(page, '#/access');
  await page.getByRole('link', { name: /^approle\// }).click();
  await page.getByText('your policies allow nothing under auth/approle/').waitFor();
  await page.getByLabel('Description').fill('machines');
  await findButton(page, 'Save').click();
  await page.getByText('The settings are saved.').waitFor();
  expect(await node.data('GET', 'sys/auth/approle/tune')).toMatchObject({ description: 'machines' });
});

browserTest("names a group's members before it deletes the group", async ({ page, node }) => {
  const { id } = await node.data('POST', 'identity/entity/name/grace', {});
  await node.data('POST', 'identity/group/name/crew', { member_entity_ids: [id] });
  await open(page, '#/identity/group%2Fname/crew');
  await findButton(page, 'Delete').click();
  await page.getByRole('dialog').getByText('grace').waitFor();
});

browserTest('does not list a mount that is being disabled', async ({ page }) => {
  const data = { 'kv2/': { type: 'kv' }, 'database/': { type: 'database', closing: true } };
  await page.route('**/v1/sys/mounts', (route) => route.fulfill({ json: { data } }));
  await open(page, '#/engines');
  await page.getByRole('link', { name: /^kv2\// }).waitFor();
  expect(await page.getByRole('link', { name: /^database\// }).count()).toBe(0);
});

browserTest('neither checks nor misses in a search a mount that is being disabled', async ({ page }) => {
  await page.route('**/v1/sys/mounts', async (route) => {
    const data = {
      'kv2/': { type: 'kv' },
      'old/': { type: 'kv', closing: true },
      'ca/': { type: 'pki', closing: true },
    };
    await route.fulfill({ json: { data } });
  });
  const requested: string[] = [];
  page.on('request', (request) => requested.push(request.url()));
  await page.reload();
  await page.getByText('Checked at').waitFor();
  expect(requested.filter((url) => url.includes('/v1/ca/'))).toEqual([]);
  await open(page, '#/find?q=nowhere');
  await page.getByText('0 found').waitFor();
  expect(await page.getByText('Only the mounts that you may use').count()).toBe(0);
});

browserTest('saves no input to an OIDC client that was created again', async ({ page, node }) => {
  const path = 'identity/oidc/client/again';
  await node.data('POST', path, {});
  await open(page, '#/identity/oidc%2Fclient/again');
  await page.getByLabel('Redirect URIs').fill('https://app.example/callback');
  await node.data('DELETE', path);
  await node.data('POST', path, {});
  await findButton(page, 'Save').click();
  expect(await page.getByRole('alert').innerText()).toContain('another object now has this name');
  expect(await node.data('GET', path)).toMatchObject({ redirect_uris: [] });
});

browserTest('asks before it saves to a user that may have been created again', async ({ page, node }) => {
  const path = 'auth/userpass/users/again';
  await node.data('POST', path, { password: 'first' });
  await open(page, '#/access/method/userpass/users/again');
  await page.getByLabel('Token TTL').fill('2h');
  await node.data('DELETE', path);
  await node.data('POST', path, { password: 'second' });
  await findButton(page, 'Save').click();
  expect(await page.getByRole('alert').innerText()).toContain('deleted and created again');
  expect(await page.locator('.conflict input:invalid').count()).toBe(1);
  await page.getByLabel('Save to the object that now has this name').check();
  await findButton(page, 'Save').click();
  await page.getByRole('link', { name: 'New user' }).waitFor();
  expect(await node.data('GET', path)).toMatchObject({ token_ttl: 7_200 });
});

browserTest("names the members in a group's conflict", async ({ page, node }) => {
  const { id } = await node.data('POST', 'identity/entity', { name: 'newcomer' });
  await node.data('POST', 'identity/group/name/contested', {});
  await open(page, '#/identity/group%2Fname/contested');
  await page.getByText(/^More settings/).click();
  await page.getByLabel('Metadata', { exact: true }).fill('team=shop');
  await node.data('POST', 'identity/group/name/contested', { member_entity_ids: [id] });
  await findButton(page, 'Save').click();
  const conflict = page.getByRole('region', { name: 'Conflict' });
  await conflict.getByText('newcomer').waitFor();
  expect(await conflict.innerText()).not.toContain(id);
});

browserTest("keeps an earlier change's warning out of a dialog with a form", async ({ page }) => {
  await open(page, '#/identity/oidc%2Fclient/');
  await page.getByLabel('Name', { exact: true }).fill('unassigned');
  await findButton(page, 'Create').click();
  await page.getByText('The client has no assignments').waitFor();
  await findButton(page, /^Namespace /).click();
  expect(await page.getByRole('dialog').innerText()).not.toContain('The client has no assignments');
  await page.keyboard.press('Escape');
  await page.getByText('The client has no assignments').waitFor();
});

browserTest('offers only the operations of a tool that the policies allow', async ({ page, node }) => {
  const listOperations = async (label: string): Promise<readonly string[]> => {
    await page.getByLabel(label, { exact: true }).waitFor();
    return await page.getByLabel('Operation').getByRole('option').allInnerTexts();
  };
  await open(page, '#/tools/unwrap');
  expect(await listOperations('Wrapping token')).toEqual(['Look up', 'Unwrap', 'Rewrap']);
  await node.data('POST', 'sys/mounts/signing', { type: 'transit' });
  await node.data('POST', 'sys/policies/acl/signer', { policy: 'path "signing/sign/a" { capabilities = ["update"] }' });
  await logOut(page);
  await logIn(
    page,
    await node.client.write<string>('auth/token/create', { policies: ['signer'] }, 'auth.client_token'),
  );
  expect(await listOperations('Wrapping token')).toEqual(['Look up', 'Unwrap']);
  await open(page, '#/tools/transit');
  expect(await listOperations('Key')).toEqual(['Sign']);
});

browserTest('offers to change a password only if the auth method is userpass', async ({ page }) => {
  await page.getByRole('link', { name: 'Change password' }).click();
  await page.getByLabel('Current password').waitFor();
  const data = { auth: { 'userpass/': { type: 'corp' } }, secret: {} };
  await page.route('**/v1/sys/internal/ui/mounts', (route) => route.fulfill({ json: { data } }));
  await page.reload();
  await page.getByText('Log in with a userpass user name').waitFor();
  expect(await page.getByRole('link', { name: 'Change password' }).count()).toBe(0);
});

browserTest('names the mount in each question about a secret', async ({ page, node }) => {
  for (const A of ['1', '2']) await node.data('POST', 'kv2/data/shop/asked', { data: { A } });
  await open(page, '#/secrets/kv2/shop/asked');
  const questions = {
    'Delete permanently': 'Permanently delete kv2/shop/asked?',
    'Delete latest version': 'Delete version 2 of kv2/shop/asked?',
    'Delete version 1': 'Delete version 1 of kv2/shop/asked?',
    'Roll back to version 1': 'Roll kv2/shop/asked back to version 1?',
  };
  for (const [label, question] of Object.entries(questions)) {
    await findButton(page, label).click();
    expect(await page.getByRole('dialog').getByRole('heading').first().innerText()).toBe(question);
    await findButton(page, 'Cancel').click();
  }
});

browserTest('asks before a logout discards the input of this tab, or of another', async ({ page, node }) => {
  const other = await page.context().newPage();
  await other.goto(`${node.http}/ui/#/tools/wrap`);
  const input = other.getByLabel('Secret', { exact: true });
  await input.fill('unsaved');
  for (const tab of [other, page]) {
    await findButton(tab, 'Log out').click();
    await tab.getByRole('dialog', { name: 'Log out and discard your unsaved input?' }).waitFor({ timeout: 10_000 });
    await findButton(tab, 'Cancel').click();
  }
  expect(await input.inputValue()).toBe('unsaved');
  await input.fill('');
  await findButton(page, 'Log out').click();
  await findButton(page.getByRole('dialog', { name: 'Log out?' }), 'Log out').click();
  await page.getByRole('heading', { name: /^Log in to/ }).waitFor();
});
