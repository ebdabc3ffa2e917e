import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { recordInBatches } from '@lockstep/server/background/batches';
import { clusterMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createCsr, hasValidToken, privateKeyPem, setUpFleet } from '../../../support/fleet.fixture.ts';
import { allow, createTeam, decide, type Team } from './team.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = node.client;

beforeAll(() => setUpFleet(root));
afterAll(() => node.close());

test("logins under later CAs do not drop the link to an earlier CA's access grant", async () => {
  const { mia, grant } = await createTeam(root, 'pki/*');
  const id = await grant();
  let deep = root;
  for (let depth = 0; depth < 10; depth++) deep = await deep.createToken({ policies: ['all'] });
  let client = root;
  for (const [mount, signer] of Object.entries({ first: mia, second: deep, third: root })) {
    await root.write(`sys/mounts/${mount}`, { type: 'pki' });
    const csr = await root.write(
      `${mount}/intermediate/generate/internal`,
      { common_name: mount, key_type: 'ec' },
      'data.csr',
    );
    const certificate = await signer.write(
      'pki/root/sign-intermediate',
      { csr, common_name: mount, ttl: '1h' },
      'data.certificate',
    );
    await root.write(`${mount}/intermediate/set-signed`, { certificate });
    await root.write(`${mount}/roles/web`, { allow_any_name: true, key_type: 'ec' });
    const leaf = await client.write(`${mount}/sign/web`, { csr: createCsr('a.example') }, 'data.certificate');
    client = await root.with({ cert: `${leaf}\n${certificate}`, key: privateKeyPem }).obtainToken('auth/cert/login');
  }
  expect(await hasValidToken(client)).toBe(true);
  await decide(mia, id, 'end');
  expect(await hasValidToken(client)).toBe(false);
});

test("a child namespace cannot take the room for its sibling's emergencies", async () => {
  const createNamespace = (parent: string, name: string): Promise<string> =>
    root.write(`${parent}sys/namespaces/${name}`, {}, 'data.id');
  const createChild = async (name: string): Promise<Team> => {
    await createNamespace('shop/', name);
    const admin = root.with({ pathPrefix: `shop/${name}/` });
    await admin.write('sys/auth/approle', { type: 'approle' });
    await admin.write('sys/mounts/secret', { type: 'kv-v2' });
    return await createTeam(admin);
  };
  const tenant = await createNamespace('', 'shop');
  const busy = await createChild('busy');
  const quiet = await createChild('quiet');
  const inner = await createNamespace('shop/busy/', 'inner');
  // Real requests would need 200 entities.
  const keys = Array.from({ length: 2_000 }, (_, at) => `access-request-open/${tenant}/${inner}/${at}`);
  const header = { mount: clusterMounts.token, factVersion: node.runtime.factVersion };
  await recordInBatches(node.runtime, keys, {
    countMax: 500,
    build: (added) => ({
      facts: [{ ...header, fact: tokenFacts.encode({ type: 'accessRequestIndexed', added, removed: [] }) }],
    }),
  });
  await expect(busy.request({ emergency: true })).rejects.toThrow('access requests are open');
  await quiet.request({ emergency: true });
  expect(await quiet.canRead()).toBe(true);
});

test("an access grant does not let a member skip a rollout's slots", async () => {
  const { name, mia, grant } = await createTeam(root, 'sys/services/skipped');
  await root.write('sys/policy/rollouts', allow('sys/services/+/rollout'));
  await root.write(`identity/group/name/${name}-mia`, { policies: ['rollouts'] });
  await root.write('sys/services/skipped', { owner: `${name}-mia`, runs_on: { hosts: 'web' } });
  await grant();
  expect(await mia.status('GET', 'sys/services/skipped/rollout')).toBe(200);
  expect(await mia.status('POST', 'sys/services/skipped/rollout', { body: { now: true } })).toBe(403);
});

test('no wrapping token outlasts the access grant that allowed its read of sys/history', async () => {
  const { mia, grant } = await createTeam(root, 'sys/policies/acl/all');
  const path = 'sys/history?path=sys/policies/acl/all';
  expect(await mia.status('GET', path)).toBe(403);
  const id = await grant();
  await mia.read(path);
  const { text } = await mia.with({ headers: { 'X-Vault-Wrap-TTL': '24h' } }).call('GET', path);
  const token = JSON.parse(text).wrap_info?.token ?? 'not-issued';
  await decide(mia, id, 'end');
  expect(await root.status('POST', 'sys/wrapping/unwrap', { body: { token } })).toBe(400);
});
