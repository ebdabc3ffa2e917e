// Tests that an administrator can finish her jobs in the browser, and that their pages name the people involved.
import { expect } from 'vitest';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { getAt } from '../support/get-at.ts';
import { closeOnlyCopy, logInWithPassword, logOut } from './browser.ts';
import { findButton, logInAs, open, setUpTwoUsers } from './two-users.ts';

const password = 'made-up';
const appRules = `path "kv2/*" { capabilities = ["list"] }
path "kv2/data/team/*" { capabilities = ["read"] }`;

const signerMount = { type: 'pki', config: { max_lease_ttl: '87600h' } };
const signerRoot = { common_name: 'Signer', key_type: 'ec', ttl: '87600h' };

const browserTest = setUpTwoUsers(async (node) => {
  await node.data('POST', 'sys/auth/userpass', { type: 'userpass' });
  await node.data('POST', 'sys/policies/acl/app', { policy: appRules });
  for (const name of ['carol', 'dan', 'erin'])
    await node.data('POST', `auth/userpass/users/${name}`, { password, token_policies: ['app'] });
  await node.data('POST', 'sys/mounts/transit', { type: 'transit' });
  await node.data('POST', 'transit/keys/app', {});
});

browserTest('names and unlocks the locked user that the home page reports', async ({ page, node }) => {
  const logIn = async (password: string): Promise<number> =>
    (await node.call('POST', 'auth/userpass/login/carol', { body: { password } })).status;
  for (let count = 0; count < 5; count++) await logIn('wrong');
  expect(await logIn(password)).not.toBe(200);
  await page.reload();
  await page.getByRole('link', { name: 'Locked users' }).click();
  await findButton(page, 'Unlock carol').click();
  await findButton(page.getByRole('dialog', { name: /^Unlock carol at .*userpass/ }), 'Unlock').click();
  await page.getByText('No user is locked out.').waitFor();
  expect(await logIn(password)).toBe(200);
});

browserTest('offboards a user who has never logged in', async ({ page, node }) => {
  await open(page, '#/access/method/userpass/users/dan');
  await page.getByRole('link', { name: 'Access report' }).click();
  await page.getByRole('link', { name: 'Contain or offboard' }).click();
  await page.getByLabel('Situation').selectOption('offboard');
  await findButton(page, 'Dry run').click();
  await findButton(page, 'Offboard').click();
  await findButton(page.getByRole('dialog'), 'Offboard').click();
  expect(await page.getByText(/^Contained .* by /).innerText()).toContain('ada');
  expect((await node.call('POST', 'auth/userpass/login/dan', { body: { password } })).status).not.toBe(200);
  expect(await findButton(page, 'Return to unfinished input').count()).toBe(0);
});

browserTest('spares no more than the dry run did, however long it was shown', async ({ page, node }) => {
  await node.data('POST', 'auth/userpass/users/gil', { password });
  await node.call('POST', 'auth/userpass/login/gil', { body: { password } });
  await open(page, '#/access/contain/gil');
  await page.getByLabel('Situation').selectOption('since');
  await page.getByLabel('Time since the compromise').fill('1h');
  await findButton(page, 'Dry run').click();
  await findButton(page, 'Contain').click();
  await page.clock.setFixedTime(Date.now() + 3_600_000);
  await findButton(page.getByRole('dialog'), 'Contain').click();
  await page.getByText(/^Contained .* by /).waitFor();
  const readTime = async (field: string): Promise<number> =>
    Date.parse(await node.client.write('sys/containment/status', { principal: 'gil' }, `data.containment.${field}`));
  expect((await readTime('contained_time')) - (await readTime('spared_until'))).toBeGreaterThanOrEqual(7_200_000);
});

browserTest('names a contained person instead of her generated entity', async ({ page, node }) => {
  await node.call('POST', 'auth/userpass/login/erin', { body: { password } });
  await node.data('POST', 'sys/containment/contain', { principal: 'erin' });
  await open(page, '#/access/containments');
  await page.getByRole('link', { name: 'erin' }).click();
  await page.getByRole('heading', { name: 'erin', level: 1 }).waitFor();
  expect(await page.locator('main .notes').first().innerText()).not.toMatch(/entity_|[0-9a-f]{8}/);
});

