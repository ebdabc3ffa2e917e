// Tests that a question names what its action does, and that a page reports what a save has not stored.
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { enablePublicCa, toZone } from '../integration/api/public-ca/public-ca.fixture.ts';
import type { TestClient } from '../support/test-client.ts';
import { createCa, findButton, open, setUpTwoUsers } from './two-users.ts';

const awsConfig = {
  access_key: 'AKIAMADEUP',
  secret_key: 'made-up',
  iam_endpoint: 'http://127.0.0.1:1',
  sts_endpoint: 'http://127.0.0.1:1',
};
const sessionRole = { credential_type: 'assumed_role', role_arns: 'arn:aws:iam::123456789012:role/app' };

const browserTest = setUpTwoUsers(async (node) => {
  await createCa(node);
  for (const type of ['aws', 'ssh']) await node.client.write(`sys/mounts/${type}`, { type });
  await node.client.write('aws/config/root', awsConfig);
  await node.client.write('sys/auth/approle', { type: 'approle' });
  await node.client.write('auth/approle/role/web', {});
});

const findDialog = (page: Page): Locator => page.getByRole('dialog');
const toggleMoreSettings = (page: Page): Promise<void> => page.getByText(/^More settings/).click();

browserTest('asks again, once, if a principal hands over credentials after the dry run', async ({ page, node }) => {
  const root = node.client;
  await root.write('sys/policies/acl/issuer', { policy: 'path "auth/*" { capabilities = ["update"] }' });
  await root.write('auth/approle/role/deployer', { token_policies: 'issuer' });
  const thief = await root.obtainToken('auth/approle/login', {
    role_id: await root.read<string>('auth/approle/role/deployer/role-id', 'data.role_id'),
    secret_id: await root.write<string>('auth/approle/role/deployer/secret-id', {}, 'data.secret_id'),
  });
  const principal = await thief.read<string>('auth/token/lookup-self', 'data.entity_id');
  await open(page, `#/access/contain/${principal}`);
  await findButton(page, 'Dry run').click();
  await findButton(page, 'Contain').click();
  await thief.write('auth/approle/role/web/secret-id', {});
  await findButton(findDialog(page), 'Contain').click();
  await findDialog(page).getByText('1 credential that others may be using').waitFor();
  expect(await root.status('POST', 'sys/containment/status', { body: { principal } })).toBe(404);

  await thief.write('auth/approle/role/web/secret-id', {});
  await page.getByLabel('Type revoke all to confirm').fill('revoke all');
  await findButton(findDialog(page), 'Contain').click();
  await page.getByText(/^Contained .* by/).waitFor();
});

browserTest('generates no credentials from a role that has changed', async ({ page, node: { client: root } }) => {
  await root.write('aws/roles/changed', sessionRole);
  await open(page, '#/engines/aws/roles/changed');
  await findButton(page, 'Generate credentials').click();
  await root.write('aws/roles/changed', { credential_type: 'iam_user', role_arns: [] });
  await findButton(findDialog(page), 'Generate credentials').click();
  await findDialog(page).getByText('Nothing was done').waitFor();
});

browserTest('asks before a new AWS static role deletes a key', async ({ page }) => {
  await open(page, '#/engines/aws/static-roles/');
  await page.getByLabel('Name', { exact: true }).fill('ledger');
  await page.getByLabel('Username').fill('ledger-user');
  await page.getByLabel('Rotation period').fill('24h');
  await findButton(page, 'Create').click();
  expect(await findDialog(page).innerText()).toMatch(/IAM user ledger-user\..* deletes the older one/);
});

browserTest('says that an AWS session outlives its lease', async ({ page, node: { client: root } }) => {
  const credentials =
    '<AccessKeyId>ASIAMADEUP</AccessKeyId><SecretAccessKey>a</SecretAccessKey><SessionToken>b</SessionToken>';
  const result = `<AssumeRoleResult><Credentials>${credentials}</Credentials></AssumeRoleResult>`;
  const sts = createServer((_request, response) => response.end(`<AssumeRoleResponse>${result}</AssumeRoleResponse>`));
  await once(sts.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void sts.close());
  await root.write('aws/config/root', {
    ...awsConfig,
    sts_endpoint: `http://127.0.0.1:${(sts.address() as AddressInfo).port}`,
  });
  await root.write('aws/roles/session', sessionRole);
  await open(page, '#/engines/aws/roles/session');
  await findButton(page, 'Generate credentials').click();
  await findButton(findDialog(page), 'Generate credentials').click();
  await findButton(page, 'Done').click();
  await findButton(page, 'Close for good').click();
  await open(page, '#/credentials');
  await findButton(page, /^Revoke aws/).click();
  expect(await findDialog(page).innerText()).toContain('it works until it expires');
});

