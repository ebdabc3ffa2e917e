import type { DeliveredService, DeliveryResponse, RequestedService } from '@lockstep/reports/host-delivery';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { requireStringField } from '../../../support/require-string-field.ts';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import { rule } from '../services/team.fixture.ts';
import { findHost, HostMachine, prepareForServices } from './enrolled-host.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
await prepareForServices(node);
const path = 'sys/hosts/self/deliver';
const denied = { error: { code: 'denied' } };

const getData = async (session: TestClient, method: string, target: string, body?: JsonFields) =>
  JSON.parse(JSON.stringify(await session.send(method, target, body))).data;
const listTags = ({ definition, secrets }: DeliveredService): string =>
  [definition, ...secrets].map((one) => one?.etag).join(' ');
const findEntity = async (host: string): Promise<string> => (await findHost(node, host))?.entity_id ?? '';
const enroll = async (group: string, name: string): Promise<TestClient> =>
  root.with({ token: await (await HostMachine.enrollIn(node, group, name)).logIn() });

async function declare(name: string, group: string, value = `value of ${name}`, keys = ['a', 'b']): Promise<void> {
  for (const key of keys) await root.write(`secret/data/shop/${name}/${key}`, { data: { value } });
  const env = Object.fromEntries(keys.map((key) => [key.toUpperCase(), `secret/shop/${name}/${key}`]));
  await root.write(`sys/services/${name}`, { owner: 'shop', runs_on: { hosts: group }, env });
}

/** Creates a service, a host group and a host of the same name. */
async function createSite(name: string) {
  await declare(name, name);
  const host = await enroll(name, name);
  const deliver = async (request: Partial<RequestedService> = {}, sender = host): Promise<DeliveredService> =>
    (await getData(sender, 'POST', path, { services: [{ name, ...request }] })).services[0];
  const first = await deliver();
  expect(
    first.secrets.map(({ data }) => data),
    JSON.stringify(first),
  ).toEqual([{ value: `value of ${name}` }, { value: `value of ${name}` }]);
  const alias = {
    alias_name: `spiffe://example.org/service/${name}`,
    alias_mount_accessor: await root.read('sys/auth/spiffe', 'data.accessor'),
  };
  const entity = await root.write('identity/lookup/entity', alias, 'data.id');
  return { name, host, deliver, entity, held: listTags(first) };
}

async function writeUntilEnd(target: string, body: JsonFields): Promise<void> {
  await root.write(target, body);
  onTestFinished(async () => {
    await root.send('DELETE', target);
  });
}

async function deny(entity: string, target: string): Promise<void> {
  await root.write(`sys/policies/acl/${entity}`, { policy: rule(target, 'deny') });
  await root.write(`identity/entity/id/${entity}`, { policies: [entity] });
}

describe('refuses a service, like its mint or login,', () => {
  type Site = Awaited<ReturnType<typeof createSite>>;
  const enforceMfa = async ({ entity }: Site): Promise<void> => {
    const method = await root.write('identity/mfa/method/totp', { issuer: 'shop' }, 'data.method_id');
    await writeUntilEnd('identity/mfa/login-enforcement/shop', {
      mfa_method_ids: [method],
      identity_entity_ids: [entity],
    });
  };

  test.each<[string, (site: Site) => Promise<unknown>]>([
    ['disabled-entity', ({ entity }) => root.send('POST', `identity/entity/id/${entity}`, { disabled: true })],
    ['contained-entity', ({ entity }) => root.send('POST', 'sys/containment/contain', { principal: entity })],
    [
      'contained-id',
      ({ name }) => root.send('POST', 'sys/containment/contain', { principal: `spiffe://example.org/service/${name}` }),
    ],
    ['denied-mint', async ({ name }) => deny(await findEntity(name), `spiffe/role/hosts-${name}/mintjwt`)],
    [
      'bound-cidrs',
      () =>
        writeUntilEnd('sys/service-owners/shop', { runs_on: [{ hosts: '*' }], token_bound_cidrs: ['127.9.9.9/32'] }),
    ],
    ['mfa', enforceMfa],
  ])('with %s', async (name, restrict) => {
    const site = await createSite(name);
    await restrict(site);
    expect([await site.deliver(), await site.deliver({ held: site.held, token: 'always' })]).toMatchObject([
      denied,
      denied,
    ]);
  });
});