browserTest('checks the capabilities on a KV path as the CLI spells it', async ({ page, node }) => {
  const { accessor } = await createAppToken(node);
  await open(page, '#/access');
  await page.getByLabel('Accessor of another token').fill(accessor);
  for (const [path, answer] of [
    [' /kv2/team/app ', 'kv2/data/team/app This token can read.'],
    ['kv2/data/team/app', 'kv2/data/team/app This token can read.'],
    ['kv2/team/', 'kv2/metadata/team/ This token can list.'],
    ['sys/mounts', 'sys/mounts This token has no access.'],
  ] as const) {
    await page.getByLabel('Path', { exact: true }).fill(path);
    await findButton(page, 'Check').click();
    expect((await page.locator('.verdict').textContent())?.trim()).toBe(answer);
  }
});

browserTest('says which matching rule decided a denial', async ({ page, node }) => {
  const { token } = await createAppToken(node);
  const denied = await node.call('DELETE', 'kv2/data/team/app', { token });
  await open(page, `#/access/why?id=${/policy explain ([^\s"\\]+)/.exec(denied.text)?.[1]}`);
  await findButton(page, 'Explain').click();
  expect(await page.getByRole('row', { name: 'kv2/data/team/*' }).innerText()).toMatch(/app[^]*read\s+Decides/);
  expect(await page.getByRole('row', { name: 'kv2/*' }).innerText()).toContain('a more specific rule decides');
});

browserTest('explains that a denied request needs sudo in addition', async ({ page, node }) => {
  const { token } = await createAppToken(node);
  const denied = await node.call('GET', 'sys/audit', { token });
  await open(page, `#/access/why?id=${/policy explain ([^\s"\\]+)/.exec(denied.text)?.[1]}`);
  await findButton(page, 'Explain').click();
  expect(await page.locator('dl.settings').innerText()).toContain('read and sudo');
});

browserTest('explains a denial in a child namespace, and says that its token has ended', async ({ page, node }) => {
  await node.data('POST', 'sys/namespaces/denying', {});
  await node.data('POST', 'denying/sys/policies/acl/app', { policy: '# None' });
  const { body } = await node.call('POST', 'denying/auth/token/create', { body: { policies: ['app'] } });
  const token = String(getAt(body, 'auth.client_token'));
  const denied = await node.call('GET', 'denying/sys/mounts', { token });
  await open(page, `#/access/why?id=${/policy explain ([^\s"\\]+)/.exec(denied.text)?.[1]}`);
  await findButton(page, 'Explain').click();
  const link = page.locator('dl.settings').getByRole('link', { name: 'app' });
  expect(await link.getAttribute('href')).toContain('namespace=denying');
  await page.getByText('denying, with a token of denying').waitFor();
  await page.getByText('Add it to a policy in the namespace denying.').waitFor();

  await node.data('POST', 'denying/sys/policies/acl/app', { policy: 'path "sys/mounts" { capabilities = ["read"] }' });
  await node.data('POST', 'denying/auth/token/revoke', { token });
  await findButton(page, 'Explain').click();
  await page.getByText('The token has expired or was revoked.').waitFor();
  expect(await page.locator('.verdict').innerText()).toContain("The token's policies would allow it now.");
});

browserTest('names the holders of a policy before its deletion, although they never used it', async ({ page }) => {
  await open(page, '#/access/policy/app');
  await findButton(page, 'Delete').click();
  expect(await page.getByText('It is held by').innerText()).toContain('userpass user carol');
});

browserTest('finishes the CA guide only with a role that can issue', async ({ page, node }) => {
  await open(page, '#/setup/ca');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Common name').fill('Root');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Allowed domains', { exact: true }).waitFor();
  await findButton(page, 'Continue').click();
  await page.getByRole('alert').getByText('Enter an allowed domain').waitFor();
  expect((await node.call('GET', 'pki/roles/web')).status).toBe(404);
  await page.getByLabel('Allowed domains', { exact: true }).fill('example.com');
  await findButton(page, 'Continue').click();
  await page.getByText('The CA is ready').waitFor();
  expect(await node.data('POST', 'pki/issue/web', { common_name: 'a.example.com' })).toHaveProperty('certificate');
});