browserTest("names the effects of a public certificate's buttons", async ({ page, node: { client: root } }) => {
  await enablePublicCa(root, { directory_url: 'https://127.0.0.1:1/directory' }, toZone({ server: '127.0.0.1:1' }));
  await root.write('public/certificates/shop/web', { names: 'shop.example.com' });
  await open(page, '#/engines/public/certificates/shop%2Fweb');
  await findButton(page, 'Renew now').click();
  await findButton(findDialog(page), 'Renew now').click();
  await findDialog(page).getByText('The renewal is requested').waitFor();
  await findButton(page, 'Done').click();
  await findButton(page, 'Replace and revoke the key').click();
  expect(await findDialog(page).innerText()).toContain('revokes the earlier ones');
  await findButton(findDialog(page), 'Cancel').click();
  await findButton(page, 'Delete').click();
  expect(await findDialog(page).innerText()).toContain('stays valid until it expires');
});

browserTest('resets a cleared number to its default', async ({ page, node }) => {
  await node.client.write('pki/config/crl', { max_crl_entries: 5000 });
  await open(page, '#/engines/pki/config%2Fcrl');
  await findButton(page, 'Save').waitFor();
  if (!(await page.getByLabel('Max CRL entries').isVisible())) await toggleMoreSettings(page);
  await page.getByLabel('Max CRL entries').fill('');
  await findButton(page, 'Save').click();
  await expect.poll(() => node.client.read('pki/config/crl')).toMatchObject({ max_crl_entries: 1_000_000 });
});

browserTest("offers only the fields of an SSH role's type", async ({ page }) => {
  await open(page, '#/engines/ssh/roles/');
  await toggleMoreSettings(page);
  await page.getByLabel('Key type').fill('ca');
  await page.getByLabel('Port', { exact: true }).waitFor({ state: 'detached' });
  await page.getByLabel('Key type').fill('otp');
  await page.getByLabel('Port', { exact: true }).waitFor();
  expect(await page.getByLabel('Allow user certificates').count()).toBe(0);
});

browserTest('keeps the text of a picker that is hidden or left', async ({ page, node }) => {
  await node.client.write('identity/group/name/staff', {});
  await open(page, '#/identity/group%2Fname/staff');
  const picker = page.getByLabel('Add to Member group IDs');
  await toggleMoreSettings(page);
  await picker.fill('unfinished');
  await toggleMoreSettings(page);
  await picker.waitFor({ state: 'detached' });
  await findButton(page, 'Save').click();
  await page.getByText('add the text that you typed in Member group IDs').waitFor();
  await open(page, '#/tools');
  await findButton(page, 'Return to unfinished input').click();
  await toggleMoreSettings(page);
  expect(await picker.inputValue()).toBe('unfinished');
});

browserTest('reports an intermediate CA that its parent has revoked', async ({ page, node: { client: root } }) => {
  await root.write('sys/mounts/child', { type: 'pki' });
  const subject = { common_name: 'Child', key_type: 'ec' };
  const csr = await root.write<string>('child/intermediate/generate/internal', subject, 'data.csr');
  const signed = await root.write<{ certificate: string; serial_number: string }>('pki/root/sign-intermediate', {
    csr,
    common_name: 'Child',
    ttl: '8760h',
  });
  await root.write('child/intermediate/set-signed', { certificate: signed.certificate });
  await root.write('pki/revoke', { serial_number: signed.serial_number });
  await page.reload();
  await page.getByText('the CA of child/ is revoked').waitFor();
  await open(page, '#/certificates/child/issuers');
  await page.getByText('revoked, and still the default').first().waitFor();
});

