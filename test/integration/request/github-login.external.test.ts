// Sends the same requests to Lockstep and to Vault, which both call a stand-in for GitHub's API.
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { getAt } from '../../support/get-at.ts';
import { acme, startGithubApi, type TestGithubApi } from '../../support/github-api.fixture.ts';
import { startReferenceServer } from '../../support/reference-server.ts';
import { TestClient } from '../../support/test-client.ts';

type Fields = { readonly [name: string]: unknown };
type Send = (method: string, path: string, body?: Fields, token?: string) => Promise<Fields>;

const other = { id: 8, login: 'acme' };
const createTeam = (name: string, organization = acme) => ({
  name,
  slug: name.toLowerCase().replaceAll(' ', '-'),
  organization,
});
const ann = {
  login: 'Ann',
  orgs: [...Array.from({ length: 120 }, (_, at) => ({ id: 100 + at, login: `org-${at}` })), acme],
  teams: [
    ...Array.from({ length: 120 }, (_, at) => createTeam(`team-${at}`)),
    createTeam('Web Team'),
    createTeam('admins', other),
  ],
};

test('configurations, mappings, logins and renewals equal those of Vault', async () => {
  const [node, vault, github] = await Promise.all([
    startTestNode(),
    startReferenceServer({ program: 'vault' }),
    startGithubApi(),
  ]);
  onTestFinished(async () => {
    await Promise.all([node.close(), vault.close(), github.close()]);
  });
  const expected = await runScenario(vault.address, vault.rootToken, github);
  expect(expected).toMatchObject({
    login: { auth: { policies: ['all', 'ann', 'db', 'default', 'everyone', 'ops', 'web'] } },
    renewal: { isOk: true },
    'renewal after leaving a team': { isOk: false },
  });
  expect(await runScenario(node.http, node.rootToken, github)).toEqual(expected);
});

/** Returns the responses by step. Errors are not compared, because Vault gives status 500 for most failed logins. */
async function runScenario(address: string, rootToken: string, github: TestGithubApi): Promise<Fields> {
  const results: { [step: string]: unknown } = {};
  const client = new TestClient({ http: address });
  const send: Send = async (method, path, body, token = rootToken) => {
    const response = await client.call(method, path, { token, body });
    return { ...response.body, isOk: response.status < 300 };
  };
  const record = async (step: string, ...request: Parameters<Send>): Promise<Fields> => {
    const response = await send(...request);
    const { client_token: _token, accessor: _accessor, entity_id: _id, ...auth } = Object(response['auth']);
    // Each server has one token setting that the other lacks.
    const { alias_metadata: _alias, token_strictly_bind_ip: _bind, ...data } = Object(response['data']);
    results[step] = response['isOk'] === true ? { isOk: true, data, auth } : { isOk: false };
    return response;
  };
  await send('POST', 'sys/auth/github', { type: 'github' });
  await runConfiguration(record, github.url);
  const accessor = getAt(await send('GET', 'sys/auth/github'), 'data.accessor');
  const group = await send('POST', 'identity/group', { name: 'ops', type: 'external', policies: 'ops' });
  const alias = { name: 'Web Team', mount_accessor: accessor, canonical_id: getAt(group, 'data.id') };
  await send('POST', 'identity/group-alias', alias);
  await runLogins(record, github);
  return results;
}

type RecordStep = (step: string, ...request: Parameters<Send>) => Promise<Fields>;

async function runConfiguration(record: RecordStep, url: string): Promise<void> {
  await record('login without a configuration', 'POST', 'auth/github/login', { token: 'ann' }, '');
  const updates = [
    { base_url: url },
    { base_url: url, organization: 'unknown' },
    { base_url: url, organization: 'acme', ttl: '10m', max_ttl: '20m' },
    { organization: 'renamed', token_ttl: '5m' },
    { organization: 'private', organization_id: 9, token_bound_cidrs: '127.0.0.0/8', token_policies: 'b,A' },
    { base_url: url, organization: 'acme', organization_id: 0, token_policies: [] },
  ];
  for (const [at, update] of updates.entries()) {
    await record(`write ${at}`, 'POST', 'auth/github/config', update);
    await record(`read ${at}`, 'GET', 'auth/github/config');
  }
  await record('empty list', 'GET', 'auth/github/map/teams?list=true');
  const mappings = {
    'teams/Web-Team': 'web, db',
    'teams/admins': 'admin',
    'teams/default': 'all',
    'teams/gone': 'gone',
    'teams/a.b': 'invalid',
    'users/ann': 'ann',
    'users/default': 'everyone',
  };
  for (const [path, value] of Object.entries(mappings))
    await record(`write ${path}`, 'POST', `auth/github/map/${path}`, { value });
  await record('delete', 'DELETE', 'auth/github/map/teams/GONE');
  for (const path of ['teams', 'teams?list=true', 'users?list=true', 'teams/web-team', 'users/ANN'])
    await record(`read ${path}`, 'GET', `auth/github/map/${path}`);
}

async function runLogins(record: RecordStep, { users }: TestGithubApi): Promise<void> {
  const logIn = (step: string, token: string) => record(step, 'POST', 'auth/github/login', { token }, '');
  users.set('ann', ann).set('eve', { login: 'eve', orgs: [other], teams: [createTeam('admins', other)] });
  await logIn('empty token', '');
  await logIn('unknown token', 'unknown');
  await logIn('another organization with the same name', 'eve');
  const token = String(getAt(await logIn('login', 'ann'), 'auth.client_token'));
  const renew = (step: string) => record(step, 'POST', 'auth/token/renew-self', {}, token);
  await renew('renewal');
  users.set('ann', { ...ann, teams: [] });
  await renew('renewal after leaving a team');
  users.set('ann', { ...ann, orgs: [] });
  await renew('renewal after leaving the organization');
  users.set('ann', { ...ann, orgs: [{ ...acme, login: 'acme-2' }] });
  await logIn('renamed organization', 'ann');
  users.delete('ann');
  await renew('renewal with a revoked GitHub token');
}