test("delivers only while the auth mount's trust bundle has the key that signs the host's SVIDs", async () => {
  const { deliver, held } = await createSite('trust');
  await writeUntilEnd('sys/mounts/other', { type: 'spiffe' });
  await root.write('other/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  const copyBundle = async (mount: string) => ({
    profile: 'static',
    bundle: (await node.call('GET', `${mount}/trust_bundle/web`)).text,
  });
  const local = (mount: string) => ({ profile: 'local', mount });
  const results: DeliveredService[] = [];
  for (const config of [local('other'), await copyBundle('other'), await copyBundle('spiffe'), local('spiffe/')]) {
    await root.write('auth/spiffe/config', config);
    results.push(await deliver({ held, token: 'always' }));
  }
  const refused = { error: { code: 'invalid-input' } };
  const accepted = { auth: { renewable: true } };
  expect(results).toMatchObject([refused, refused, accepted, accepted]);
});

test('sends secrets while the disk is full, and fails only the parts that must be stored', async () => {
  const { host, deliver } = await createSite('disk');
  const rollout = { revision: '', trial: '', result: 'running', error: '' } as const;
  await deliver({ rollout });
  await declare('disk-new', 'disk');
  const setDisk = async (freeMiB: number, level: string): Promise<void> => {
    node.freeBytes = freeMiB * 2 ** 20;
    await waitUntil(async () => (await node.call('GET', 'sys/health')).body['disk'] === level);
    await waitUntil(
      async () =>
        ((await root.status('POST', 'secret/data/probe', { body: { data: {} } })) === 507) !== (level === 'ok'),
    );
  };
  onTestFinished(() => setDisk(2 ** 20, 'ok'));
  const error = { code: 'disk-full' };
  const sent = { data: { value: 'value of disk' } };
  const services = [{ name: 'disk', rollout, token: 'always' }, { name: 'disk-new' }];
  for (const [level, freeMiB] of Object.entries({ full: 180, exhausted: 1 })) {
    await setDisk(freeMiB, level);
    expect(await getData(host, 'POST', path, { services, report: { agent_version: '7' } }), level).toMatchObject({
      report_error: error,
      services: [{ secrets: [sent, sent], token_error: error }, { error }],
    });
  }
});

test('serves only an enrolled host, and only the services of its group', async () => {
  const { host, deliver } = await createSite('placed');
  expect(await deliver({}, await enroll('elsewhere', 'elsewhere'))).toEqual({ absent: true });
  for (const name of ['unknown', '../No_Name']) expect(await deliver({ name })).toEqual({ absent: true });
  const service = root.with({
    token: requireStringField((await deliver({ token: 'always' })).auth ?? {}, 'client_token'),
  });
  const services = [{ name: 'placed' }];
  for (const other of [root, service]) expect(await other.status('POST', path, { body: { services } })).toBe(404);
  expect(await host.status('POST', path, { body: { services: [...services, ...services] } })).toBe(400);
  expect((await host.call('POST', path, { body: { services }, headers: { 'x-vault-wrap-ttl': '1m' } })).status).toBe(
    400,
  );
  expect(await service.status('POST', 'auth/token/renew-self', { body: {} })).toBe(200);
  await root.write('sys/hosts/groups/placed/remove', { name: 'placed' });
  expect(await host.status('POST', path, { body: { services } })).toBe(403);
  expect(await service.status('GET', 'secret/data/shop/placed/a')).toBe(403);
});

test('sends only what has changed, and fails only the secret that is denied or deleted', async () => {
  const { deliver, held, entity } = await createSite('changes');
  await root.write('secret/data/shop/changes/b', { data: { value: 'new' } });
  const { definition, secrets } = await deliver({ held });
  expect([definition, ...secrets.map(({ data }) => data)]).toEqual([undefined, undefined, { value: 'new' }]);
  await deny(entity, 'secret/data/shop/changes/a');
  expect((await deliver({ held })).secrets).toMatchObject([denied, { version: 2 }]);
  await root.send('DELETE', 'secret/data/shop/changes/b');
  expect((await deliver({ held })).secrets).toMatchObject([denied, { error: { code: 'not-found' } }]);
  expect(JSON.stringify(await root.read('sys/services/changes/status'))).toContain('has no access to this path');
});

test("checks each host's own policy and links, although another host has received the service", async () => {
  const { deliver } = await createSite('shared');
  const restricted = await enroll('shared', 'shared-2');
  const contained = await enroll('shared', 'shared-3');
  for (const host of [restricted, contained]) expect((await deliver({}, host)).secrets).toHaveLength(2);
  await deny(await findEntity('shared-2'), 'spiffe/role/hosts-shared/mintjwt');
  await root.write('sys/containment/contain', { principal: await findEntity('shared-3') });
  expect((await deliver()).secrets).toHaveLength(2);
  expect(await deliver({}, restricted)).toMatchObject(denied);
  expect(await contained.status('POST', path, { body: { services: [{ name: 'shared' }] } })).toBe(403);
});

