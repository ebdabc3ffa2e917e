// Imports the OIDC provider and GitHub login from a real Vault and a real OpenBao, without `--raw`.
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { acme, startGithubApi } from '../../../support/github-api.fixture.ts';
import { VaultApi } from '../../../support/migration/mount-scenario.fixture.ts';
import { startReferenceServer } from '../../../support/reference-server.ts';
import { runImportProcess } from './run-import.fixture.ts';

const provider = 'identity/oidc/provider/main';
const redirect_uri = 'https://dashboard.example.com/callback';
const password = 'correct-horse';

async function startServers(program: string) {
  const [server, node] = await Promise.all([startReferenceServer({ program }), startTestNode()]);
  onTestFinished(async () => {
    await Promise.all([server.close(), node.close()]);
  });
  const runImport = (args: string) => runImportProcess(server, node, args);
  return { server, node, source: new VaultApi([server.address], server.rootToken), runImport };
}

/** Logs a user in as an application does. Returns the ID token's claims that must not change, or the error. */
async function logIn(
  address: string,
  user: string,
  { client_id, client_secret }: { readonly [name: string]: unknown },
) {
  const token = (await new VaultApi([address], '').write(`auth/people/login/${user}`, { password })).text(
    'client_token',
  );
  const query = { client_id: String(client_id), redirect_uri, response_type: 'code', scope: 'openid user', state: 's' };
  const base = `${address}/v1/${provider}`;
  const authorized = await fetch(`${base}/authorize?${new URLSearchParams(query).toString()}`, {
    headers: { 'x-vault-token': token },
  });
  const { code, error } = Object(await authorized.json());
  if (code === undefined) return { error };
  const response = await fetch(`${base}/token`, {
    method: 'POST',
    headers: { authorization: `Basic ${btoa(`${String(client_id)}:${String(client_secret)}`)}` },
    body: new URLSearchParams({ grant_type: 'authorization_code', code, redirect_uri }),
  });
  const tokens = Object(await response.json());
  const { iss, aud, sub, name } = JSON.parse(Buffer.from(tokens.id_token.split('.')[1], 'base64url').toString());
  const info = await fetch(`${base}/userinfo`, { headers: { authorization: `Bearer ${tokens.access_token}` } });
  return { iss, aud, sub, name, info: await info.json() };
}

test.for(['vault', 'bao'])(
  'an OIDC client of %s logs users in with its old secret, and sees the same claims',
  async (program) => {
    const { server, node, source, runImport } = await startServers(program);
    await source.mount('auth/people', 'userpass');
    const ids: string[] = [];
    for (const user of ['ann', 'bob', 'eve']) {
      await source.write(`auth/people/users/${user}`, { password });
      ids.push((await source.write(`auth/people/login/${user}`, { password })).text('entity_id'));
    }
    const group = (await source.write('identity/group', { name: 'ops', member_entity_ids: [ids[1]] })).text('id');
    const accessor = (await source.read('sys/auth/people')).text('accessor');
    await source.write('identity/oidc/key/apps', { algorithm: 'ES256', allowed_client_ids: ['*'] });
    await source.write('identity/oidc/assignment/staff', { entity_ids: [ids[0]], group_ids: [group] });
    await source.write('identity/oidc/scope/user', {
      template: `{"name": {{identity.entity.aliases.${accessor}.name}}}`,
    });
    await source.write('identity/oidc/client/web', {
      key: 'apps',
      assignments: ['staff'],
      redirect_uris: [redirect_uri],
    });
    await source.write('identity/oidc/client/cli', { client_type: 'public', assignments: ['allow_all'] });
    const { all: client } = await source.read('identity/oidc/client/web');
    await source.write(provider, { allowed_client_ids: [client['client_id']], scopes_supported: ['user'] });
    const logInAll = (address: string) =>
      Promise.all(['ann', 'bob', 'eve'].map((user) => logIn(address, user, client)));
    const expected = await logInAll(server.address);
    expect(expected).toMatchObject([{ sub: ids[0], name: 'ann' }, { sub: ids[1] }, { error: 'access_denied' }]);

    expect(await runImport('vault --raw --mount auth/people')).toMatchObject({ code: 0 });
    for (const args of ['vault --dry-run', 'vault', 'vault']) {
      const { code, text } = await runImport(args);
      expect([code, text], args).toEqual([
        0,
        expect.stringContaining(`its issuer stays ${server.address}/v1/${provider}`),
      ]);
      expect(text).not.toContain('cannot-move identity');
    }
    expect(await logInAll(node.http)).toEqual(expected);
    expect(node.audited + node.logged).not.toContain(client['client_secret']);

    await source.request('DELETE', 'identity/oidc/client/cli');
    await source.write('identity/oidc/client/plain', { redirect_uris: ['http://127.0.0.2/callback'] });
    const { text } = await runImport('vault');
    expect(text).toContain('differs identity/oidc/client/cli: it was deleted in the source');
    expect(text).toMatch(/identity\/oidc\/client\/plain: .*use https/);
    expect((await node.call('GET', 'identity/oidc/client/plain')).status).toBe(404);
  },
);

test('GitHub login moves with its maps, and with the new names of their policies', async () => {
  const [{ node, source, runImport }, github] = await Promise.all([startServers('vault'), startGithubApi()]);
  onTestFinished(() => github.close());
  github.users.set('ann', { login: 'Ann', orgs: [acme], teams: [{ name: 'Web', slug: 'web', organization: acme }] });
  await source.mount('auth/github', 'github');
  await source.write('sys/policies/acl/admin', { policy: 'path "a" { capabilities = ["read"] }' });
  await source.write('auth/github/config', { organization: 'acme', base_url: github.url, token_ttl: 600 });
  await source.write('auth/github/map/teams/web', { value: 'web, admin' });
  await source.write('auth/github/map/users/ann', { value: 'ann' });
  expect(await runImport('vault --rename-policy admin=vault-admin')).toMatchObject({
    code: 0,
    text: expect.not.stringContaining('github'),
  });
  expect(await runImport('vault --mount auth/github --switch')).toMatchObject({ code: 0, text: '' });
  expect((await node.call('POST', 'auth/github/login', { body: { token: 'ann' } })).body).toMatchObject({
    auth: { policies: ['ann', 'default', 'vault-admin', 'web'], lease_duration: 600 },
  });
});
