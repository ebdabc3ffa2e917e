// A thief can obtain a credential in one namespace, and log in with it elsewhere without a link.
import { createPublicKey, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { STSClient } from '@aws-sdk/client-sts';
import { signAwsLogin } from '@lockstep/client';
import { rootNamespace } from '@lockstep/contract/ids';
import { createGap } from '@lockstep/server/apply/inventory/coverage';
import { withProofFile } from '@lockstep/server/features/seals/break-glass';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
import { Client, listPaths, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const all = { policy: 'path "*" { capabilities = ["create", "read", "update", "delete", "sudo"] }' };
const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
const claims = encode({ iss: 'idp', sub: 'mia', aud: 'api', iat: 1, nbf: 1, exp: 2 ** 32 });
const otherKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' });
const hourMs = 3_600_000;
let operator: Client;

beforeAll(async () => {
  await setUpFleet(root);
  // Its CAs may have certified any tenant's transit key.
  await root.ask('sys/auth/cert', 'DELETE');
  operator = await root.enroll('operator');
});
afterAll(() => node.close());
// The earlier tests' logins must precede the principal by more than the resolution of recorded uses.
beforeEach(() => node.advance(2 * hourMs));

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
async function signInTenant(name: string, payload = claims): Promise<{ team: Client; thief: Client; jwt: string }> {
  await root.ask(`sys/namespaces/${name}`, {});
  const team = root.with({ namespace: `${name}/` });
  await team.ask('sys/policy/all', all);
  await team.ask('sys/auth/approle', { type: 'approle' });
  await team.ask('sys/mounts/transit', { type: 'transit' });
  await team.ask('transit/keys/jwt', { type: 'ecdsa-p256' });
  await team.ask('transit/keys/jwt/config', { deletion_allowed: true });
  const thief = await team.enroll('admin');
  const signed = `${encode({ alg: 'ES256', kid: 'a' })}.${payload}`;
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

test('the deletion of a mount that only a backdoor used does not hide the trust', async () => {
  await root.ask('sys/namespaces/planted', {});
  const team = root.with({ namespace: 'planted/' });
  await team.ask('sys/policy/all', all);
  await team.ask('sys/auth/approle', { type: 'approle' });
  await team.ask('sys/mounts/transit', { type: 'transit' });
  await team.ask('transit/keys/jwt', { type: 'ecdsa-p256' });
  await trustKey('planted', team);
  await (await team.enroll('admin')).ask('sys/policy/planted', all);
  await (await team.enroll('backdoor')).ask('sys/mounts/transit', 'DELETE');
  await team.contain('admin');
  expect(await dismissAll(team.with({ token: operator.token }), 'admin')).toBe(403);
});

test('a merged use does not hide the deletion of a key version', async () => {
  const { team, thief } = await signInTenant('trimmed');
  await trustKey('trimmed', team);
  const sizes = Array.from({ length: 100 }, (_, at) => at + 1);
  for (let base = 0; base < 1000; base += 100)
    await Promise.all(sizes.map((size) => thief.ask(`transit/random/${base + size}`, {})));
  await thief.ask('transit/keys/jwt/rotate', {});
  await thief.ask('transit/keys/jwt/config', { min_decryption_version: 2, min_encryption_version: 2 });
  await thief.ask('transit/keys/jwt/trim', { min_available_version: 2 });
  await team.contain('admin');
  expect(await dismissAll(team.with({ token: operator.token }), 'admin')).toBe(403);
});

test.for([
  ['config', 'auth/config/config', { jwt_validation_pubkeys: [otherKey] }],
  ['role', 'auth/role/role/any', 'DELETE'],
  ['method', 'sys/auth/method', 'DELETE'],
] as const)('a login that ends its own trust before the containment still counts: %s', async ([name, path, body]) => {
  const { team, jwt } = await signInTenant(name);
  await trustKey(name, team);
  const outside = await root.obtain(`auth/${name}/login`, { role: 'any', jwt });
  const backdoor = await outside.hire(`backdoor-${name}`);
  await backdoor.ask(path, body);
  expect.soft((await team.contain('admin')).evidence.is_complete).toBe(false);
  expect(await dismissAll(backdoor.with({ namespace: `${name}/` }), 'admin')).toBe(403);
});

test('a login that ends its federation before the containment still counts', async () => {
  const payload = encode({ sub: 'spiffe://other.org/app', aud: 'api', exp: 2 ** 32 });
  const { team, jwt } = await signInTenant('federated', payload);
  const key = createPublicKey(await team.ask('transit/keys/jwt', undefined, 'data.keys.1.public_key'));
  const bundle = JSON.stringify({ keys: [{ ...key.export({ format: 'jwk' }), use: 'jwt-svid', kid: 'a' }] });
  await root.ask('sys/mounts/partners', { type: 'spiffe' });
  await root.ask('partners/config', { trust_domain: 'example.org' });
  await root.ask('partners/federation/other.org', { profile: 'static', bundle });
  await root.ask('sys/auth/partners', { type: 'spiffe' });
  await root.ask('auth/partners/config', {
    trust_domain: 'other.org',
    profile: 'local',
    mount: 'partners',
    audience: 'api',
  });
  await root.ask('auth/partners/role/app', { token_policies: 'all', workload_id_patterns: 'app' });
  node.advance(2 * hourMs);
  const backdoor = await (await root.obtain('auth/partners/login', { jwt })).hire('backdoor-federated');
  await backdoor.ask('partners/federation/other.org', 'DELETE');
  expect.soft((await team.contain('admin')).evidence.is_complete).toBe(false);
  expect(await dismissAll(backdoor.with({ namespace: 'federated/' }), 'admin')).toBe(403);
});

test("a gap in the tenant's record counts as the deletion of a key", async () => {
  await trustKey('unrelated', (await signInTenant('unrelated')).team);
  const { team } = await signInTenant('lost');
  const nowMs = await node.runtime.confirmRead(performance.now() + 10_000);
  const tenant = await root.ask('sys/namespaces/lost', undefined, 'data.id');
  node.runtime.uses.queue.addGap({ tenant, gap: createGap('overload', nowMs, nowMs) });
  await team.contain('admin');
  expect(await dismissAll(team.with({ token: operator.token }), 'admin')).toBe(403);
});

test('a gap outside the namespace counts as such a login', async () => {
  const { team } = await signInTenant('gap');
  const nowMs = await node.runtime.confirmRead(performance.now() + 10_000);
  node.runtime.uses.queue.addGap({ tenant: rootNamespace, gap: createGap('overload', nowMs, nowMs) });
  await team.contain('admin');
  expect(await dismissAll(team.with({ token: operator.token }), 'admin')).toBe(403);
});

describe('a credential of the AWS engine', () => {
  const key =
    '<AccessKeyId>ASIAEXAMPLE</AccessKeyId><SecretAccessKey>b</SecretAccessKey><SessionToken>c</SessionToken>';
  const account = 'arn:aws:iam::123456789012';
  const identity = `<Arn>${account}:user/app</Arn><UserId>AIDAAPP</UserId><Account>123456789012</Account>`;
  const sts = new STSClient({ region: 'us-east-1', credentials: { accessKeyId: 'a', secretAccessKey: 'b' } });
  /** Accepts every request to STS and IAM. */
  const aws = createServer((request, response) => void respond(request, response));

  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const action = new URLSearchParams(await text(request)).get('Action');
    const result =
      action === 'GetCallerIdentity'
        ? identity
        : `<Credentials>${key}</Credentials><AccessKey>${key}</AccessKey><User>${identity}</User>`;
    response.setHeader('Content-Type', 'text/xml');
    const body = `<${action}Result>${result}</${action}Result>`;
    response.end(`<${action}Response xmlns="https://sts.amazonaws.com/doc/2011-06-15/">${body}</${action}Response>`);
  }

  const getConfig = (): JsonFields => {
    const url = `http://127.0.0.1:${(aws.address() as AddressInfo).port}`;
    return { access_key: 'AKIAEXAMPLE', secret_key: 'b', sts_endpoint: url, iam_endpoint: url };
  };
  const dismiss = async (client: Client, principal: string, items: string): Promise<number> =>
    (await client.send('sys/containment/dismiss', { principal, items })).status;

  async function logIn(mount: string): Promise<Client> {
    await root.ask(`sys/auth/${mount}`, { type: 'aws' });
    await root.ask(`auth/${mount}/config/client`, getConfig());
    const role = { bound_iam_principal_arn: `${account}:*`, resolve_aws_unique_ids: false, token_policies: 'all' };
    await root.ask(`auth/${mount}/role/app`, role);
    return await root.obtain(`auth/${mount}/login`, await signAwsLogin(sts, { role: 'app' }));
  }

  beforeAll(async () => {
    await once(aws.listen(0, '127.0.0.1'), 'listening');
    await root.ask('sys/mounts/aws', { type: 'aws' });
    await root.ask('aws/config/root', getConfig());
    const session = { credential_type: 'assumed_role', role_arns: `${account}:role/app`, max_sts_ttl: '1h' };
    await root.ask('aws/roles/app', session);
    await root.ask('aws/roles/user', { credential_type: 'iam_user' });
    return () => aws.close().closeAllConnections();
  });

  test('needs a root token while an AWS login may accept it', async () => {
    await (await root.enroll('session')).ask('aws/sts/app');
    await root.contain('session');
    await root.ask('sys/namespaces/cloud', {});
    await root.ask('cloud/sys/auth/aws', { type: 'aws' });
    expect(await dismiss(operator, 'session', 'aws/sts/app')).toBe(200);
    await root.ask('sys/auth/aws', { type: 'aws' });
    expect(await dismiss(operator, 'session', 'aws/sts/app')).toBe(403);
    await root.ask('sys/auth/aws', 'DELETE');
    expect((await root.readStatus('session')).is_resolved).toBe(true);
  });

  test.for(['disabled', 'enabled'])('lists the logins of an IAM user at a mount that is %s', async (name) => {
    await (await root.enroll(name)).ask('aws/creds/user');
    await logIn(name);
    if (name === 'disabled') await root.ask(`sys/auth/${name}`, 'DELETE');
    expect(listPaths((await root.contain(name)).review)).toEqual(['auth/*/login']);
    expect(await dismiss(operator, name, 'auth/*/login')).toBe(403);
    await dismiss(root, name, 'auth/*/login');
    expect((await root.readStatus(name)).is_resolved).toBe(true);
  });

  test('lists a login after the scan, and refuses its dismissal while the session works', async () => {
    await (await root.enroll('late')).ask('aws/sts/app');
    expect((await root.contain('late')).review.total).toBe(0);
    await logIn('after');
    expect.soft(await dismiss(root, 'late', 'auth/*/login')).toBe(400);
    await dismiss(root, 'late', 'aws/sts/app');
    expect(await root.readStatus('late')).toMatchObject({ is_resolved: false, valid_elsewhere: { total: 0 } });
    await dismiss(root, 'late', 'auth/*/login');
    expect((await root.readStatus('late')).is_resolved).toBe(true);
  });

  test('omits a client whose first login follows the expiry', async () => {
    await (await root.enroll('expired')).ask('aws/sts/app');
    await root.contain('expired');
    await dismiss(root, 'expired', 'aws/sts/app');
    node.advance(3 * hourMs);
    await logIn('newer');
    expect((await root.readStatus('expired')).is_resolved).toBe(true);
  });

  describe('or a signature, whose mount was deleted before the containment', () => {
    // A login with static keys would require a root token by itself.
    beforeEach(async () => {
      for (const path of Object.keys(await root.ask<object>('sys/auth')))
        if (!['token/', 'approle/', 'userpass/'].includes(path)) await root.ask(`sys/auth/${path}`, 'DELETE');
    });

    test('counts at an AWS login of an ancestor', async () => {
      const { team } = await signInTenant('hidden');
      const { port } = aws.address() as AddressInfo;
      await root.ask('sys/config/namespace-access/hidden', { allowed_addresses: [`127.0.0.1/32:${port}`] });
      await team.ask('sys/mounts/aws', { type: 'aws' });
      await team.ask('aws/config/root', getConfig());
      await team.ask('aws/roles/app', { credential_type: 'assumed_role', role_arns: `${account}:role/app` });
      await (await team.enroll('host')).ask('aws/sts/app');
      const backdoor = (await logIn('hidden')).with({ namespace: 'hidden/' });
      await backdoor.ask('sys/mounts/aws', 'DELETE');
      await team.contain('host');
      expect.soft(await dismissAll(backdoor, 'host')).toBe(403);
      expect((await team.readStatus('host')).is_resolved).toBe(false);
    });

    test('counts at a login that was disabled too', async () => {
      const { team, jwt } = await signInTenant('both');
      await trustKey('both', team);
      const backdoor = await (await root.obtain('auth/both/login', { role: 'any', jwt })).hire('backdoor-both');
      for (const path of ['both/sys/mounts/transit', 'sys/auth/both']) await backdoor.ask(path, 'DELETE');
      await team.contain('admin');
      expect.soft(await dismissAll(backdoor.with({ namespace: 'both/' }), 'admin')).toBe(403);
      expect((await team.readStatus('admin')).is_resolved).toBe(false);
    });
  });

  test('lists a login after a rewind, also as an entity from the wrong time', async () => {
    const errorMs = 400 * hourMs;
    node.advance(errorMs);
    await logIn('rewound');
    node.clockErrorMs = -errorMs;
    await withProofFile(node.config.dataDirectory, (key) => root.ask('sys/time/rewind', { key }));
    const leaked = await root.enroll('rewound');
    await leaked.ask('aws/sts/app');
    await root.obtain('auth/rewound/login', await signAwsLogin(sts, { role: 'app' }));
    expect(listPaths((await root.contain(leaked.token)).review)).toContain('auth/*/login');
  });
});
