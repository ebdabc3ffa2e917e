import { PollSchedule } from '@lockstep/agent/changes/poll-schedule';
import { Revalidators } from '@lockstep/agent/changes/revalidator';
import type { Client, JsonObject } from '@lockstep/client';
import { type Revalidation, revalidatedItemsMax } from '@lockstep/reports/revalidation';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { waitUntil } from '../../../support/wait.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';
import { declareService, isReady, startHost, startServiceCluster, waitForService } from './services.fixture.ts';

let cluster: SecretsCluster;
let caller: string;

beforeAll(async () => {
  cluster = await startServiceCluster();
  await cluster.write('sys/mounts/plain', { type: 'kv' });
  caller = await createToken('caller', [], { no_default_policy: true });
});
afterAll(() => cluster.close());

async function createToken(name: string, paths: readonly string[], settings: JsonObject = {}): Promise<string> {
  const policy = ['unused', ...paths].map((path) => `path "${path}" { capabilities = ["read"] }`).join('\n');
  await cluster.write(`sys/policies/acl/${name}`, { policy });
  const { body } = await cluster.node.call('POST', 'auth/token/create', { body: { policies: [name], ...settings } });
  return Object(body).auth.client_token;
}

async function read(path: string, token?: string, namespace = ''): Promise<{ etag: string; leaseId: string }> {
  const outcome = await cluster.admin.request('read', path, {}, { namespace, ...(token && { token }) });
  if (outcome.kind !== 'applied') throw new Error(outcome.message);
  return { etag: outcome.etag ?? '', leaseId: outcome.lease?.id ?? '' };
}

const ask = (holders: readonly JsonObject[], token = caller, namespace = '') =>
  cluster.admin.request('write', 'sys/revalidate', { holders }, { token, namespace });

async function revalidate(holder: JsonObject, token = caller, namespace = ''): Promise<Revalidation> {
  const outcome = await ask([holder], token, namespace);
  if (outcome.kind !== 'applied') throw new Error(outcome.message);
  return Object(outcome.data['holders'])[0];
}

