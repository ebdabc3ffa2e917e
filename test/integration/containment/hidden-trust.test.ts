// A thief who has become an operator with a tenant's key can remove the signs of that trust before the containment.
import { readFileSync } from 'node:fs';
import type { PrincipalReport } from '@lockstep/contract/access-reports';
import { UseSweeper } from '@lockstep/server/features/inventory/uses/use-sweeper';
import { afterAll, afterEach, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';
import { Client } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const operator = await enrollAdministrator(root);
const role = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'api', token_policies: 'all' };
const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

afterAll(() => node.close());
afterEach(async () => {
  await root.ask('sys/auth/outside', 'DELETE');
  // A test's logins must precede the next principal by more than the resolution of recorded uses.
  node.advance(7_200_000);
});

async function enrollAdministrator(client: Client): Promise<Client> {
  const policy = 'path "*" { capabilities = ["create", "read", "update", "delete", "sudo"] }';
  await client.ask('sys/policy/all', { policy });
  await client.ask('sys/auth/approle', { type: 'approle' });
  return await client.enroll('admin');
}

async function createTenant(name: string): Promise<{ team: Client; admin: Client }> {
  await root.ask(`sys/namespaces/${name}`, {});
  const team = root.with({ namespace: `${name}/` });
  await team.ask('sys/mounts/transit', { type: 'transit' });
  return { team, admin: await enrollAdministrator(team) };
}

/** Makes the namespace of `verifier` trust a transit key of `signer`, who then logs in there. */
async function logInWithKey(signer: Client, verifier: Client): Promise<Client> {
  const pem = await signer.ask('transit/keys/jwt', { type: 'ecdsa-p256' }, 'data.keys.1.public_key');
  await verifier.ask('sys/auth/outside', { type: 'jwt' });
  await verifier.ask('auth/outside/config', { jwt_validation_pubkeys: [pem], jwt_supported_algs: 'ES256' });
  await verifier.ask('auth/outside/role/any', role);
  node.advance(7_200_000);
  return await verifier.obtain('auth/outside/login', { role: 'any', jwt: await signJwt(signer) });
}

async function signJwt(signer: Client, more: object = {}): Promise<string> {
  const claims = { sub: 'mia', aud: 'api', iat: 1, nbf: 1, exp: 2 ** 32, ...more };
  const signed = `${encode({ alg: 'ES256' })}.${encode(claims)}`;
  const request = { input: btoa(signed), marshaling_algorithm: 'jws' };
  const signature = (await signer.ask('transit/sign/jwt', request, 'data.signature')).split(':').at(-1);
  return `${signed}.${signature}`;
}

async function deleteNamespace(client: Client, name: string): Promise<void> {
  await client.ask(`sys/namespaces/${name}`, 'DELETE');
  await waitUntil(async () => (await root.send(`sys/namespaces/${name}`)).status === 404, 'the deletion');
  const sweeper = new UseSweeper(node.runtime);
  for (let page = 0; page < 5; page++) await sweeper.sweep(page && Date.now(), performance.now() + 10_000);
}

async function expectOnlyRootDismisses(team: Client, name: string, { token }: Client): Promise<void> {
  const { containment, review, replace } = await team.contain(name);
  const items = ['evidence', ...[...review.items, ...replace.items].map(({ id }) => id)];
  const principal = containment.id;
  const { status } = await team.with({ token }).send('sys/containment/dismiss', { principal, items });
  expect([status, (await team.readStatus(principal)).is_resolved]).toEqual([403, false]);
  await team.ask('sys/containment/dismiss', { principal, items });
}