browserTest('asks before the Back button closes an unwrapped secret', async ({ page }) => {
  await open(page, '#/tools/wrap');
  await page.getByLabel('Secret', { exact: true }).fill('made-up');
  await findButton(page, 'Wrap').click();
  await findButton(page, 'Show token').click();
  const token = await page.locator('.fields .value').first().innerText();
  await closeOnlyCopy(page);
  await open(page, '#/tools/unwrap');
  await page.getByLabel('Wrapping token').fill(token);
  await page.getByLabel('Operation').selectOption('unwrap');
  await findButton(page, 'Unwrap').click();
  await findButton(page, 'Show value').click();
  await page.evaluate('history.back()');
  await page.getByText('This is the only copy').waitFor();
  expect(await page.getByRole('dialog').innerText()).toContain('made-up');
  expect(page.url()).toContain('#/tools/unwrap');
  await closeOnlyCopy(page);
  await page.evaluate('history.back()');
  await findButton(page, 'Wrap').waitFor();
});

browserTest('keeps the input of a tool with its choices until it is sent', async ({ page }) => {
  await open(page, '#/tools/transit');
  await page.getByLabel('Operation').selectOption('hmac');
  await page.getByLabel('Input', { exact: true }).fill('YQ==');
  await page.getByLabel('Already encoded').check();
  await open(page, '#/access');
  await findButton(page, 'Return to unfinished input').click();
  expect(await page.getByLabel('Input', { exact: true }).inputValue()).toBe('YQ==');
  expect(await page.getByLabel('Already encoded').isChecked()).toBe(true);
  await findButton(page, 'Compute an HMAC').click();
  await page.getByText('vault:v1:').waitFor();
  await open(page, '#/access');
  await page.getByText('Token capabilities').waitFor();
  expect(await findButton(page, 'Return to unfinished input').count()).toBe(0);
});

browserTest('opens a request for access again with its input, unless it was cancelled', async ({ page }) => {
  const groups = [{ name: 'oncall', max_ttl: 7_200, can_request: true }];
  await page.route('**/v1/sys/access-requests?*', (route) =>
    route.fulfill({ json: { data: { groups, requests: [], total: 0 } } }),
  );
  await open(page, '#/requests');
  await findButton(page, 'Request access').click();
  await page.getByLabel('Reason').fill('incident 7');
  await open(page, '#/access');
  await findButton(page, 'Return to unfinished input').click();
  expect(await page.getByLabel('Reason').inputValue()).toBe('incident 7');
  await findButton(page, 'Cancel').click();
  await findButton(page, 'Request access').click();
  expect(await page.getByLabel('Reason').inputValue()).toBe('');
});

browserTest("shows the warning of a login, and not at the next user's login", async ({ page }) => {
  await logOut(page);
  await page.route('**/v1/auth/userpass/login/carol', async (route) => {
    const response = await route.fetch({ headers: { 'X-Vault-Request': 'true' } });
    await route.fulfill({ json: { ...(await response.json()), warnings: ['made-up warning'] } });
  });
  await logInWithPassword(page, 'carol', password);
  expect(await page.getByRole('region', { name: 'Warnings' }).innerText()).toContain('made-up warning');
  await logOut(page);
  await logInAs(page, 'bob');
  expect(await page.getByText('made-up warning').count()).toBe(0);
});

browserTest('does not say that a mount is missing if the user only lacks access to it', async ({ page }) => {
  await logOut(page);
  await logInWithPassword(page, 'carol', password);
  await page.getByRole('navigation', { name: 'Sections' }).waitFor();
  await open(page, '#/engines');
  await page.getByText('Only the secrets engines that you have access to').waitFor();
  await open(page, '#/engines/transit');
  expect(await page.getByRole('alert').innerText()).toContain('no accessible mount');
});

