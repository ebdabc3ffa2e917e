// A service works only while its owner would still grant it. See `server/request/services/review-grant.ts`.
import type { JsonObject } from '@lockstep/contract/json';
import type { ImpactReport } from '@lockstep/reports/access-reports';
import type { ServiceCheck } from '@lockstep/reports/service-reports';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitForLeaseCheck } from '../../../support/lease-check.fixture.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { enrollHost } from './diagnosis.fixture.ts';
import {
  anyPlace,
  createShopTenant,
  job,
  jobClaims,
  logInAsHost,
  logInAsJob,
  logInOnHost,
  manageServices,
  reportBundles,
  rule,
} from './team.fixture.ts';

let node: TestNode;
let tenantCount = 0;

beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

const policyPath = 'sys/policies/acl/shop';
const groupPath = 'identity/group/name/shop';
const recordPath = 'sys/service-owners/shop';
const secret = 'flat/shop/key';
const env = { KEY: `${secret}#value`, OTHER: 'flat/shop/other#value' };
const files = { 'tls.pem': { from: 'pki/issue/web', common_name: 'a.example.com', format: 'pem' } };
const base = manageServices + reportBundles + rule('pki/issue/web', 'update');
const wide = base + rule('flat/shop/*', 'read');
const narrow = base + rule('flat/shop/other', 'read');

interface Change {
  readonly operation: 'replace' | 'delete';
  readonly path: string;
  readonly fields?: JsonObject;
}

const write = (path: string, fields: JsonObject): Change => ({ operation: 'replace', path, fields });
const remove = (path: string): Change => ({ operation: 'delete', path });

const apply = (admin: TestClient, { operation, path, fields }: Change): Promise<unknown> =>
  admin.send(operation === 'delete' ? 'DELETE' : 'POST', path, fields);

async function createShop(): Promise<TestClient> {
  const { admin, team } = await createShopTenant(node.client, `t${tenantCount++}`);
  for (const path of [secret, 'flat/shop/other']) await admin.write(path, { value: 'one' });
  await team.write('sys/services/shop-job', { owner: 'shop', runs_on: job, env, files });
  await team.write('sys/services/shop-web', { owner: 'shop', runs_on: { hosts: ['batch', 'web'] }, env });
  return admin;
}

async function readImpact(admin: TestClient, ...changes: readonly object[]): Promise<ImpactReport> {
  const report: ImpactReport = Object((await admin.send('POST', 'sys/access/impact', { changes }))['data']);
  expect(report.unevaluated).toEqual([]);
  return report;
}

const listNames = ({ dependents }: ImpactReport): readonly string[] => dependents.items.map(({ name }) => name).sort();

async function deliver(host: TestClient): Promise<string> {
  return JSON.stringify(await host.write('sys/hosts/self/deliver', { services: [{ name: 'shop-web' }] }));
}

async function listFailures(admin: TestClient, name: string): Promise<string> {
  const { steps }: ServiceCheck = Object(await admin.read(`sys/services/${name}/check`));
  return steps.flatMap(({ kind, result, message }) => (kind === 'owner' && result === 'failed' ? message : [])).join();
}

