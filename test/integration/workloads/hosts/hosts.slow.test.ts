import { blocksPrefix } from '@lockstep/auth/token/containment/blocks';
import { readContainmentCounter } from '@lockstep/auth/token/containment/records';
import { findRetirement } from '@lockstep/auth/token/containment/retirements';
import { openClient, requireApplied } from '@lockstep/client';
import { principalRetiredCodec, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { hostPrefix, readHost } from '@lockstep/auth/identity/hosts/records';
import { examineLostTransaction } from '@lockstep/server/features/cluster/regions/failback/lost-transaction';
import { clusterMounts, rootNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { stabilizeTime } from '../../../support/stable-time.fixture.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';
import { findHost, HostMachine, invite, prepareForServices, requireToken } from './enrolled-host.fixture.ts';
import { newestFactVersion } from '@lockstep/contract/fact-version';

const node = await startTestNode();
const isValid = async (token: string): Promise<boolean> =>
  (await node.call('GET', 'auth/token/lookup-self', { token })).status === 200;
const report = (token: string, body: JsonFields) => node.call('POST', 'sys/hosts/self', { token, body });
const unwrap = (token: string) => node.call('POST', 'sys/wrapping/unwrap', { token });
const remove = (name: string, group = 'web', token?: string) =>
  node.call('POST', `sys/hosts/groups/${group}/remove`, { body: { name }, token });

async function countSecretIds(group: string): Promise<number> {
  return (
    JSON.parse((await node.call('GET', `auth/approle/role/hosts-${group}/secret-id?list=true`)).text).data?.keys
      .length ?? 0
  );
}

async function mintSvid(token: string): Promise<string> {
  const body = { audience: 'lockstep', workload: { name: 'orders' } };
  const { status, text } = await node.call('POST', 'spiffe/role/hosts-web/mintjwt', { token, body });
  expect(status, text).toBe(200);
  return JSON.parse(text).data.token;
}

const logInService = (svid: string) =>
  node.call('POST', 'auth/spiffe/login', {
    token: '',
    body: { role: 'service-orders' },
    headers: { Authorization: `Bearer ${svid}` },
  });

/** Returns the token of a user who may invite and remove the hosts of one group. */
async function createInviter(name: string, group: string): Promise<string> {
  await node.data('POST', `sys/policies/acl/${name}`, {
    policy: `path "sys/hosts/groups/${group}/*" { capabilities = ["update"] }`,
  });
  await node.data('POST', `auth/userpass/users/${name}`, { password: 'password', token_policies: name });
  return requireToken(await node.call('POST', `auth/userpass/login/${name}`, { body: { password: 'password' } }));
}

beforeAll(async () => {
  await prepareForServices(node);
  await node.data('POST', 'sys/auth/userpass', { type: 'userpass' });
  await node.data('POST', 'secret/data/shop/orders', { data: { key: 'first' } });
  await node.data('POST', 'sys/services/orders', {
    owner: 'shop',
    runs_on: { hosts: 'web' },
    env: { API: 'secret/shop/orders' },
  });
});
afterAll(() => node.close());

describe('invitations', () => {
  test("an inviter reaches only her group, and no one else's entity", async () => {
    const token = await createInviter('dana', 'db');
    await HostMachine.enroll(node, 'web-1');
    await node.data('POST', 'identity/entity', { name: 'host-admin', policies: ['shop'] });
    await expect(invite(node, 'web', 'web-2', token)).rejects.toThrow('permission denied');
    await expect(invite(node, 'db', 'web-1', token)).rejects.toThrow('is taken; choose another name');
    await expect(invite(node, 'db', 'web-1')).rejects.toThrow('first run lockstep host remove web-1');
    await expect(invite(node, 'db', 'admin', token)).rejects.toThrow('host-admin');
    await expect(invite(node, 'db', 'Web_1', token)).rejects.toThrow('lower-case');
    expect((await remove('web-1', 'db', token)).status).toBe(404);
    await invite(node, 'db', 'db-1', token);
    expect(await findHost(node, 'web-1')).toMatchObject({ state: 'enrolled' });
  });

  test('gRPC invites, lists and removes a host', async () => {
    const client = openClient({ addresses: [`http://${node.grpc}`], token: node.rootToken });
    onTestFinished(client.close);
    const host = { group: 'rpc', name: 'rpc-1' };
    const invitation = requireApplied(await client.host.inviteHost(host));
    expect(invitation.members).toMatchObject([{ address: node.http }]);
    const body = JSON.parse((await unwrap(invitation.wrapping_token)).text).data;
    const token = requireToken(await node.call('POST', 'auth/approle/login', { body }));
    await report(token, { agent_version: '1', services: [{ name: 'a', version: 3, ready: true }] });
    const listed = { ...host, state: 'enrolled', services: [{ name: 'a', version: 3, ready: true }] };
    expect(requireApplied(await client.host.listHosts({ group: 'rpc' })).hosts).toMatchObject([listed]);
    expect(requireApplied(await client.host.removeHost(host))).toMatchObject(host);
  });

  test('concurrent invitations and removals keep the role of a group until its last host leaves', async () => {
    const names = ['a', 'b', 'c', 'd'];
    await invite(node, 'batch', 'first');
    await Promise.all([remove('first', 'batch'), ...names.map((name) => invite(node, 'batch', name))]);
    expect(await countSecretIds('batch')).toBe(names.length);
    const page = { hosts: [{ name: 'b', state: 'invited' }, { name: 'c' }], next: 'c' };
    expect(await node.data('GET', 'sys/hosts?group=batch&after=a&limit=2')).toMatchObject(page);
    for (const name of names) await remove(name, 'batch');
    expect((await node.call('GET', 'auth/approle/role/hosts-batch')).status).toBe(404);
  });
});

describe('reports', () => {
  test('are printable, bounded and limited in rate, and only the host can send them', async () => {
    const token = await (await HostMachine.enroll(node, 'hostile')).logIn();
    const error = `\u001b[2J\u202e${'x'.repeat(2_000)}`;
    const services = Array.from({ length: 256 }, (_, at) => ({ name: `s\u001b${at}`, error }));
    expect((await report(token, { agent_version: '1\n\u009b', services })).status).toBe(204);
    const stored = JSON.stringify(await findHost(node, 'hostile'));
    expect(stored).not.toMatch(/\\u|\\n|[^ -~]/);
    expect(stored.length).toBeLessThan(30_000);
    expect((await report(token, { agent_version: '1', services: [...services, { name: 'more' }] })).status).toBe(400);
    const statuses: number[] = [];
    for (let version = 0; version < 12; version++)
      statuses.push((await report(token, { agent_version: version })).status);
    expect(statuses.at(-1)).toBe(429);
    // An unchanged report writes nothing, so it is not limited.
    const before = await findHost(node, 'hostile');
    expect((await report(token, { agent_version: before?.agent_version })).status).toBe(204);
    expect(await findHost(node, 'hostile')).toEqual(before);
    const forged = requireToken(await node.call('POST', 'auth/token/create', { body: { meta: { host: 'hostile' } } }));
    expect((await report(forged, { agent_version: '2' })).status).toBe(404);
  });
});

describe('removal and containment', () => {
  test('a host reads no secret, and mints no SVID of another group', async () => {
    await node.data('POST', 'sys/services/reports', { owner: 'shop', runs_on: { hosts: 'analytics' } });
    const token = await (await HostMachine.enroll(node, 'curious')).logIn();
    const mint = async (group: string, name: string): Promise<number> => {
      const body = { audience: 'lockstep', workload: { name } };
      return (await node.call('POST', `spiffe/role/hosts-${group}/mintjwt`, { token, body })).status;
    };
    expect([await mint('web', 'orders'), await mint('web', 'reports'), await mint('analytics', 'reports')]).toEqual([
      200, 400, 403,
    ]);
    expect((await node.call('GET', 'secret/data/shop/orders', { token })).status).toBe(403);
  });

  test('a removed host stays refused after its name has enrolled again, and is no incident', async () => {
    const old = await HostMachine.enroll(node, 'replaced');
    const hostToken = await old.logIn();
    const svid = await mintSvid(hostToken);
    const serviceToken = requireToken(await logInService(svid));
    const accessor = JSON.parse((await node.call('GET', 'auth/token/lookup-self', { token: serviceToken })).text).data
      .accessor;
    const listAccessors = async () => (await node.data('GET', 'auth/token/accessors?list=true'))['keys'];
    expect(await listAccessors()).toContain(accessor);

    expect((await remove('replaced')).status).toBe(200);
    expect(await findHost(node, 'replaced')).toBeUndefined();
    const successor = await HostMachine.enroll(node, 'replaced');
    expect(await isValid(requireToken(await logInService(await mintSvid(await successor.logIn()))))).toBe(true);
    expect([await isValid(hostToken), await isValid(serviceToken)]).toEqual([false, false]);
    expect([(await old.tryLogIn()).status, (await logInService(svid)).status]).toEqual([400, 403]);
    await expect.poll(listAccessors).not.toContain(accessor);
    expect(await node.data('GET', 'sys/containment')).toMatchObject({ containments: [] });
  });

  test('a removal revokes the leases and certificates of a host, but spares the hosts that it invited', async () => {
    await node.data('POST', 'sys/mounts/other', { type: 'pki' });
    await node.data('POST', 'other/root/generate/internal', { common_name: 'Root', key_type: 'ec' });
    await node.data('POST', 'other/roles/any', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    await node.data('POST', 'sys/mounts/ssh', { type: 'ssh' });
    await node.data('POST', 'ssh/roles/otp', { key_type: 'otp', default_user: 'app', cidr_list: '127.0.0.0/8' });
    const paths = ['sys/hosts/groups/web/invite', 'other/issue/any', 'ssh/creds/otp'];
    const policy = paths.map((path) => `path "${path}" { capabilities = ["update"] }`).join(' ');
    await node.data('POST', 'sys/policies/acl/provision', { policy });
    const issue = async (name: string, token: string): Promise<string> => {
      await node.data('POST', `identity/entity/name/host-${name}`, { policies: ['provision'] });
      return JSON.parse((await node.call('POST', 'other/issue/any', { token, body: { common_name: name } })).text).data
        .serial_number;
    };
    const isRevoked = async (serial: string) =>
      (await node.data('GET', `other/cert/${serial}`))['revocation_time'] !== 0;
    const token = await (await HostMachine.enroll(node, 'provisioner')).logIn();
    const own = await issue('provisioner', token);
    const { body } = await node.call('POST', 'ssh/creds/otp', { token, body: { ip: '127.0.0.1' } });
    const lookUpLease = async () =>
      (await node.call('POST', 'sys/leases/lookup', { body: { lease_id: body['lease_id'] } })).status;
    expect(await lookUpLease()).toBe(200);
    const invited = await HostMachine.enroll(node, 'provisioned', [], token);
    const other = await issue('provisioned', await invited.logIn());
    await remove('provisioner');
    await expect.poll(() => isRevoked(own)).toBe(true);
    await expect.poll(lookUpLease).toBe(400);
    expect(await isRevoked(other)).toBe(false);
    expect(await isValid(await invited.logIn())).toBe(true);
  });

  test('a failback repeats a lost removal', async () => {
    const machine = await HostMachine.enroll(node, 'lost');
    const runtime = node.runtime;
    const token = await machine.logIn();
    const { links = [] } = readHost(runtime.state(rootNamespaceMounts.identity), 'lost') ?? {};
    const retirement = {
      ...principalRetiredCodec.initial,
      principal: links.at(-1)?.principal ?? '',
      tenant: 'root',
      retiredMs: 1,
    };
    const fact = tokenFacts.encode({
      type: 'principalRetired',
      ...retirement,
      shares: [],
      expiresMs: Date.now() + 86_400_000,
    });
    const lost = {
      facts: [{ mount: clusterMounts.token, factVersion: newestFactVersion, fact }],
      expects: [],
      idempotency: undefined,
      restoredIndex: 0,
    };
    const listRepeated = () => examineLostTransaction(runtime, lost).flatMap(({ repeat }) => repeat ?? []);
    await runtime.recordFacts({ facts: listRepeated(), expects: [] }, performance.now() + waitTimeoutMs);
    expect([await isValid(token), (await machine.tryLogIn()).status, listRepeated()]).toEqual([false, 403, []]);
  });

  test('containing one host leaves its group running, and its name needs a release', async () => {
    const stolen = await HostMachine.enroll(node, 'stolen');
    const other = await HostMachine.enroll(node, 'other');
    const logInAsService = async (machine: HostMachine) =>
      requireToken(await logInService(await mintSvid(await machine.logIn())));
    const tokens = [await logInAsService(stolen), await logInAsService(other)];
    await node.data('POST', 'sys/containment/contain', { principal: 'stolen' });
    expect(await Promise.all(tokens.map(isValid))).toEqual([false, true]);
    expect([(await findHost(node, 'stolen'))?.state, (await findHost(node, 'other'))?.state]).toEqual([
      'contained',
      'enrolled',
    ]);
    expect((await remove('stolen')).text).toContain('lockstep contain release');
    await expect(invite(node, 'db', 'stolen')).rejects.toThrow('lockstep contain release');

    await expect.poll(() => node.data('POST', 'sys/containment/release', { principal: 'stolen' })).toBeDefined();
    expect(await isValid(await logInAsService(other))).toBe(true);
    expect(await findHost(node, 'stolen')).toMatchObject({ state: 'revoked' });
    expect((await remove('stolen')).status).toBe(200);
    expect(await isValid(await logInAsService(await HostMachine.enroll(node, 'stolen')))).toBe(true);
    expect((await stolen.tryLogIn()).status).toBe(400);
  });

  test('offboarding an inviter leaves her hosts running, and a full containment stops them', async () => {
    const token = await createInviter('erin', 'web');
    const machine = await HostMachine.enroll(node, 'hers', [], token);
    const pending = await invite(node, 'web', 'pending', token);
    await node.data('POST', 'sys/containment/contain', { principal: 'erin', since: '0s' });
    await expect
      .poll(() => node.data('POST', 'sys/containment/status', { principal: 'erin' }))
      .toMatchObject({ containment: { state: 'contained' } });
    expect(await isValid(await machine.logIn())).toBe(true);
    expect(await findHost(node, 'hers')).toMatchObject({ state: 'enrolled' });
    expect((await unwrap(pending)).status).not.toBe(200);

    await node.data('POST', 'sys/containment/contain', { principal: 'erin' });
    expect(await findHost(node, 'hers')).toMatchObject({ state: 'contained' });
    expect((await remove('hers')).status).toBe(200);
  });
});

// These tests advance the clock, so they come last.
describe('over time', () => {
  test('an enrolled host delivers and reports, also after an outage that outlasts its tokens', async () => {
    await using machine = await HostMachine.enroll(node, 'running', ['orders']);
    await machine.startAgent();
    const services = [{ name: 'orders', version: 1, ready: true }];
    await expect.poll(() => findHost(node, 'running')).toMatchObject({ agent_version: '9.9.9', services });
    await node.stop();
    machine.clockOffsetMs = 2 * 3_600_000;
    node.advance(machine.clockOffsetMs);
    await node.start();
    await node.data('POST', 'secret/data/shop/orders', { data: { key: 'second' } });
    await expect.poll(() => machine.read('run/orders/env')).toContain('second');
  });

  test('an unchanged report is stored in the background, or at once if its host has missed one', async () => {
    const names = ['steady-1', 'steady-2'];
    const tokens: string[] = [];
    for (const name of names) tokens.push(await (await HostMachine.enrollIn(node, 'steady', name)).logIn());
    const identities = node.runtime.state(rootNamespaceMounts.identity);
    const listVersions = (): readonly number[] => names.map((name) => identities.version(hostPrefix + name));
    const reportAll = () => Promise.all(tokens.map((token) => report(token, { agent_version: '0.0.0' })));
    const enrolled = Math.max(...listVersions());
    node.advance(60_000);
    await reportAll();
    await expect.poll(() => Math.min(...listVersions()), { timeout: waitTimeoutMs }).toBeGreaterThan(enrolled);
    const deferred = Math.max(...listVersions());
    node.advance(120_000);
    await reportAll();
    expect(Math.min(...listVersions())).toBeGreaterThan(deferred);
  });

  test('an invitation without a report ends, and its host stays listed only if it has logged in', async () => {
    const unused = await invite(node, 'late', 'unused');
    const body = JSON.parse((await unwrap(await invite(node, 'late', 'taken'))).text).data;
    const token = requireToken(await node.call('POST', 'auth/approle/login', { body }));
    node.advance(17 * 60_000);
    expect((await unwrap(unused)).status).not.toBe(200);
    await expect.poll(() => countSecretIds('late')).toBe(0);
    expect(await isValid(token)).toBe(false);
    expect(await findHost(node, 'taken')).toMatchObject({ state: 'unreported' });
    await node.data('POST', 'sys/hosts/groups/late/remove', { name: 'taken' });
    expect(await node.data('GET', 'sys/hosts?group=late')).toEqual({ hosts: [], next: '' });
    expect((await node.call('GET', 'identity/entity/name/host-unused')).status).toBe(404);
    expect(await isValid(token)).toBe(false);
    expect(await findHost(node, 'running')).toMatchObject({ state: 'silent' });
  });

  test("a removal's block is deleted when no SVID of the host can be valid", async () => {
    await findHost(node, 'running');
    const store = node.runtime.state(clusterMounts.token);
    const count = (): number => readContainmentCounter(store, 'retirements/*');
    expect(count()).toBeGreaterThan(0);
    node.advance(33 * 24 * 3_600_000);
    await stabilizeTime(node, node.runtime);
    await expect.poll(count).toBe(0);
    const blocked = await store.keys({ prefix: blocksPrefix, limit: 1_000 });
    expect(blocked.filter((key) => findRetirement(store, key.slice(blocksPrefix.length)))).toEqual([]);
    expect(blocked).not.toEqual([]);
  });
});