test('stops confirming a version that is deleted by its age, without any write', async () => {
  const { deliver } = await createSite('aged');
  await root.write('secret/metadata/shop/aged/a', { delete_version_after: '1s' });
  await root.write('secret/data/shop/aged/a', { data: { value: 'brief' } });
  const held = listTags(await deliver());
  await waitUntil(async () => (await deliver({ held })).secrets[0]?.error?.code === 'not-found');
});

test('issues a renewable token without minting a JWT, and audits its login', async () => {
  const { deliver } = await createSite('unsigned');
  const offset = node.audited.length;
  const token = requireStringField((await deliver({ token: 'always' })).auth ?? {}, 'client_token');
  const audited = node.audited.slice(offset);
  expect(audited).toContain('"path":"auth/spiffe/login"');
  expect(audited).not.toContain('mintjwt');
  expect(await root.with({ token }).status('POST', 'auth/token/renew-self', { body: {} })).toBe(200);
  const forged = { role: 'service-unsigned', impliedSvid: { spiffeId: 'spiffe://example.org/service/unsigned' } };
  expect(await root.status('POST', 'auth/spiffe/login', { body: forged })).toBe(400);
  await root.write('sys/containment/contain', { principal: await findEntity('unsigned') });
  expect(await root.with({ token }).status('GET', 'secret/data/shop/unsigned/a')).toBe(403);
});

test('counts a token toward the quota of the mint, and audits its refusal', async () => {
  const { deliver } = await createSite('mints');
  await writeUntilEnd('sys/quotas/rate-limit/mints', { path: 'spiffe/', rate: 1, interval: '1h' });
  expect(await deliver({ token: 'always' })).toMatchObject({ auth: { renewable: true } });
  const offset = node.audited.length;
  expect(await deliver({ token: 'always' })).toMatchObject({ token_error: { code: 'rate-limited' } });
  expect(node.audited.slice(offset)).toContain('"token_error":"rate-limited');
});

test("accepts no other host's tags, and lists what a contained host has received", async () => {
  const { deliver, held } = await createSite('claims');
  const second = await deliver({ held }, await enroll('claims', 'claims-2'));
  expect(second.secrets.filter(({ data }) => data !== undefined)).toHaveLength(2);
  const principal = await findEntity('claims-2');
  await root.write('sys/containment/contain', { principal });
  const { replace } = await getData(root, 'POST', 'sys/containment/status', { principal });
  expect(replace.items).toMatchObject([
    { path: expect.stringContaining('claims/a') },
    { path: expect.stringContaining('claims/b') },
  ]);
});

test('charges rate limit quotas for what it sends, and lease count quotas for tokens', async () => {
  const { host, deliver, held } = await createSite('quotas');
  await writeUntilEnd('sys/quotas/rate-limit/kv', { path: 'secret/', rate: 1, interval: '1h' });
  await writeUntilEnd('sys/quotas/lease-count/logins', { path: 'auth/spiffe/', role: 'service-quotas', max_leases: 1 });
  await writeUntilEnd('sys/service-owners/shop', { runs_on: [{ hosts: '*' }], token_max_ttl: 600 });
  const error = { code: 'rate-limited' };
  expect(await deliver({ token: 'always' })).toMatchObject({
    auth: { lease_duration: 600 },
    secrets: [{ version: 1 }, { error }],
  });
  expect(await deliver({ held, token: 'always' })).toMatchObject({
    token_error: error,
    secrets: [{ version: 1 }, { version: 1 }],
  });
  await writeUntilEnd('sys/quotas/rate-limit/deliveries', { path, rate: 1, interval: '1h' });
  expect([await host.status('POST', path, { body: {} }), await host.status('POST', path, { body: {} })]).toEqual([
    200, 429,
  ]);
});

test('sends the versions that a rollout assigns', async () => {
  const { deliver } = await createSite('staged');
  const rollout = { revision: '', trial: '', result: 'running', error: '' } as const;
  const revision = (await deliver({ rollout })).assignment?.id ?? '';
  await root.write('secret/data/shop/staged/a', { data: { value: 'new' } });
  const starting = await deliver({ rollout });
  expect(starting.secrets[0]).toMatchObject({ version: 1, data: { value: 'value of staged' } });
  expect((await deliver({ rollout, held: listTags(starting) })).secrets[0]).not.toHaveProperty('data');
  const trial = await deliver({ rollout: { ...rollout, revision }, held: listTags(starting) });
  expect(trial).toMatchObject({
    assignment: { is_trial: true },
    secrets: [{ data: { value: 'new' } }, { version: 1 }],
  });
});