describe('a service loses a path, and regains it, when', () => {
  const withParent = async (admin: TestClient): Promise<void> => {
    const members = [await admin.read(groupPath, 'data.id')];
    await admin.write('sys/policies/acl/parent', { policy: wide });
    await admin.write('identity/group/name/parent', { policies: ['parent'], member_group_ids: members });
    await admin.write(policyPath, { policy: narrow });
  };
  const withNarrow = (admin: TestClient) => admin.write('sys/policies/acl/narrow', { policy: narrow });
  const restorePolicy = write(policyPath, { policy: wide });
  const constrained = rule(secret, 'read', 'min_wrapping_ttl = "1m"');

  const cases: readonly (readonly [string, Change, Change, ((admin: TestClient) => Promise<unknown>)?])[] = [
    ['a rule is removed', write(policyPath, { policy: narrow }), restorePolicy],
    ['a deny rule is added', write(policyPath, { policy: wide + rule(secret, 'deny') }), restorePolicy],
    ['a constraint is added', write(policyPath, { policy: wide + constrained }), restorePolicy],
    ['the policy is deleted', remove(policyPath), restorePolicy],
    ['the group loses the policy', write(groupPath, { policies: [] }), write(groupPath, { policies: ['shop'] })],
    [
      'a parent group loses the policy',
      write('identity/group/name/parent', { policies: [] }),
      write('identity/group/name/parent', { policies: ['parent'] }),
      withParent,
    ],
    ['a parent group is deleted', remove('identity/group/name/parent'), restorePolicy, withParent],
    ['the group is deleted', remove(groupPath), write(groupPath, { policies: ['shop'] })],
    [
      'the record names other policies',
      write(recordPath, { ...anyPlace, policies: ['narrow'] }),
      write(recordPath, anyPlace),
      withNarrow,
    ],
    ['the record drops its place', write(recordPath, { runs_on: [{ hosts: 'other' }] }), write(recordPath, anyPlace)],
    ['the record is deleted', remove(recordPath), write(recordPath, anyPlace)],
  ];

  test.each(cases.map(([name, change, undo, prepare]) => ({ name, change, undo, prepare })))(
    '$name',
    async ({ change, undo, prepare }) => {
      const admin = await createShop();
      await prepare?.(admin);
      const service = await logInAsJob(admin, 'shop-job');
      const host = await enrollHost(admin, 'one', []);
      expect(await service.read(secret, 'data.value')).toBe('one');
      expect(await deliver(host)).toContain('"one"');
      expect.soft(listNames(await readImpact(admin, change))).toEqual(['shop-job', 'shop-web']);

      await apply(admin, change);
      await admin.write(secret, { value: 'two' });
      const denied = await service.call('GET', secret);
      expect(denied.status).toBe(403);
      expect(denied.text).toContain('owner');
      expect(await deliver(host)).not.toContain('"two"');
      expect(await deliver(host)).toContain('owner');
      expect(await listFailures(admin, 'shop-job')).toContain('owner');

      await apply(admin, undo);
      expect(await service.read(secret, 'data.value')).toBe('two');
      expect(await deliver(host)).toContain('"two"');
      expect(await listFailures(admin, 'shop-job')).toBe('');
    },
  );
});

test('an equal or wider write, and the renaming of the group, end nothing', async () => {
  const admin = await createShop();
  const service = await logInAsJob(admin, 'shop-job');
  for (const change of [
    write(policyPath, { policy: wide }),
    write(policyPath, { policy: base + rule('flat/*', 'read list') }),
    write(recordPath, { runs_on: [job, { hosts: '*' }], policies: ['shop'] }),
    write(`identity/group/id/${await admin.read<string>(groupPath, 'data.id')}`, { name: 'store' }),
  ]) {
    expect(listNames(await readImpact(admin, change))).toEqual([]);
    await apply(admin, change);
    expect(await service.read(secret, 'data.value')).toBe('one');
  }
  await logInAsJob(admin, 'shop-job');
  await admin.write(policyPath, { policy: narrow });
  expect(await service.status('GET', secret)).toBe(403);
});

test("a lost path is denied to the token's children and in a revalidation, and the other paths remain", async () => {
  const admin = await createShop();
  const service = await logInAsJob(admin, 'shop-job');
  await admin.write('sys/policies/acl/parent', { policy: rule('auth/token/create', 'update') });
  const entityId = await service.read<string>('auth/token/lookup-self', 'data.entity_id');
  await admin.write(`identity/entity/id/${entityId}`, { policies: ['parent'] });
  const children = [];
  for (const type of ['service', 'batch'])
    children.push(service.with({ token: await service.write('auth/token/create', { type }, 'auth.client_token') }));
  const { headers } = await service.call('GET', secret);
  const holders = [{ token: service.token, reads: { [secret]: headers['etag'] } }];
  const listChanged = () => service.write('sys/revalidate', { holders }, 'data.holders.0.changed');
  expect(await listChanged()).toEqual([]);

  await admin.write(policyPath, { policy: narrow });
  for (const client of [service, ...children]) {
    expect(await client.status('GET', secret)).toBe(403);
    expect(await client.status('GET', 'flat/shop/other')).toBe(200);
  }
  expect(await listChanged()).toEqual([secret]);
  const id = /policy explain ([\w-]+)/.exec((await service.call('GET', secret)).text)?.[1];
  expect(await admin.write('sys/policies/explain', { id })).toMatchObject({
    allowed_now: false,
    reason: expect.stringContaining('the owner "shop"'),
    suggested_rule: '',
  });
  expect(JSON.stringify(await admin.read('sys/services/shop-job/status', 'data.denials'))).toContain('owner');
});

test("the service's own policy does not count as its owner's", async () => {
  const admin = await createShop();
  await admin.write(groupPath, { policies: ['service/shop-job'] });
  expect(await (await logInAsJob(admin, 'shop-job')).status('GET', secret)).toBe(403);
});