async function openCaGuide(page: Page, mount: string): Promise<void> {
  await open(page, `#/setup/ca?mount=${mount}`);
  await findButton(page, 'Continue').click();
  await page.getByLabel('Common name').fill(mount);
  await page.getByLabel('Key type').selectOption('ec');
}

/** Submits the CA guide's form, and returns the expiry of the new CA. */
async function generateCa(page: Page, root: TestClient, mount: string): Promise<Date> {
  await findButton(page, 'Continue').click();
  await page.getByLabel('Allowed domains', { exact: true }).waitFor();
  return new X509Certificate(await root.read<string>(`${mount}/cert/ca`, 'data.certificate')).validToDate;
}

const countDaysUntil = (time: Date): number => Math.round((time.getTime() - Date.now()) / 86_400_000);

browserTest('generates no root with a shorter lifetime than the CA guide states', async ({ page, node }) => {
  const root = node.client;
  await root.write('sys/mounts/plain', { type: 'pki' });
  await openCaGuide(page, 'plain');
  await findButton(page, 'Continue').click();
  await page.getByRole('alert').getByText('plain/ allows a TTL of at most 768h, not 87600h').waitFor();
  expect(await page.getByLabel('Signed by').innerText()).toContain('a root CA, for at most 768h');
  expect(await root.status('GET', 'plain/issuers?list=true')).toBe(404);
  await root.write('sys/mounts/plain/tune', { max_lease_ttl: '87600h' });
  expect(countDaysUntil(await generateCa(page, root, 'plain'))).toBe(3_650);
});

browserTest('generates no intermediate with a shorter lifetime than the CA guide states', async ({ page, node }) => {
  const root = node.client;
  await root.write('sys/mounts/brief', { type: 'pki' });
  await root.write('brief/root/generate/internal', { common_name: 'Brief', key_type: 'ec' });
  await openCaGuide(page, 'below');
  await page.getByLabel('Signed by').selectOption('brief');
  await findButton(page, 'Continue').click();
  await page.getByRole('alert').getByText('brief/ allows a TTL of at most 768h, not 43800h').waitFor();
  await root.write('sys/mounts/brief/tune', { max_lease_ttl: '87600h' });
  const refreshed = page.waitForResponse('**/v1/sys/internal/help/below/**');
  await findButton(page, 'Continue').click();
  await page.getByRole('alert').getByText('beyond the expiration of the CA certificate').waitFor();
  await refreshed;
  await page.getByLabel('TTL', { exact: true }).fill('30d');
  expect(countDaysUntil(await generateCa(page, root, 'below'))).toBe(30);
});

browserTest('generates a CA that expires at "Not after" in the CA guide', async ({ page, node }) => {
  await openCaGuide(page, 'dated');
  await toggleMoreSettings(page);
  await page.getByLabel('Not after', { exact: true }).waitFor();
  // The guide always generates an internal key.
  expect(await page.getByLabel('External key ref').count()).toBe(0);
  await page.getByLabel('Not after', { exact: true }).fill('2099-01-01T00:00:00Z');
  expect(await generateCa(page, node.client, 'dated')).toEqual(new Date('2099-01-01T00:00:00Z'));
});

for (const status of [{ stage: 'disabled' }, { stage: 'active', problem: 'the parent is sealed' }])
  browserTest(`reports a failing external key of a CA whose rotation is ${status.stage}`, async ({ page }) => {
    const data = { ...status, external_key_problem: 'issuer 1 cannot sign its CRL' };
    await page.route('**/v1/pki/rotation', (route) => route.fulfill({ json: { data } }));
    await open(page, '#/certificates/pki/issuers');
    await page.getByRole('columnheader', { name: 'Issuer' }).waitFor();
    const alerts = (await page.getByRole('alert').allInnerTexts()).map((text) => text.trim());
    expect(alerts).toEqual([data.external_key_problem, status.problem ?? []].flat());
  });

browserTest('names both accounts of a static role before it rotates one', async ({ page, node }) => {
  await node.client.write('sys/mounts/alternating', { type: 'database' });
  const data = { db_name: 'shop', username: 'billing_a', second_username: 'billing_b', rotation_period: 86_400 };
  await page.route('**/v1/alternating/static-roles/billing', (route) => route.fulfill({ json: { data } }));
  await open(page, '#/engines/alternating/static-roles/billing');
  await findButton(page, 'Rotate the password').click();
  expect(await page.getByRole('dialog').innerText()).toContain('billing_a and billing_b alternate');
});