test('defers the services that do not fit the response', async () => {
  const { host } = await createSite('small');
  await declare('large', 'small', 'x'.repeat(900_000), ['a', 'b', 'c', 'd', 'e']);
  await host.write(path, { services: [{ name: 'large' }] });
  const { services } = await getData(host, 'POST', path, { services: [{ name: 'large' }, { name: 'small' }] });
  const { secrets }: DeliveredService = services[0];
  expect(secrets.map(({ error }) => error?.code ?? 'sent')).toEqual(['sent', 'sent', 'sent', 'sent', 'too-large']);
  expect(services[1]).toEqual({ deferred: true });
});

test('audits ten services and a report in one pair of lines, in which a search finds each read', async () => {
  const names = Array.from({ length: 10 }, (_, index) => `fleet-${index}`);
  for (const name of names) await declare(name, 'fleet', 'a plain value', ['a', 'b', 'c']);
  const host = await enroll('fleet', 'fleet-a');
  const other = await enroll('fleet', 'fleet-b');
  const services = names.map((name) => ({ name }));
  const offset = node.audited.length;
  // Both hosts try to create the services' entities.
  const responses: readonly DeliveryResponse[] = await Promise.all([
    getData(host, 'POST', path, { services, report: { agent_version: '7' } }),
    getData(other, 'POST', path, { services, report: {} }),
  ]);
  const lines = node.audited.slice(offset).trim().split('\n');
  expect(responses.flatMap((one) => one.services).filter((one) => 'secrets' in one)).toHaveLength(20);
  expect(responses.map((one) => one.report_error?.code)).toEqual([undefined, 'invalid-input']);
  expect((await findHost(node, 'fleet-a'))?.agent_version).toBe('7');
  expect(lines).toHaveLength(4);
  expect(lines[0]).toContain('"name":"fleet-9"');
  expect(lines.join().length / 2).toBeLessThan(15_000);
  expect(lines.join()).not.toContain('a plain value');
  expect(lines.join()).toContain(
    '{"path":"secret/data/shop/fleet-9/c","mount":"secret/","version":1,"data":{"value":"hmac-sha256:',
  );
  const search = async (after: string): Promise<readonly { readonly path: string }[]> => {
    const page = await getData(root, 'GET', `sys/audit-query?path=secret/shop/*&host=fleet-a&limit=7${after}`);
    return [...page.requests, ...(page.next ? await search(`&after=${page.next}`) : [])];
  };
  const found = await search('');
  expect([found.length, new Set(found.map((one) => one.path)).size]).toEqual([30, 30]);
  expect(found[0]).toMatchObject({ operation: 'read', outcome: 'succeeded', role: 'service-fleet-9', version: '1' });
});

test('defers the services whose audit entries would not fit a datagram', async () => {
  const keys = Array.from({ length: 42 }, (_, index) => `shop/${index}`.padEnd(235, 'x'));
  await Promise.all(keys.map((key) => root.send('POST', `secret/data/${key}`, { data: { value: 'v' } })));
  const env = Object.fromEntries(keys.map((key, index) => [`K${index}`, `secret/${key}#value`]));
  const services = [1, 2, 3].map((index) => ({ name: `long-${index}` }));
  for (const { name } of services)
    await root.write(`sys/services/${name}`, { owner: 'shop', runs_on: { hosts: 'long' }, env });
  const response: DeliveryResponse = await getData(await enroll('long', 'long'), 'POST', path, { services });
  expect([response.services[0], response.services[2]]).toMatchObject([
    { definition: { version: 1 } },
    { deferred: true },
  ]);
});

test('audits a secret with many fields as one HMAC of its JSON, and the next one by its fields', async () => {
  const { deliver } = await createSite('wide');
  const data = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`key${index}`, 'value']));
  await root.write('secret/data/shop/wide/a', { data });
  const { secrets } = await deliver();
  const { reads } = JSON.parse(node.audited.trim().split('\n').at(-1) ?? '').response.deliveries[0];
  const [whole, value] = [JSON.stringify(secrets[0]?.data), 'value of wide'].map((text) =>
    node.runtime.audit.fingerprint(text),
  );
  expect(reads).toMatchObject([{ path: 'sys/services/wide' }, { data: whole }, { data: { value } }]);
});

test('limits the values of a service, whose encoding would block the thread', async () => {
  const { deliver } = await createSite('dense');
  const keys = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
  await declare('dense', 'dense', 'value', keys);
  const data = { value: Array.from({ length: 9_000 }, () => true) };
  for (const key of keys) await root.write(`secret/data/shop/dense/${key}`, { data });
  expect((await deliver()).secrets.slice(-2)).toMatchObject([{ data }, { error: { code: 'too-large' } }]);
});

// This test is the last, because the others need the mount.
test('delivers nothing once the auth mount is disabled', async () => {
  const { deliver } = await createSite('unmounted');
  await root.send('DELETE', 'sys/auth/spiffe');
  expect(await deliver()).toMatchObject({ error: { code: 'failed-precondition' } });
});