browserTest('asks before a key becomes exportable, and does not pretend to undo it', async ({ page, node }) => {
  await node.data('POST', 'transit/keys/once', {});
  await open(page, '#/engines/transit/keys/once');
  await page.getByLabel('Exportable').check();
  await findButton(page, 'Save').click();
  const dialog = page.getByRole('dialog', { name: 'Save once?' });
  expect(await dialog.innerText()).toContain('Exportable cannot be turned off again for transit/keys/once');
  await findButton(dialog, 'Cancel').click();
  await page.getByText('The changes are not saved.').waitFor();
  expect(await node.data('GET', 'transit/keys/once')).toMatchObject({ exportable: false });
  await findButton(page, 'Save').click();
  await findButton(dialog, 'Save').click();
  await page.getByRole('link', { name: 'once' }).click();
  await page.getByLabel('Exportable').uncheck();
  await findButton(page, 'Save').click();
  await page.getByRole('alert').getByText('Not saved: Exportable cannot be turned off').waitFor();
  expect(await node.data('GET', 'transit/keys/once')).toMatchObject({ exportable: true });
});

browserTest("keeps the signer with the rest of the CA guide's input", async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/signer', signerMount);
  await node.data('POST', 'signer/root/generate/internal', signerRoot);
  await open(page, '#/setup/ca?mount=signed');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Signed by').selectOption('signer');
  await page.getByLabel('Common name').fill('Signed');
  await open(page, '#/access');
  await page.getByText('Token capabilities').waitFor();
  await findButton(page, 'Return to unfinished input').click();
  expect(await page.getByLabel('Signed by').inputValue()).toBe('signer');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Allowed domains', { exact: true }).waitFor();
  expect((await node.data('GET', 'signed/issuer/default'))['ca_chain']).toHaveLength(2);
});

browserTest("checks an intermediate's name first, and shows a failure after its import", async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/upper', signerMount);
  await node.data('POST', 'upper/root/generate/internal', signerRoot);
  await open(page, '#/setup/ca?mount=named');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Signed by').selectOption('upper');
  await page.getByLabel('Common name').fill('Named');
  await page.getByText(/^More settings/).click();
  await page.getByLabel('Issuer name').fill('Acme Issuing CA');
  await findButton(page, 'Continue').click();
  await page.getByRole('alert').getByText('Issuer name must be').waitFor();
  expect((await node.call('GET', 'named/keys?list=true')).status).toBe(404);

  await page.route('**/v1/named/issuer/*', (route) => route.fulfill({ status: 400, json: { errors: ['broken'] } }));
  await page.getByLabel('Issuer name').fill('acme-issuing');
  await findButton(page, 'Continue').click();
  await page.getByText('This mount already has a CA.').waitFor();
  expect(await page.getByRole('alert').innerText()).toMatch(/The CA was imported, but .* failed: broken/);
});

browserTest("continues the CA guide with another person's new CA", async ({ page, node }) => {
  await open(page, '#/setup/ca?mount=shared');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Common name').fill('Mine');
  await node.data('POST', 'shared/root/generate/internal', { common_name: 'Theirs', key_type: 'ec' });
  await findButton(page, 'Continue').click();
  await page.getByRole('alert').getByText('Your CA was not generated, because another one').waitFor();
  await page.getByText('This mount already has a CA.').waitFor();
  await findButton(page, 'Continue').click();
  await page.getByLabel('Allowed domains', { exact: true }).waitFor();
  expect((await node.data('GET', 'shared/issuers?list=true'))['keys']).toHaveLength(1);
  expect(await findButton(page, 'Return to unfinished input').count()).toBe(0);
});

browserTest("shows an OIDC client's ID, and its secret on request", async ({ page, node }) => {
  await node.data('POST', 'identity/oidc/client/wiki', {});
  const { client_id: id, client_secret: secret } = await node.data('GET', 'identity/oidc/client/wiki');
  await open(page, '#/identity/oidc%2Fclient/wiki');
  await page.getByText(String(id)).waitFor();
  expect(await page.content()).not.toContain(secret);
  await findButton(page, 'Show client_secret').click();
  await page.getByText(String(secret)).waitFor();
});

browserTest('names the mount of what it deletes or rotates', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/ssh', { type: 'ssh' });
  await node.data('POST', 'ssh/config/ca', { key_type: 'ed25519' });
  for (const [hash, button, text] of [
    ['#/engines/ssh/config%2Fca', 'Delete', 'ssh/config/ca, and cannot be undone. Effect: Delete all issuers'],
    ['#/engines/transit/keys/app', 'Rotate the key', 'transit/keys/app, and cannot be undone'],
  ] as const) {
    await open(page, hash);
    await findButton(page, button).click();
    expect(await page.getByRole('dialog').innerText()).toContain(text);
    await findButton(page.getByRole('dialog'), 'Cancel').click();
  }
});