browserTest('does not issue from another role after the chosen one was deleted', async ({ page, node }) => {
  await node.client.write('pki/roles/worker', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  await open(page, '#/certificates/pki');
  await findButton(page, 'Issue').click();
  await page.getByRole('combobox', { name: 'Role' }).selectOption('worker');
  await page.locator('[name=common_name]').fill('job.test');
  await open(page, '#/tools');
  await node.data('DELETE', 'pki/roles/worker');
  await findButton(page, 'Return to unfinished input').click();
  expect(await page.getByRole('combobox', { name: 'Role' }).inputValue()).toBe('worker');
});

browserTest("asks before a user's new password ends her logins", async ({ page, node: { client: root } }) => {
  await root.write('auth/userpass/users/tom', { password: 'made-up-first', token_policies: 'administrator' });
  const tom = await root.obtainToken('auth/userpass/login/tom', { password: 'made-up-first' });
  await open(page, '#/access/method/userpass/users/tom');
  await page.getByLabel('Password', { exact: true }).fill('made-up-second');
  await findButton(page, 'Save').click();
  await findDialog(page).getByText('tokens and leases').waitFor();
  await findButton(findDialog(page), 'Cancel').click();
  expect(await tom.status('GET', 'auth/token/lookup-self')).toBe(200);
});

browserTest("asks before a role's new binding ends its logins", async ({ page, node: { client: root } }) => {
  await root.write('auth/approle/role/bound', { token_policies: 'administrator' });
  const machine = await root.obtainToken('auth/approle/login', {
    role_id: await root.read<string>('auth/approle/role/bound/role-id', 'data.role_id'),
    secret_id: await root.write<string>('auth/approle/role/bound/secret-id', {}, 'data.secret_id'),
  });
  await machine.read('sys/mounts');
  await open(page, '#/access/method/approle/role/bound');
  await toggleMoreSettings(page);
  await page.getByLabel('Role ID', { exact: true }).fill('made-up-role-id');
  await findButton(page, 'Save').click();
  await findDialog(page).getByText('tokens and leases').waitFor();
  expect(await machine.status('GET', 'sys/mounts')).toBe(200);
});

browserTest("says why the session has ended after the user's own new password", async ({ page, node }) => {
  onTestFinished(async () => {
    await node.client.write('auth/userpass/users/ada', { password: 'made-up-password' });
  });
  await open(page, '#/access/method/userpass/users/ada');
  await page.getByLabel('Password', { exact: true }).fill('made-up-other');
  await findButton(page, 'Save').click();
  await findButton(findDialog(page), 'Save').click();
  await page.getByText('because you changed auth/userpass/users/ada').waitFor();
});

browserTest("names an entity's logins before its deletion", async ({ page, node: { client: root } }) => {
  const accessor = await root.read<string>('sys/auth/userpass', 'data.accessor');
  const alias = { name: 'yara', mount_accessor: accessor };
  const id = await root.write<string>('identity/entity-alias', alias, 'data.canonical_id');
  await open(page, `#/identity/entity%2Fname/${await root.read<string>(`identity/entity/id/${id}`, 'data.name')}`);
  await findButton(page, 'Delete').click();
  await findDialog(page).getByText('yara at userpass/').waitFor();
});

browserTest('names who has enrolled in an MFA method before its deletion', async ({ page, node: { client: root } }) => {
  const method = await root.write<string>('identity/mfa/method/totp', { issuer: 'Shop' }, 'data.method_id');
  const entity = await root.write<string>('identity/entity', { name: 'enrolled-zoe' }, 'data.id');
  await root.write('identity/mfa/method/totp/admin-generate', { method_id: method, entity_id: entity });
  await open(page, `#/identity/mfa%2Fmethod%2Ftotp/${method}`);
  await findButton(page, 'Delete').click();
  await findDialog(page).getByText('enrolled-zoe').waitFor();
  await findDialog(page).getByLabel(/^Type/).fill(method);
  await findButton(findDialog(page), 'Delete').click();
  await expect.poll(() => root.status('GET', `identity/mfa/method/totp/${method}`)).toBe(404);
});

for (const selection of ['chosen', 'default'])
  browserTest(`restores the ${selection} transit key although it is gone`, async ({ page, node: { client: root } }) => {
    await root.write(`sys/mounts/${selection}`, { type: 'transit' });
    onTestFinished(async () => {
      await root.status('DELETE', `sys/mounts/${selection}`);
    });
    for (const key of ['k1', 'k2']) await root.write(`${selection}/keys/${key}`, {});
    const key = selection === 'chosen' ? 'k2' : 'k1';
    await open(page, '#/tools/transit');
    if (selection === 'chosen') await page.getByLabel('Key', { exact: true }).selectOption('chosen/k2');
    await page.getByLabel('Plaintext').fill('text');
    await open(page, '#/hosts');
    await page.getByRole('heading', { level: 1, name: 'Hosts' }).waitFor();
    await root.write(`${selection}/keys/${key}/config`, { deletion_allowed: true });
    await root.status('DELETE', `${selection}/keys/${key}`);
    await open(page, '#/tools/transit');
    expect(await page.getByLabel('Key', { exact: true }).inputValue()).toBe(`${selection}/${key}`);
    expect(await page.getByRole('main').innerText()).toContain(`${selection}/${key} (no longer offered)`);
    await findButton(page, 'Encrypt').click();
    await page.getByRole('alert').waitFor();
    expect(await root.status('GET', `${selection}/keys/${key}`)).toBe(404);
  });

browserTest('keeps the error of a button that the refresh removes', async ({ page, node: { client: root } }) => {
  for (const value of ['one', 'two']) await root.write('kv2/data/destroyed', { data: { value } });
  await root.write('kv2/delete/destroyed', { versions: [1] });
  await open(page, '#/secrets/kv2/destroyed');
  await findButton(page, 'Undelete version 1').waitFor();
  await root.write('kv2/destroy/destroyed', { versions: [1] });
  await findButton(page, 'Undelete version 1').click();
  await findButton(page, 'Undelete version 1').waitFor({ state: 'detached' });
  await page.getByRole('alert').getByText('Nothing was done').waitFor();
  await open(page, '#/hosts');
  await page.getByText('Nothing was done').waitFor({ state: 'detached' });
});

browserTest(
  'names the changed fields of a refused deletion, but no value',
  async ({ page, node: { client: root } }) => {
    await root.write('sys/mounts/compared', { type: 'kv' });
    await root.write('compared/app', { same: 'a', keys: [{ name: 'made-up-first' }] });
    await open(page, '#/secrets/compared/app');
    await findButton(page, 'Delete permanently').click();
    await root.write('compared/app', { same: 'a', keys: [{ name: 'made-up-second' }] });
    await page.getByLabel('Type app to confirm').fill('app');
    await findButton(findDialog(page), 'Delete permanently').click();
    const text = await findDialog(page).getByRole('alert').getByText('Nothing was done').innerText();
    expect(text).toContain('Differences: keys (changed).');
    expect(text).not.toContain('made-up');
  },
);

browserTest('does not warn of a version limit that stays the same', async ({ page }) => {
  await open(page, '#/engines/kv2/config');
  await page.getByLabel('Max versions').fill('');
  const saved = page.waitForRequest((request) => request.method() === 'POST' && request.url().endsWith('/kv2/config'));
  await findButton(page, 'Save').click();
  await saved;
  expect(await findDialog(page).count()).toBe(0);
});

browserTest('keeps the name of a new secret, and a pasted file after Escape', async ({ page }) => {
  await open(page, '#/secrets/kv2/');
  await findButton(page, 'New secret').click();
  await page.getByLabel('Name in kv2/').fill('typed');
  await open(page, '#/hosts');
  await page.getByRole('heading', { level: 1, name: 'Hosts' }).waitFor();
  await page.goBack();
  expect(await page.getByLabel('Name in kv2/').inputValue()).toBe('typed');
  await findButton(page, 'Continue').click();
  await findButton(page, 'Paste .env').click();
  expect(await findButton(page, 'Return to unfinished input').count()).toBe(0);
  await page.getByLabel('Content').fill('A=1');
  for (let count = 0; count < 3; count++) await page.keyboard.press('Escape');
  await findDialog(page).getByText('To discard your input').waitFor();
  expect(await page.getByLabel('Content').inputValue()).toBe('A=1');
});

browserTest('deletes a policy whose newer rules a conflict has shown', async ({ page, node: { client: root } }) => {
  const write = (path: string): Promise<unknown> =>
    root.write('sys/policies/acl/contested', { policy: `path "${path}" { capabilities = ["read"] }` });
  await write('first');
  await open(page, '#/access/policy/contested');
  await page.getByLabel("The policy's rules").fill('path "mine" { capabilities = ["read"] }');
  await write('theirs');
  await findButton(page, 'Save').click();
  await findButton(findDialog(page), 'Save').click();
  await findButton(page, 'Discard my input').click();
  await findButton(page, 'Delete').click();
  await page.getByLabel('Type contested to confirm').fill('contested');
  await findButton(findDialog(page), 'Delete').click();
  await expect.poll(() => root.status('GET', 'sys/policies/acl/contested')).toBe(404);
});

browserTest('offers only the periods that "Tighten" accepts', async ({ page }) => {
  await open(page, '#/access/tighten/administrator');
  await page.getByText('The record has').first().waitFor();
  expect(await page.getByRole('link', { name: 'One year' }).count()).toBe(0);
});

browserTest('shows the time of the last snapshot in the local format', async ({ page, node }) => {
  await open(page, '#/cluster');
  await Promise.all([page.waitForEvent('download'), findButton(page, /snapshot/).click()]);
  await expect.poll(async () => JSON.stringify(await node.client.read('sys/diagnostics'))).toMatch(/last_snapshot":"/);
  await open(page, '#/');
  expect(await page.getByText('A snapshot was saved at').textContent()).not.toMatch(/\dT\d/);
});

browserTest('refreshes the certificates on request', async ({ page, node }) => {
  await open(page, '#/certificates/pki');
  await page.getByText(/^Checked at/).waitFor();
  await node.client.write('pki/issue/web', { common_name: 'later.example.com', ttl: '1h' });
  await findButton(page, 'Refresh').click();
  await page.getByRole('row', { name: 'later.example.com' }).waitFor();
});

browserTest('does not say that a token role with a live token has no holder', async ({ page, node }) => {
  await node.client.write('auth/token/roles/ci', { allowed_policies: 'default' });
  await node.client.write('auth/token/create/ci', {});
  await open(page, '#/access/method/token/roles/ci');
  await findButton(page, 'Delete').click();
  await findDialog(page).getByText('Its leases are held by').waitFor();
  expect(await findDialog(page).innerText()).not.toContain('No lease');
});

browserTest('does not say that a login role without a recorded use has no holder', async ({ page }) => {
  await open(page, '#/access/method/approle/role/web');
  await findButton(page, 'Delete').click();
  await findDialog(page).getByText('Its holders are unknown, because').waitFor();
  expect(await findDialog(page).innerText()).not.toContain('No holder');
});

browserTest('offers the periods of "Tighten" after it has refused one', async ({ page }) => {
  await open(page, '#/access/tighten/administrator?since=365d');
  await page.getByText('longer than the record').waitFor();
  expect(await page.getByRole('link', { name: 'Whole record' }).count()).toBe(1);
});

browserTest('says that an error belongs to the previous page', async ({ page, node: { client: root } }) => {
  for (const value of ['one', 'two']) await root.write('kv2/data/left', { data: { value } });
  await root.write('kv2/delete/left', { versions: [1] });
  await open(page, '#/secrets/kv2/left');
  const left = Promise.withResolvers<void>();
  await page.route('**/kv2/undelete/left', (route) => left.promise.then(() => route.continue()));
  await findButton(page, 'Undelete version 1').click();
  await root.write('kv2/destroy/left', { versions: [1] });
  await open(page, '#/hosts');
  await page.getByRole('heading', { level: 1, name: 'Hosts' }).waitFor();
  left.resolve();
  expect(await page.getByRole('alert').innerText()).toContain('It was on another page, #/secrets/kv2/left.');
});
