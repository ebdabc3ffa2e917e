// Several host groups, the conditions of jobs, `allow`, and the lifetime of certificates.
import type { ImpactReport, PathReport } from '@lockstep/reports/access-reports';
import { afterAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { readCheck } from './diagnosis.fixture.ts';
import { createShopTenant, job, logInAsHost, logInAsJob, logInOnHost, manageServices, rule } from './team.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
const name = 'shop-orders';
const secret = 'flat/shop/a';
const path = `sys/services/${name}`;
const base = { owner: 'shop', runs_on: job, env_from: [secret] };
const on = (...hosts: readonly string[]) => ({ ...base, runs_on: { hosts } });
const canRead = async (session: TestClient) => (await session.status('GET', secret)) === 200;
let tenants = 0;

async function createShop() {
  const { admin, team } = await createShopTenant(root, `tenant-${++tenants}`);
  await admin.write(secret, { key: 'one' });
  const start = async (group: string) => logInOnHost(await logInAsHost(admin, group), group, name);
  return { admin, team, start, operator: node.client.with({ pathPrefix: admin.namespace }) };
}

describe('several host groups', () => {
  test('adding a group revokes nothing, and removing one ends its access', async () => {
    const { admin, team, start, operator } = await createShop();
    const countImpacted = async (fields: object) =>
      (await operator.write<ImpactReport>('sys/access/impact', { changes: [{ operation: 'write', path, fields }] }))
        .impacted.total;
    await team.write(path, on('web'));
    const web = await start('web');
    await canRead(web);
    expect(await countImpacted(on('web', 'jobs'))).toBe(0);
    await team.write(path, on('web', 'jobs'));
    const jobs = await start('jobs');
    expect([await canRead(web), await canRead(jobs)]).toEqual([true, true]);
    expect((await readCheck(team)).steps.filter(({ kind }) => kind === 'place')).toMatchObject([
      { subject: 'jobs' },
      { subject: 'web' },
    ]);
    const { indirect } = (await admin.read(`sys/access/path?path=${secret}`)) as PathReport;
    const runners = indirect.items.filter(({ step }) => step.action === 'run').map(({ principal }) => principal.name);
    expect(runners).toEqual(expect.arrayContaining(['hosts-jobs', 'hosts-web']));
    expect(await countImpacted(on('web'))).toBeGreaterThan(0);
    await team.write(path, on('web'));
    expect([await canRead(jobs), await canRead(await start('web'))]).toEqual([false, true]);
    expect(await admin.status('GET', 'spiffe/role/hosts-jobs')).toBe(404);
  });

  test('each group must lie within the owner record', async () => {
    const { admin, team } = await createShop();
    await admin.write('sys/service-owners/shop', { runs_on: [{ hosts: 'web' }, { hosts: 'jobs-*' }] });
    await team.write(path, on('web', 'jobs-1'));
    await expect(team.write(path, on('web', 'zone'))).rejects.toThrow('not among the places');
  });
});

describe('jobs', () => {
  test.for([
    ['github', { repository: 'acme/shop', ref: 'refs/tags/v1' }, { ref: 'refs/heads/v1' }],
    ['gitlab', { project_path: 'acme/shop', ref: 'v1', ref_type: 'tag' }, { ref_type: 'branch' }],
  ] as const)('a job on %s must match the tag and the environment', async ([system, claims, branch]) => {
    const { team } = await createShop();
    await team.write(path, {
      ...base,
      runs_on: { [system]: { repository: 'acme/shop', tag: 'v*', environment: 'live' } },
    });
    const logIn = (change: object) => logInAsJob(team, name, { ...claims, environment: 'live', ...change });
    expect(await canRead(await logIn({}))).toBe(true);
    for (const change of [
      branch,
      { ref: claims.ref.replace('v', 'xv') },
      { environment: 'live-2' },
      { environment: undefined },
    ])
      await expect(logIn(change)).rejects.toThrow('claim');
    await team.write(path, base);
    expect(await canRead(await logInAsJob(team, name))).toBe(true);
  });
});

describe('allow', () => {
  test("grants exact requests within the owner's access", async () => {
    const { admin, team } = await createShop();
    for (const type of ['transit', 'ssh']) await admin.write(`sys/mounts/${type}`, { type });
    await admin.write('transit/keys/shop');
    const wide = ['transit', 'ssh', 'pki', 'spiffe', 'secret', 'flat'].map((mount) =>
      rule(`${mount}/*`, 'read update sudo'),
    );
    const limits =
      rule('transit/export/hmac-key/shop/1', 'deny') +
      rule('transit/keys/shop', 'read') +
      rule('transit/sign/shop', 'update', 'required_parameters = ["context"]');
    await admin.write('sys/policies/acl/shop', { policy: manageServices + wide.join('') + limits });
    for (const [target, capability, reason] of [
      ['transit/keys/shop', 'update', 'does not have'],
      ['transit/sign/shop', 'update', 'only with constraints'],
      ['transit/export/hmac-key/shop/v1', 'read', 'does not have'],
      ['secret/rollback/a', 'update', 'another path'],
      ['transit/encrypt/shop', 'read', 'is not a path that transit/ can read'],
      ['secret/import/a', 'update', 'needs sudo'],
      ['ssh/issuers/import', 'update', 'is not exact'],
      ['pki/sign-verbatim', 'update', 'PKI or SPIFFE'],
      ['spiffe/role/a/mintjwt', 'update', 'PKI or SPIFFE'],
      ['absent/a', 'read', 'within a secrets engine'],
    ] as const)
      await expect
        .soft(admin.send('POST', path, { ...base, allow: { [target]: [capability] } }), target)
        .rejects.toThrow(reason);
    await team.write(path, { ...base, allow: { 'transit/encrypt/shop': ['update'], [secret]: ['update'] } });
    const service = await logInAsJob(team, name);
    const ciphertext = await service.write('transit/encrypt/shop', { plaintext: 'YQ==' }, 'data.ciphertext');
    await expect(service.write('transit/decrypt/shop', { ciphertext })).rejects.toThrow('permission denied');
    await service.write(secret, { key: 'two' });
    expect([await canRead(service), (await readCheck(team)).ok]).toEqual([true, true]);
  });
});

test("a service's certificate lasts no longer than its declared TTL, or else its role's", async () => {
  const { admin, team } = await createShop();
  const common_name = 'orders.example.com';
  const not_after = new Date(Date.now() + 9 * 86_400_000).toISOString();
  for (const [settings, ttl, minutes] of [
    [{ ttl: '1h', not_after_bound: 'permit' }, undefined, 60],
    [{ ttl: '1h', not_after_bound: '2099-01-01T00:00:00Z' }, '10m', 10],
    [{ max_ttl: '2h', not_after }, '5h', 120],
  ] as const) {
    await admin.write('pki/roles/web', { allow_any_name: true, key_type: 'ec', ...settings });
    await team.write(path, { ...base, files: { tls: { from: 'pki/issue/web', common_name, ttl, format: 'pem' } } });
    const service = await logInAsJob(team, name);
    const issue = (fields: object) =>
      service.write<number>(`pki/issue/service-${name}`, { common_name, ...fields }, 'data.expiration');
    for (const fields of [{}, { ttl: '100h' }])
      expect(((await issue(fields)) - Date.now() / 1_000) / 60).toBeCloseTo(minutes, -1);
    await expect(issue({ not_after })).rejects.toThrow('not_after');
    expect((await readCheck(team)).steps.filter(({ result }) => result !== 'ok')).toEqual([]);
  }
});

// This test comes last, because a restore affects every namespace.
test('refuses the SVID of a host group whose addition a restore has undone', async () => {
  const { admin, team } = await createShop();
  await team.write('sys/services/shop-other', on('jobs'));
  await team.write(path, on('web'));
  const host = await logInAsHost(admin, 'jobs');
  const operator = node.client;
  const { bytes } = await operator.call('GET', 'sys/storage/raft/snapshot');
  await team.write(path, on('web', 'jobs'));
  const jwt = await host.write(
    'spiffe/role/hosts-jobs/mintjwt',
    {
      audience: 'lockstep',
      workload: { name },
    },
    'data.token',
  );
  const logIn = () =>
    admin.with({ token: '' }).status('POST', 'auth/spiffe/login', { body: { role: `service-${name}`, jwt } });
  expect(await logIn()).toBe(200);
  await operator.write('sys/storage/raft/snapshot', bytes);
  expect(await logIn()).toBe(403);
});