browserTest("does not show an earlier change's warning in a question about another object", async ({ page }) => {
  await open(page, '#/identity/oidc%2Fclient/');
  await page.getByLabel('Name', { exact: true }).fill('unassigned');
  await findButton(page, 'Create').click();
  await page.getByText('The client has no assignments').waitFor();
  await open(page, '#/engines/transit/keys/app');
  await findButton(page, 'Delete').click();
  expect(await page.getByRole('dialog').innerText()).not.toContain('The client has no assignments');
});

browserTest('does not offer to delete a policy that does not exist', async ({ page }) => {
  await open(page, '#/access/policy/missing');
  await page.getByText('Could not find this policy').waitFor();
  expect(await findButton(page, 'Delete').count()).toBe(0);
});

browserTest('offers only signers that have a CA, and leaves no key after a failed signing', async ({ page, node }) => {
  for (const path of ['empty', 'parent']) await node.data('POST', `sys/mounts/${path}`, signerMount);
  const createRoot = (): Promise<unknown> => node.data('POST', 'parent/root/generate/internal', signerRoot);
  await createRoot();
  await open(page, '#/setup/ca?mount=child');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Signed by').selectOption('parent');
  expect(await page.getByLabel('Signed by').innerText()).not.toContain('empty/');
  await page.getByLabel('Common name').fill('Child');
  await node.call('DELETE', 'parent/root');
  await findButton(page, 'Continue').click();
  await page.getByRole('alert').waitFor();
  expect((await node.call('GET', 'child/keys?list=true')).status).toBe(404);
  await createRoot();
  await findButton(page, 'Continue').click();
  await page.getByLabel('Allowed domains', { exact: true }).waitFor();
  expect((await node.data('GET', 'child/keys?list=true'))['keys']).toHaveLength(1);
  expect((await node.data('GET', 'child/issuer/default'))['ca_chain']).toHaveLength(2);
});

browserTest('offers only existing mounts in a guide if the user may not enable one', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/own', { type: 'pki' });
  await node.data('POST', 'sys/policies/acl/own', { policy: 'path "own/*" { capabilities = ["read", "update"] }' });
  await node.data('POST', 'auth/userpass/users/fay', { password, token_policies: ['own'] });
  await logOut(page);
  await logInWithPassword(page, 'fay', password);
  await page.getByRole('navigation', { name: 'Sections' }).waitFor();
  await open(page, '#/setup/database');
  await page.getByText('do not allow enabling a mount, and you have access to no database mount').waitFor();
  expect(await findButton(page, 'Continue').count()).toBe(0);
  await open(page, '#/setup/ca');
  expect(await page.getByLabel('Mount path').inputValue()).toBe('own');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Common name').waitFor();
});

browserTest('says that a new name must have no slash, unless its collection allows one', async ({ page, node }) => {
  await open(page, '#/access/method/userpass/users/');
  await page.getByLabel('Password', { exact: true }).fill('another');
  for (const name of ['ada/password', 'team/ada']) {
    await page.getByLabel('Name', { exact: true }).fill(name);
    await findButton(page, 'Create').click();
    await page.getByText(`The name ${name} is not allowed for this user. Enter a name without a slash.`).waitFor();
  }
  await node.data('POST', 'sys/auth/ldap', { type: 'ldap' });
  await open(page, '#/access/method/ldap/groups/');
  await page.getByRole('heading', { name: 'New group' }).waitFor();
  await page.getByLabel('Name', { exact: true }).fill('sales/north');
  await findButton(page, 'Create').click();
  await page.getByRole('heading', { name: 'Groups' }).waitFor();
  expect((await node.call('GET', 'auth/ldap/groups/sales/north')).status).toBe(200);
});

