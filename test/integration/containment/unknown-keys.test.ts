// A login can accept a tenant's key although its settings do not list that key.
import { createPublicKey } from 'node:crypto';
import { certificate, listenTls, sendJson } from '@lockstep/auth/signed-token/tls-server.fixture';
import { afterAll, afterEach, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
const role = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'api', token_policies: 'all' };
const operator = await enrollAdministrator(root, 'operator');
let tenants = 0;

afterAll(() => node.close());
afterEach(async () => {
  await root.ask('sys/auth/outside', 'DELETE');
  // A test's logins must precede the next principal by more than the resolution of recorded uses.
  node.advance(7_200_000);
});

async function enrollAdministrator(client: Client, name: string): Promise<Client> {
  const policy = 'path "*" { capabilities = ["create", "read", "update", "delete", "sudo"] }';
  await client.ask('sys/policy/all', { policy });
  await client.ask('sys/auth/approle', { type: 'approle' });
  return await client.enroll(name);
}

/** Creates a tenant whose entity `admin` signs a JWT with a transit key. */
async function signInTenant(): Promise<{ team: Client; thief: Client; jwt: string; pem: string }> {
  await root.ask(`sys/namespaces/t${++tenants}`, {});
  const team = root.with({ namespace: `t${tenants}/` });
  await team.ask('sys/mounts/transit', { type: 'transit' });
  await team.ask('transit/keys/jwt', { type: 'ecdsa-p256' });
  const thief = await enrollAdministrator(team, 'admin');
  const signed = `${encode({ alg: 'ES256', kid: 'a' })}.${encode({ sub: 'mia', aud: 'api', iat: 1, nbf: 1, exp: 2 ** 32 })}`;
  const request = { input: btoa(signed), marshaling_algorithm: 'jws' };
  const signature = (await thief.ask('transit/sign/jwt', request, 'data.signature')).split(':').at(-1);
  const pem = await team.ask('transit/keys/jwt', undefined, 'data.keys.1.public_key');
  return { team, thief, jwt: `${signed}.${signature}`, pem };
}

async function publishKey(pem: string): Promise<void> {
  const keys = [{ ...createPublicKey(pem).export({ format: 'jwk' }), kid: 'a' }];
  const { url, close } = await listenTls(async (_, response) => sendJson(response, 200, { keys }));
  onTestFinished(close);
  await root.ask('sys/auth/outside', { type: 'jwt' });
  await root.ask('auth/outside/config', { jwks_url: url, jwks_ca_pem: certificate, jwt_supported_algs: 'ES256' });
  await root.ask('auth/outside/role/any', role);
}

async function containThenDismiss(team: Client, { token }: Client): Promise<number> {
  const { review, replace } = await team.contain('admin');
  const items = ['evidence', ...[...review.items, ...replace.items].map(({ id }) => id)];
  return (await team.with({ token }).send('sys/containment/dismiss', { principal: 'admin', items })).status;
}

test("an ancestor's operator may dismiss if no outside login verifies signatures", async () => {
  expect(await containThenDismiss((await signInTenant()).team, operator)).toBe(200);
});

test.for(['nothing', 'the key', "the role's type"])(
  'a login with a published key may not dismiss, after a change of %s',
  async (changed) => {
    const { team, thief, jwt, pem } = await signInTenant();
    await publishKey(pem);
    node.advance(7_200_000);
    const backdoor = await (await root.obtain('auth/outside/login', { role: 'any', jwt })).enroll(
      `backdoor-${tenants}`,
    );
    if (changed === 'the key') await thief.ask('sys/mounts/transit', 'DELETE');
    const browser = { ...role, role_type: 'oidc', allowed_redirect_uris: 'https://127.0.0.1:1/callback' };
    if (changed === "the role's type") await backdoor.ask('auth/outside/role/any', browser);
    expect(await containThenDismiss(team, backdoor)).toBe(403);
    expect(await containThenDismiss(team, root)).toBe(200);
  },
);

test('a Kubernetes login that verifies tokens itself counts', async () => {
  const { team, pem } = await signInTenant();
  await root.ask('sys/auth/outside', { type: 'kubernetes' });
  await root.ask('auth/outside/config', {
    kubernetes_host: 'https://127.0.0.1:1',
    pem_keys: [pem],
    verify_locally: true,
  });
  await root.ask('auth/outside/role/any', { bound_service_account_names: 'a', bound_service_account_namespaces: 'a' });
  expect(await containThenDismiss(team, operator)).toBe(403);
});

test('a login whose CA may have certified the key counts', async () => {
  const { team } = await signInTenant();
  await root.ask('sys/mounts/pki', { type: 'pki' });
  const ca = await root.ask('pki/root/generate/internal', { common_name: 'CA', key_type: 'ec' }, 'data.certificate');
  await root.ask('sys/auth/outside', { type: 'cert' });
  await root.ask('auth/outside/certs/any', { certificate: ca });
  expect(await containThenDismiss(team, operator)).toBe(403);
});

test("a login whose CA may have cross-signed the tenant's root counts", async () => {
  await root.ask('sys/namespaces/crossed', {});
  const team = root.with({ namespace: 'crossed/' });
  const createRoot = async (client: Client): Promise<string> => {
    await client.ask('sys/mounts/ca', { type: 'pki' });
    return await client.ask('ca/root/generate/internal', { common_name: 'CA', key_type: 'ec' }, 'data.certificate');
  };
  await createRoot(team);
  await (await enrollAdministrator(team, 'admin')).ask('ca/roles/any', { allow_any_name: true });
  await root.ask('sys/auth/outside', { type: 'cert' });
  await root.ask('auth/outside/certs/any', { certificate: await createRoot(root), token_policies: 'all' });
  expect.soft(await containThenDismiss(team, operator)).toBe(403);
  expect((await root.send('sys/access/path?path=ca/roles/any')).text).toContain('cross-signed');
});