describe('sys/revalidate', () => {
  const remove = (path: string) => cluster.admin.request('delete', path);
  test.each<[string, (name: string, token: string) => Promise<unknown>]>([
    ['written', (name) => cluster.write(`secret/data/${name}`, { data: { a: '2' } })],
    ['deleted', (name) => remove(`secret/data/${name}`)],
    ['destroyed', (name) => cluster.write(`secret/destroy/${name}`, { versions: [1] })],
    [
      'recreated',
      (name) =>
        remove(`secret/metadata/${name}`).then(() => cluster.write(`secret/data/${name}`, { data: { a: '1' } })),
    ],
    ['denied', (name) => remove(`sys/policies/acl/${name}`)],
    [
      'wrapped',
      (name) =>
        cluster.write(`sys/policies/acl/${name}`, {
          policy: `path "secret/*" {\ncapabilities = ["read"]\nmin_wrapping_ttl = "1s"\n}`,
        }),
    ],
    ['revoked', (_, token) => cluster.write('auth/token/revoke', { token })],
  ])('confirms a read until it is %s', async (name, change) => {
    const path = `secret/data/${name}`;
    await cluster.write(path, { data: { a: '1' } });
    const token = await createToken(name, [path]);
    const holder = { token, reads: { [path]: (await read(path, token)).etag } };
    expect(await revalidate(holder)).toEqual({ valid: true, changed: [], lease_ttls: [] });
    await change(name, token);
    expect(await revalidate(holder)).toEqual({ valid: name !== 'revoked', changed: [path], lease_ttls: [] });
  });

  test('confirms an unversioned secret and a service until each is written', async () => {
    await cluster.write('plain/a', { a: '1' });
    await declareService(cluster.node, 'held');
    const paths = ['plain/a', 'sys/services/held'];
    const reads = Object.fromEntries(await Promise.all(paths.map(async (path) => [path, (await read(path)).etag])));
    const holder = { token: await createToken('others', paths), reads };
    expect((await revalidate(holder)).changed).toEqual([]);
    await cluster.write('plain/a', { a: '2' });
    await declareService(cluster.node, 'held', { env: { API: 'secret/shop/api' } });
    expect((await revalidate(holder)).changed).toEqual(paths);
  });

  test("uses only the holder's permissions, and runs no handler", async () => {
    const path = 'secret/data/shop/api';
    const role = await cluster.createRole('unread');
    const { etag } = await read(path);
    const reads = { [path]: etag, [role]: '', 'unused/../secret/data/shop/api': etag, 'no/mount': '', '': '' };
    const holder = { token: await createToken('narrow', [role, 'unused/*']), reads };
    expect((await revalidate(holder, cluster.node.rootToken)).changed).toEqual(Object.keys(reads));
    expect(await cluster.listLeases(role)).toEqual([]);
  });

  test.each<[string, JsonObject]>([
    ['a use limit', { num_uses: 2 }],
    ['other addresses', { role_name: 'bound' }],
  ])('confirms nothing for a token with %s', async (_, settings) => {
    await cluster.write('auth/token/roles/bound', { token_bound_cidrs: '127.9.9.9/32' });
    const target = settings['role_name'] === undefined ? 'auth/token/create' : 'auth/token/create/bound';
    const { body } = await cluster.node.call('POST', target, {
      body: { policies: ['shop'], num_uses: settings['num_uses'] },
    });
    const path = 'secret/data/shop/api';
    const holder = { token: Object(body).auth.client_token, reads: { [path]: (await read(path)).etag } };
    expect(await revalidate(holder)).toMatchObject({ valid: false, changed: [path] });
  });

  test('returns the TTL of a lease until it is revoked, to a token that may look it up', async () => {
    const role = await cluster.createRole('leased');
    const token = await createToken('leased', [role]);
    const leases = [(await read(role, token)).leaseId, 'unknown'];
    expect((await revalidate({ token, leases })).lease_ttls.map((ttl) => ttl > 0)).toEqual([true, false]);
    expect((await revalidate({ token: caller, leases })).lease_ttls).toEqual([0, 0]);
    await cluster.write('sys/leases/revoke', { lease_id: leases[0] });
    expect((await revalidate({ token, leases })).lease_ttls).toEqual([0, 0]);
  });

  test('resolves paths in the namespace of the request, and respects its lock', async () => {
    await cluster.write('sys/namespaces/team', {});
    await cluster.write('team/sys/mounts/kv', { type: 'kv' });
    await cluster.write('team/kv/a', { a: '1' });
    const token = await createToken('team', ['team/kv/a']);
    const { etag } = await read('team/kv/a');
    const holder = { token, reads: { 'kv/a': etag, 'team/kv/a': etag } };
    expect((await revalidate(holder, token, 'team')).changed).toEqual(['team/kv/a']);
    expect((await revalidate(holder)).changed).toEqual(['kv/a']);
    await cluster.write('sys/namespaces/api-lock/lock/team', {});
    expect((await revalidate(holder)).changed).toEqual(['kv/a', 'team/kv/a']);
  });

  test('refuses an invalid or denied caller, and too many items', async () => {
    expect(await ask([], 'invalid')).toMatchObject({ code: 'denied' });
    const denied = await createToken('no-sys', []);
    await cluster.write('sys/policies/acl/no-sys', { policy: 'path "sys/*" { capabilities = ["deny"] }' });
    expect(await ask([], denied)).toMatchObject({ code: 'denied', subcode: 'policy' });
    const leases = Array.from({ length: revalidatedItemsMax }, (_, at) => `lease-${at}`);
    expect(await ask([{ token: caller, leases }])).toMatchObject({ code: 'invalid-input', field: 'holders' });
  });

  test("audits the paths, and only a hash of each holder's token", async () => {
    const token = await createToken('audited', []);
    await revalidate({ token, reads: { 'secret/data/audited-path': 'tag' } });
    expect(cluster.node.audited).toContain('secret/data/audited-path');
    expect(cluster.node.audited).not.toContain(token);
  });
});