browserTest('treats a secret ID as the only copy, but not a role ID', async ({ page, node }) => {
  await node.data('POST', 'sys/auth/approle', { type: 'approle' });
  await node.data('POST', 'auth/approle/role/web', {});
  await open(page, '#/access/method/approle/role/web');
  await findButton(page, 'Show the role ID').click();
  await findButton(page.getByRole('dialog'), 'Show the role ID').click();
  await findButton(page, 'Show role_id').click();
  await findButton(page, 'Done').press('Enter');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await findButton(page, 'Generate a secret ID').click();
  await findButton(page.getByRole('dialog'), 'Generate a secret ID').click();
  await closeOnlyCopy(page);
});

browserTest('tells an effect that is not evaluated from a failed check', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/hosts', { type: 'ssh' });
  await node.data('POST', 'hosts/config/ca', { key_type: 'ed25519' });
  await open(page, '#/engines/hosts/config%2Fca');
  await findButton(page, 'Delete').click();
  expect(await page.getByRole('dialog').getByRole('alert').innerText()).toContain('The effect is not evaluated');
});

for (const leavesPage of [false, true])
  browserTest(`merges a first configuration with another person's (leaves page: ${leavesPage})`, async (users) => {
    const { page, node } = users;
    const mount = `workloads-${leavesPage}`;
    await node.data('POST', `sys/mounts/${mount}`, { type: 'spiffe' });
    await open(page, `#/engines/${mount}/config`);
    await page.getByLabel('Trust domain').fill('example.org');
    await page.getByLabel('Bundle refresh hint').fill('7m');
    const theirs = { trust_domain: 'example.org', key_lifetime: '48h', bundle_refresh_hint: '9m' };
    await node.data('POST', `${mount}/config`, theirs);
    if (leavesPage) {
      await open(page, '#/access');
      await page.getByText('Token capabilities').waitFor();
      await findButton(page, 'Return to unfinished input').click();
    } else {
      await findButton(page, 'Save').click();
      await page.getByRole('alert').getByText('Not saved: there is a newer change to').waitFor();
    }
    await page.getByRole('region', { name: 'Conflict' }).getByText('key_lifetime').waitFor();
    expect(await page.getByLabel('Key lifetime').inputValue()).toBe('48h');
    expect(await page.getByLabel('Bundle refresh hint').inputValue()).toBe('7m');
    await page.getByLabel('Replace the newer change').check();
    await findButton(page, 'Save').click();
    await page.getByRole('heading', { name: `${mount}/` }).waitFor();
    await open(page, `#/engines/${mount}/config`);
    expect(await page.getByLabel('Key lifetime').inputValue()).toBe('48h');
    expect(await page.getByLabel('Bundle refresh hint').inputValue()).toBe('7m');
    expect(await findButton(page, 'Return to unfinished input').count()).toBe(0);
  });

browserTest('sets up the CA of the mount whose issuers are shown', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/bare', { type: 'pki' });
  await page.reload();
  await open(page, '#/certificates/bare');
  await page.getByRole('link', { name: 'Issuers' }).click();
  await page.getByRole('link', { name: 'Set up a certificate authority' }).click();
  expect(await page.getByLabel('Mount path').inputValue()).toBe('bare');
});

browserTest("counts other people's key shares after the user's own", async ({ page }) => {
  await using cluster = await TestCluster.create({ isInProcess: true, change: (config) => ({ ...config, seals: [] }) });
  const node = cluster.first;
  await node.open();
  const { body } = await node.call('PUT', 'sys/init', { body: { secret_shares: 3, secret_threshold: 3 } });
  node.rootToken = String(body['root_token']);
  await node.call('PUT', 'sys/seal');
  await page.goto(`${node.http}/ui/`);
  await page.getByLabel('Key share', { exact: true }).fill(String(getAt(body, 'keys.0')));
  await findButton(page, 'Submit share').click();
  await page.getByText('1 of 3').waitFor();
  await node.call('PUT', 'sys/unseal', { body: { key: String(getAt(body, 'keys.1')) } });
  await page.getByText('2 of 3').waitFor();
});

async function createAppToken(node: TestNode): Promise<{ readonly token: string; readonly accessor: string }> {
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: ['app'] } });
  return { token: String(getAt(body, 'auth.client_token')), accessor: String(getAt(body, 'auth.accessor')) };
}