test.each([
  ['the owner loses the role', write(policyPath, { policy: manageServices + reportBundles + rule('flat/*', 'read') })],
  ['the role loses the name', write('pki/roles/web', { allowed_domains: ['example.net'], key_type: 'ec' })],
  ['the role is deleted', remove('pki/roles/web')],
])('a service gets no certificate once %s', async (_name, change) => {
  const admin = await createShop();
  const service = await logInAsJob(admin, 'shop-job');
  const issue = () => service.call('POST', 'pki/issue/service-shop-job', { body: { common_name: 'a.example.com' } });
  expect((await issue()).status).toBe(200);
  expect(listNames(await readImpact(admin, change))).toEqual(['shop-job']);
  await apply(admin, change);
  expect((await issue()).status).toBe(403);
  expect(await service.status('GET', secret)).toBe(200);
});

test('an open subscription of a job or a host gets no event of a lost path', async () => {
  const admin = await createShop();
  const clients = [await logInAsJob(admin, 'shop-job'), await enrollHost(admin, 'one', [])];
  const server = { http: node.http, rootToken: '', namespace: `t${tenantCount - 1}/` };
  const subscribers = await Promise.all(clients.map(({ token }) => subscribeToEvents(server, 'kv*', token)));
  const listNextPaths = async (): Promise<readonly unknown[]> =>
    (await Promise.all(subscribers.map(({ next }) => next()))).map(({ data }) => data.event.metadata['path']);
  await admin.write(secret, { value: 'two' });
  expect(await listNextPaths()).toEqual([secret, secret]);
  await admin.write(policyPath, { policy: narrow });
  for (const path of [secret, 'flat/shop/other']) await admin.write(path, { value: 'three' });
  expect(await listNextPaths()).toEqual(['flat/shop/other', 'flat/shop/other']);
  for (const subscriber of subscribers) subscriber.close();
});

test('only the leases that a service may no longer obtain end', async () => {
  const admin = await createShop();
  const role = { allowed_domains: ['example.com'], allow_subdomains: true, key_type: 'ec', generate_lease: true };
  const policy = (...roles: readonly string[]) => ({
    policy: wide + roles.map((name) => rule(`pki/issue/${name}`, 'update')).join(''),
  });
  await admin.write(policyPath, policy('kept', 'lost'));
  await admin.write(recordPath, { runs_on: [job, { github: { ...job.github, branch: 'next' } }] });
  const obtainLease = async (name: string, roleName: string, branch = 'main'): Promise<string> => {
    await admin.write(`pki/roles/${roleName}`, { ...role, ttl: '1h' });
    const file = { ...files['tls.pem'], from: `pki/issue/${roleName}` };
    const runs_on = { github: { ...job.github, branch } };
    await admin.write(`sys/services/${name}`, { owner: 'shop', runs_on, files: { 'tls.pem': file } });
    const service = await logInAsJob(admin, name, { ...jobClaims, ref: `refs/heads/${branch}` });
    return await service.write(`pki/issue/service-${name}`, { common_name: 'a.example.com' }, 'lease_id');
  };
  const ids = [
    await obtainLease('shop-a', 'kept'),
    await obtainLease('shop-b', 'lost'),
    await obtainLease('shop-c', 'kept', 'next'),
  ];
  const lookUp = (lease_id: string) => admin.status('POST', 'sys/leases/lookup', { body: { lease_id } });
  await admin.write(policyPath, policy('kept'));
  await admin.write(recordPath, { runs_on: [job] });
  await expect.poll(() => Promise.all(ids.map(lookUp)), { timeout: 20_000 }).toEqual([200, 400, 400]);
});

test('a lease stays after the definition has dropped its path, because a host may wait in a rollout', async () => {
  const admin = await createShop();
  const body = { common_name: 'a.example.com' };
  const role = { allowed_domains: ['example.com'], allow_subdomains: true, key_type: 'ec', generate_lease: true };
  await admin.write('pki/roles/web', { ...role, ttl: '1h' });
  await admin.write('sys/services/shop-a', { owner: 'shop', runs_on: job, env, files });
  const lease_id = await (await logInAsJob(admin, 'shop-a')).write('pki/issue/service-shop-a', body, 'lease_id');
  await admin.write('sys/services/shop-a', { owner: 'shop', runs_on: job, env, files: {} });
  await waitForLeaseCheck(admin, 'pki/issue/web', body);
  expect(await admin.status('POST', 'sys/leases/lookup', { body: { lease_id } })).toBe(200);
});

