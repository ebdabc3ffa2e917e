// A thief who has become an operator with a tenant's key can remove the signs of that trust before the containment.
import type { PrincipalReport } from '@lockstep/contract/access-reports';
import { UseSweeper } from '@lockstep/server/features/inventory/uses/use-sweeper';
import { afterAll, afterEach, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';
import { Client } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const operator = await enrollAdministrator(root);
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
  const role = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'api', token_policies: 'all' };
  await verifier.ask('auth/outside/role/any', role);
  node.advance(7_200_000);
  const claims = { sub: 'mia', aud: 'api', iat: 1, nbf: 1, exp: 2 ** 32 };
  const signed = `${encode({ alg: 'ES256' })}.${encode(claims)}`;
  const request = { input: btoa(signed), marshaling_algorithm: 'jws' };
  const signature = (await signer.ask('transit/sign/jwt', request, 'data.signature')).split(':').at(-1);
  return await verifier.obtain('auth/outside/login', { role: 'any', jwt: `${signed}.${signature}` });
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