describe('Revalidators', () => {
  const path = 'secret/data/shop/api';
  /** Holds a read for each tag, and returns the indexes of those that were woken. */
  const hold = (token: string, etags: readonly string[]): { readonly woken: number[]; readonly add: () => boolean } => {
    const revalidators = new Revalidators({ schedule: new PollSchedule(50), now: Date.now });
    const request: Client['request'] = (operation, target, data) =>
      cluster.admin.request(operation, target, data, { token });
    const session = { request };
    const woken = new Array<number>();
    const add = (etag = '', at = -1): boolean => {
      const opened = revalidators.openHold(session, () => woken.push(at));
      onTestFinished(opened.clear);
      return opened.set({ getUnlimitedToken: () => token }, { kind: 'read', path, etag });
    };
    etags.forEach(add);
    return { woken, add };
  };

  test('divides many items into requests, and wakes only the outdated one', async () => {
    const { etag } = await read(path);
    const etags = Array.from({ length: revalidatedItemsMax }, (_, at) => (at === 3 ? 'outdated' : etag));
    const { woken, add } = hold(await createToken('many', [path]), etags);
    await expect.poll(() => woken).toEqual([3]);
    expect(add()).toBe(true);
  });

  test('returns the items to polling if a policy denies the request', async () => {
    const token = await createToken('polling', []);
    await cluster.write('sys/policies/acl/polling', { policy: 'path "sys/revalidate" { capabilities = ["deny"] }' });
    const { woken, add } = hold(token, [(await read(path)).etag]);
    await expect.poll(() => woken).toEqual([0]);
    expect(add()).toBe(false);
  });
});

describe('an agent', () => {
  /** Returns the paths of the requests in the audit log from a character offset. */
  const listRequests = (offset: number): readonly string[] =>
    cluster.node.audited
      .slice(offset)
      .split('\n')
      .slice(1, -1)
      .map((line) => JSON.parse(line))
      .flatMap(({ type, request }) => (type === 'response' ? [request.path] : []));
  const waitForRounds = async (count: number): Promise<readonly string[]> => {
    const offset = cluster.node.audited.length;
    await waitUntil(() => listRequests(offset).filter((path) => path === 'sys/hosts/self/deliver').length >= count);
    return listRequests(offset);
  };

  test('polls nothing for each service, and notices a revoked lease, a revoked token and a lost permission', async () => {
    const services = ['first', 'second'];
    const DB = await cluster.createRole('steady');
    await declareService(cluster.node, 'first', { env: { API: 'secret/shop/api', DB } });
    await declareService(cluster.node, 'second', { identity: ['token'], env: { API: 'secret/shop/api' } });
    await using machine = await startHost(cluster.node, 'steady', { services, refresh_interval: '1s' });
    for (const name of services) await waitForService(machine, name, isReady);
    await waitForRounds(1);
    const hostPaths = /^(?:sys\/revalidate|sys\/hosts\/self|spiffe\/trust_bundle\/)/;
    expect((await waitForRounds(3)).filter((path) => !hostPaths.test(path))).toEqual([]);

    const account = machine.read('run/first/db.env');
    await cluster.write(`sys/leases/revoke-prefix/${DB}`, {});
    await waitUntil(() => machine.read('run/first/db.env') !== account);

    const token = machine.read('run/second/token');
    await cluster.write('auth/token/revoke', { token });
    await waitUntil(() => machine.read('run/second/token') !== token);

    await cluster.write('sys/policies/acl/no-api', {
      policy: 'path "secret/data/shop/api" { capabilities = ["deny"] }',
    });
    const self = await cluster.node.call('GET', 'auth/token/lookup-self', { token: machine.read('run/first/token') });
    await cluster.write(`identity/entity/id/${Object(self.body).data.entity_id}`, { policies: ['no-api'] });
    await waitForService(machine, 'first', ({ items }) =>
      items.some(({ error }) => error?.includes('"read" capability')),
    );
  });
});