test.for(['manual', 'imported'])('an issuer counts although its %s chain ends at another root', async (how) => {
  const { team, admin: thief } = await createTenant(how);
  const generate = async (client: Client, mount: string, kind: string): Promise<Record<string, string>> => {
    await client.send(`sys/mounts/${mount}`, { type: 'pki' });
    return await client.ask(`${mount}/${kind}/generate/internal`, { common_name: `${kind} ${mount}`, key_type: 'ec' });
  };
  const sign = (client: Client, mount: string, csr = ''): Promise<string> =>
    client.ask(`${mount}/root/sign-intermediate`, { csr, use_csr_values: true, ttl: '9h' }, 'data.certificate');
  const [top, middle] = [`${how}-top`, `${how}-middle`];
  const { certificate = '' } = await generate(root, top, 'root');
  const { csr } = await generate(root, middle, 'intermediate');
  await root.ask(`${middle}/intermediate/set-signed`, { certificate: await sign(root, top, csr) });
  const own = await sign(root, middle, (await generate(team, 'pki', 'intermediate'))['csr']);
  await team.ask('pki/intermediate/set-signed', { certificate: own });
  await root.ask('sys/auth/outside', { type: 'cert' });
  await root.ask('auth/outside/certs/any', { certificate, token_policies: 'all' });
  const listObtainable = async (): Promise<string> =>
    JSON.stringify(
      (await team.ask<PrincipalReport>('sys/access/principal', { name: 'auth/approle/role/admin' })).can_become,
    );
  expect.soft(await listObtainable()).toContain('auth/outside/certs/any');

  const { issuer_id: decoy = '' } = await generate(thief, 'pki', 'root');
  if (how === 'manual') await thief.ask('pki/issuer/default', { manual_chain: ['self', decoy] });
  else {
    // A certificate for the parent needs only its public key and name.
    const request = { csr: csr ?? '', use_csr_values: true, ttl: '9h' };
    const pem_bundle = await thief.ask(`pki/issuer/${decoy}/sign-intermediate`, request, 'data.certificate');
    await thief.ask('pki/issuers/import/cert', { pem_bundle });
  }
  expect.soft(await listObtainable()).toContain('auth/outside/certs/any');
  await expectOnlyRootDismisses(team, 'admin', operator);
});

test('a deleted tenant may have trusted the key', async () => {
  const [home, sibling] = [await createTenant('first'), await createTenant('second')];
  const backdoor = await logInWithKey(await logInWithKey(home.admin, sibling.team), root);
  await deleteNamespace(backdoor, 'second');
  await expectOnlyRootDismisses(home.team, 'admin', backdoor);
});

test("a login may have trusted the URL of a deleted tenant's keys", async () => {
  const [home, { team }] = [await createTenant('third'), await createTenant('fourth')];
  await team.ask('identity/oidc/key/api', { algorithm: 'ES256', allowed_client_ids: '*' });
  await team.ask('identity/oidc/role/api', { key: 'api', client_id: 'api' });
  await root.ask('sys/auth/outside', { type: 'jwt' });
  await root.ask('auth/outside/config', {
    jwks_url: `${node.http}/v1/fourth/identity/oidc/.well-known/keys`,
    jwks_ca_pem: readFileSync(node.caFile, 'utf8'),
    jwt_supported_algs: 'ES256',
  });
  await root.ask('auth/outside/role/any', role);
  const jwt = await (await logInWithKey(home.admin, team)).ask('identity/oidc/token/api', undefined, 'data.token');
  const backdoor = await root.obtain('auth/outside/login', { role: 'any', jwt });
  await deleteNamespace(backdoor, 'fourth');
  await expectOnlyRootDismisses(home.team, 'admin', backdoor);
});

test('the role of a deleted service may have trusted the key', async () => {
  const { team } = await createTenant('fifth');
  const pem = await team.ask('transit/keys/jwt', { type: 'ecdsa-p256' }, 'data.keys.1.public_key');
  await root.ask('sys/auth/outside', { type: 'jwt' });
  await root.ask('auth/outside/config', { jwt_validation_pubkeys: [pem], jwt_supported_algs: 'ES256' });
  await root.ask('sys/mounts/secret', { type: 'kv' });
  await root.ask('secret/deploy', { token: operator.token });
  await root.ask('identity/group/name/ops', { policies: 'all' });
  const runs_on = { github: { repository: 'acme/shop', branch: 'main' }, mount: 'outside' };
  await root.ask('sys/services/deploy', { owner: 'ops', runs_on, env: { TOKEN: 'secret/deploy#token' } });
  node.advance(7_200_000);
  const aud = await root.ask('auth/outside/role/service-deploy', undefined, 'data.bound_audiences');
  const jwt = await signJwt(await team.enroll('thief'), { aud, repository: 'acme/shop', ref: 'refs/heads/main' });
  const service = await root.obtain('auth/outside/login', { role: 'service-deploy', jwt });
  const backdoor = root.with({ token: await service.ask('secret/deploy', undefined, 'data.token') });
  await backdoor.ask('sys/services/deploy', 'DELETE');
  await expectOnlyRootDismisses(team, 'thief', backdoor);
});