test('a host group that the record drops gets no token, SVID or delivery, and the other group keeps them', async () => {
  const admin = await createShop();
  const web = await enrollHost(admin, 'one', []);
  const batch = await logInAsHost(admin, 'batch');
  const onWeb = await logInOnHost(web, 'web', 'shop-web');
  const onBatch = await logInOnHost(batch, 'batch', 'shop-web');
  const mint = { audience: 'lockstep', workload: { name: 'shop-web' } };
  const jwt = await web.write('spiffe/role/hosts-web/mintjwt', mint, 'data.token');
  // As `lockstep plan` does, the change names only the field that differs.
  const change = { operation: 'write', path: recordPath, fields: { runs_on: [job, { hosts: 'batch' }] } };
  expect(listNames(await readImpact(admin, change))).toEqual(['shop-web']);

  await admin.write(recordPath, change.fields);
  expect(await onWeb.status('GET', secret)).toBe(403);
  expect(await deliver(web)).not.toContain('"one"');
  expect(await web.status('POST', 'spiffe/role/hosts-web/mintjwt', { body: mint })).toBe(403);
  const login = await web
    .with({ token: '' })
    .call('POST', 'auth/spiffe/login', { body: { role: 'service-shop-web', jwt } });
  expect(login.text).toContain(recordPath);
  expect(await onBatch.status('GET', secret)).toBe(200);
  await logInOnHost(batch, 'batch', 'shop-web');
});

test('the impact report lists the recorded uses that the owner would no longer grant', async () => {
  const admin = await createShop();
  const service = await logInAsJob(admin, 'shop-job');
  for (const path of [secret, 'flat/shop/other']) await service.read(path);
  const listUses = async (...changes: readonly object[]): Promise<readonly string[]> =>
    (await readImpact(admin, ...changes)).impacted.items
      .filter(({ path }) => path.startsWith('flat/'))
      .map(({ path, outcome, reason }) => `${path} ${outcome} ${reason.includes('owner')}`)
      .sort();
  const narrowing = write(policyPath, { policy: narrow });
  await expect.poll(() => listUses(narrowing), { timeout: 10_000 }).toEqual([`${secret} denied true`]);
  expect(await listUses(remove(recordPath))).toEqual([`${secret} denied true`, 'flat/shop/other denied true']);
  await admin.write('sys/policies/acl/mall', { policy: wide });
  await admin.write('identity/group/name/mall', { policies: ['mall'] });
  const transfer = write('sys/services/shop-job', { owner: 'mall', runs_on: job, env, files });
  expect(await listUses(narrowing, transfer)).toEqual([]);
});

describe('a job logs in', () => {
  const gitlab = { gitlab: job.github };
  const gitlabClaims = { project_path: 'acme/shop', ref: 'main', ref_type: 'branch' };
  let admin: TestClient;
  const logIn = (service: string, claims: object): Promise<string> =>
    logInAsJob(admin, service, claims).then(() => 'accepted', String);

  beforeAll(async () => {
    admin = await createShop();
    await admin.write('sys/services/shop-lab', { owner: 'shop', runs_on: gitlab });
  });

  test.each(['push', 'workflow_dispatch', 'schedule', 'release'])("for GitHub's %s", async (event_name) => {
    expect(await logIn('shop-job', { ...jobClaims, event_name })).toBe('accepted');
  });

  test.each(['pull_request_target', 'pull_request', 'workflow_run', 'issue_comment', 'issues', 'fork', 'new_event'])(
    "not for GitHub's %s",
    async (event_name) => {
      expect(await logIn('shop-job', { ...jobClaims, event_name })).toContain('runs_on.github.events');
    },
  );

  test("for GitLab's push, and not for a merge request", async () => {
    expect(await logIn('shop-lab', { ...gitlabClaims, pipeline_source: 'push' })).toBe('accepted');
    for (const pipeline_source of ['merge_request_event', 'external_pull_request_event', 'parent_pipeline'])
      expect(await logIn('shop-lab', { ...gitlabClaims, pipeline_source })).toContain('runs_on.gitlab.events');
  });

  test('for the events that both its definition and its owner record name', async () => {
    const place = (...events: readonly string[]) => ({ github: { ...job.github, events } });
    const declare = (runs_on: object) => admin.write('sys/services/shop-pr', { owner: 'shop', runs_on, env });
    const both = place('push', 'pull_request_target');
    await declare(place('push'));
    expect(await logIn('shop-pr', { ...jobClaims, event_name: 'schedule' })).toContain('403');
    const pushed = await logInAsJob(admin, 'shop-pr', { ...jobClaims, event_name: 'push' });
    await expect(declare(both)).rejects.toThrow(recordPath);
    await admin.write(recordPath, { runs_on: [...anyPlace.runs_on, both] });
    await declare(both);
    expect(await pushed.status('GET', secret)).toBe(200);
    const proposed = await logInAsJob(admin, 'shop-pr', { ...jobClaims, event_name: 'pull_request_target' });
    await declare(place('push'));
    expect(await proposed.status('GET', secret)).toBe(403);
  });
});
