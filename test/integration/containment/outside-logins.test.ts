// A thief can obtain a credential in one namespace, and log in with it elsewhere without a link.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const all = { policy: 'path "*" { capabilities = ["create", "read", "update", "delete", "sudo"] }' };
const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
const claims = encode({ iss: 'idp', sub: 'mia', aud: 'api', iat: 1, nbf: 1, exp: 2 ** 32 });
let operator: Client;

beforeAll(async () => {
  await setUpFleet(root);
  operator = await root.enroll('operator');
});
afterAll(() => node.close());

async function dismissAll(client: Client, principal: string): Promise<number> {
  const { review, replace } = await client.readStatus(principal);
  const ids = [...review.items, ...replace.items].map(({ id }) => id);
  return (await client.send('sys/containment/dismiss', { principal, items: ['evidence', ...ids] })).status;
}

async function trustKey(mount: string, team: Client): Promise<void> {
  const key = await team.ask('transit/keys/jwt', undefined, 'data.keys.1.public_key');
  await root.ask(`sys/auth/${mount}`, { type: 'jwt' });
  await root.ask(`auth/${mount}/config`, { jwt_validation_pubkeys: [key], jwt_supported_algs: 'ES256' });
  const role = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'api', token_policies: 'all' };
  await root.ask(`auth/${mount}/role/any`, role);
}

/** Creates a tenant whose entity `admin` signs a JWT with a transit key. */
async function signInTenant(name: string): Promise<{ team: Client; thief: Client; jwt: string }> {
  await root.ask(`sys/namespaces/${name}`, {});
  const team = root.with({ namespace: `${name}/` });
  await team.ask('sys/policy/all', all);
  await team.ask('sys/auth/approle', { type: 'approle' });
  await team.ask('sys/mounts/transit', { type: 'transit' });
  await team.ask('transit/keys/jwt', { type: 'ecdsa-p256' });
  await team.ask('transit/keys/jwt/config', { deletion_allowed: true });
  const thief = await team.enroll('admin');
  const signed = `${encode({ alg: 'ES256' })}.${claims}`;
  const request = { input: btoa(signed), marshaling_algorithm: 'jws' };
  const signature = (await thief.ask('transit/sign/jwt', request, 'data.signature')).split(':').at(-1);
  return { team, thief, jwt: `${signed}.${signature}` };
}

test("an ancestor's operator may not dismiss if its login trusts a key that the principal used", async () => {
  const { team, jwt } = await signInTenant('signer');
  await trustKey('team', team);
  await team.contain('admin');
  const backdoor = await root.obtain('auth/team/login', { role: 'any', jwt });
  expect.soft(await dismissAll(backdoor.with({ namespace: 'signer/' }), 'admin')).toBe(403);
  expect((await team.readStatus('admin')).is_resolved).toBe(false);
  await dismissAll(team, 'admin');
  expect((await team.readStatus('admin')).is_resolved).toBe(true);
});

test("an ancestor's operator may dismiss until a login trusts the tenant", async () => {
  const { team } = await signInTenant('ordinary');
  expect((await team.contain('admin')).evidence.is_complete).toBe(true);
  expect(await dismissAll(team.with({ token: operator.token }), 'admin')).toBe(200);
  await trustKey('late', team);
  expect(await dismissAll(team.with({ token: operator.token }), 'admin')).toBe(403);
});

test('a login that no longer trusts the key still counts after a repeated containment', async () => {
  const { team } = await signInTenant('repeated');
  await trustKey('repeated', team);
  await team.contain('admin');
  await root.ask('sys/auth/repeated', 'DELETE');
  await team.contain('admin');
  expect(await dismissAll(team.with({ token: operator.token }), 'admin')).toBe(403);
});

test.for([
  ['key', 'transit/keys/jwt'],
  ['mount', 'sys/mounts/transit'],
] as const)('a deletion before the containment does not hide the trust: %s', async ([name, path]) => {
  const { team, thief } = await signInTenant(name);
  await trustKey(name, team);
  await thief.ask(path, 'DELETE');
  await team.contain('admin');
  expect(await dismissAll(team.with({ token: operator.token }), 'admin')).toBe(403);
});

test('an AWS session needs a root token while an AWS login may accept it', async () => {
  const key =
    '<AccessKeyId>ASIAEXAMPLE</AccessKeyId><SecretAccessKey>b</SecretAccessKey><SessionToken>c</SessionToken>';
  const body = `<AssumeRoleResponse><AssumeRoleResult><Credentials>${key}</Credentials></AssumeRoleResult></AssumeRoleResponse>`;
  const sts = createServer((_request, response) => response.end(body));
  await once(sts.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => sts.close().closeAllConnections());
  const url = `http://127.0.0.1:${(sts.address() as AddressInfo).port}`;
  await root.ask('sys/mounts/aws', { type: 'aws' });
  await root.ask('aws/config/root', {
    access_key: 'AKIAEXAMPLE',
    secret_key: 'b',
    sts_endpoint: url,
    iam_endpoint: url,
  });
  await root.ask('aws/roles/app', { credential_type: 'assumed_role', role_arns: 'arn:aws:iam::123456789012:role/app' });
  await (await root.enroll('session')).ask('aws/sts/app');
  await root.contain('session');
  await root.ask('sys/namespaces/cloud', {});
  await root.ask('cloud/sys/auth/aws', { type: 'aws' });
  const [item] = (await root.readStatus('session')).valid_elsewhere.items;
  const dismiss = async (): Promise<number> =>
    (await operator.send('sys/containment/dismiss', { principal: 'session', items: item?.id ?? '' })).status;
  expect(await dismiss()).toBe(200);
  await root.ask('sys/auth/aws', { type: 'aws' });
  expect(await dismiss()).toBe(403);
});
