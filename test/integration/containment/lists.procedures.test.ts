// Changes that must not hide a use from the lists of a containment.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { storedUseCodec, useCallerCodec, usesFacts } from '@lockstep/server/apply/inventory/facts.generated';
import { useLimits } from '@lockstep/server/apply/inventory/limits';
import { clusterMounts } from '@lockstep/storage/mounts';
import { waitTimeoutMs } from '../../support/wait.ts';
import { UseSweeper } from '@lockstep/server/features/access/inventory/uses/use-sweeper';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
import { Client, createCsr, listPaths, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const { runtime } = node;
const root = new Client({ node });
const put = (name: string, data: JsonFields): Promise<unknown> => root.ask(`secret/data/${name}`, { data });
beforeAll(() => setUpFleet(root));
afterAll(() => node.close());

test('a disabled mount is a gap for its users, also after the sweep of its uses', async () => {
  await root.ask('sys/mounts/gone', { type: 'kv' });
  await root.ask('gone/stripe', { key: 'stolen' });
  for (const name of ['early', 'late']) await (await root.enroll(name)).ask('gone/stripe');
  await root.enroll('bystander');
  await root.ask('sys/mounts/gone', 'DELETE');
  expect((await root.contain('early')).gaps[0]).toContain('deleted since');
  for (const sweeper of [new UseSweeper(runtime), new UseSweeper(runtime)])
    for (let page = 0; page < 5; page++) await sweeper.sweep(page && Date.now(), performance.now() + 10_000);
  expect((await root.contain('late')).gaps[0]).toContain('deleted since');
  expect((await root.contain('bystander')).gaps).toEqual([]);
});

test('lists for review what a source Vault issued, also if the mount has a local copy', async () => {
  const source = createServer((_request, response) => response.end('{"sealed":false,"data":{}}'));
  await once(source.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => source.close().closeAllConnections());
  const address = `http://127.0.0.1:${(source.address() as AddressInfo).port}`;
  await root.ask('sys/mounts/copied', { type: 'database' });
  await root.ask('sys/forwarding', { address, token: 'hvs.forwarding' });
  await root.ask('sys/forwarding/mounts/copied', { revert: true });
  await (await root.enroll('forwarded')).ask('copied/creds/app');
  expect(await root.contain('forwarded')).toMatchObject({
    review: { items: [{ path: 'copied/creds/app' }] },
  });
});

test('lists for review each request that returns the role ID of another login', async () => {
  const id = await (await root.enroll('victim')).lookUp('entity_id');
  const alias = await root.ask(`identity/entity/id/${id}`, undefined, 'data.aliases.0.id');
  const thief = await root.enroll('browser');
  const reads = [`entity/id/${id}`, 'entity/name/victim', `entity-alias/id/${alias}`, `alias/id/${alias}`];
  const lists = ['entity/id', 'entity-alias/id', 'alias/id'];
  for (const path of [...reads, ...lists.map((list) => `${list}?list=true`)])
    expect((await thief.send(`identity/${path}`)).text).toContain('victim-id');
  expect((await thief.send('identity/lookup/entity', { id })).text).toContain('victim-id');
  await thief.ask('identity/entity/name?list=true');
  expect(listPaths((await root.contain('browser')).review).toSorted()).toEqual(
    [...reads, ...lists, 'lookup/entity'].map((path) => `identity/${path}`).toSorted(),
  );
});

test('lists for review a TOTP code, and a response that another client wrapped', async () => {
  await root.ask('sys/mounts/totp', { type: 'totp' });
  await root.ask('totp/keys/bank', { generate: true, issuer: 'bank', account_name: 'a', exported: false });
  const thief = await root.enroll('recipient');
  await thief.ask('totp/code/bank');
  const sender = root.with({ headers: { 'X-Vault-Wrap-TTL': '1m' } });
  const paths = ['sys/wrapping/rewrap', 'sys/wrapping/unwrap'];
  for (const path of paths)
    await thief.ask(path, { token: await sender.ask('sys/wrapping/wrap', { key: 'stolen' }, 'wrap_info.token') });
  expect(listPaths((await root.contain('recipient')).review)).toEqual([...paths, 'totp/code/bank']);
});

test('a list of a deleted mount is a gap, because its route is unknown', async () => {
  await root.ask('sys/mounts/listed', { type: 'kv' });
  await root.ask('listed/keys/a', { key: 'value' });
  await (await root.enroll('lister')).ask('listed/keys?list=true');
  await root.ask('sys/mounts/listed', 'DELETE');
  expect((await root.contain('lister')).gaps[0]).toContain('deleted since');
});

test('a change of a role neither hides nor shortens its earlier credentials', async () => {
  const role = { allow_any_name: true, key_type: 'ec' };
  await root.ask('pki/roles/changed', { ...role, no_store: true, max_ttl: '5h' });
  await root.ask('spiffe/role/hosts', { ttl: '2h' });
  const thief = await root.enroll('signer');
  await thief.ask('pki/issue/changed', { common_name: 'a' });
  await thief.mintX509('orders');
  await root.ask('pki/roles/changed', { ...role, no_store: false, max_ttl: '1h' });
  await root.ask('spiffe/role/hosts', { ttl: '10m' });
  const listHours = async (principal: string): Promise<readonly string[]> => {
    const { valid_elsewhere, containment } = await root.contain(principal);
    return valid_elsewhere.items.map(
      ({ kind, valid_until }) =>
        `${kind} ${Math.round((Date.parse(valid_until ?? '') - Date.parse(containment.contained_time)) / 3_600_000)}`,
    );
  };
  expect(await listHours('signer')).toEqual(['certificate 5', 'x509-svid 2']);
});

test('a merged read is listed for review, because its secret may have been deleted', async () => {
  const name = `hvs.${'a'.repeat(24)}`;
  await root.ask(`transit/keys/${name}`, { exportable: true });
  await (await root.enroll('merged')).ask(`transit/export/encryption-key/${name}`);
  await root.ask(`transit/keys/${name}/config`, { deletion_allowed: true });
  await root.ask(`transit/keys/${name}`, 'DELETE');
  expect(listPaths((await root.contain('merged')).review)).toEqual(['transit/export/encryption-key/*']);
});

test("a reused name does not select its former owner's containment", async () => {
  await root.ask('identity/entity', { name: 'reused' });
  const { id } = (await root.contain('reused')).containment;
  await root.ask('identity/entity/name/reused', 'DELETE');
  expect((await root.readStatus('reused')).containment.id).toBe(id);
  await root.enroll('reused');
  await expect(root.readStatus('reused')).rejects.toThrow(new RegExp(`is not contained.*${id}`));
  expect((await root.readStatus(id)).containment.id).toBe(id);
});

test('lists what a certificate login read as an entity that was deleted since', async () => {
  const logIn = async (name: string): Promise<Client> =>
    root
      .with({ cert: await root.ask('pki/sign/web', { csr: createCsr(name) }, 'data.certificate') })
      .obtain('auth/cert/login');
  await put('earlier', { key: 'stolen' });
  const first = await logIn('app');
  const entityId = await first.lookUp('entity_id');
  await first.ask('secret/data/earlier');
  await first.ask('auth/token/revoke-self', {});
  await root.ask(`identity/entity/id/${entityId}`, 'DELETE');
  const { replace } = await root.contain(await (await logIn('app')).lookUp('entity_id'));
  expect(listPaths(replace)).toEqual(['secret/data/earlier']);
  expect((await root.contain(await (await logIn('other')).lookUp('entity_id'))).replace.total).toBe(0);
});

test('reports a gap if the uses exceed the size of the lists', async () => {
  const entityId = await root.ask('identity/entity', {}, 'data.id');
  const use = { ...storedUseCodec.initial, namespace: 'root', capability: 'update', lastMs: 2 ** 41 };
  for (let batch = 0; batch < 51; batch++) {
    const caller = { ...useCallerCodec.initial, id: `caller${batch}`, namespace: 'root', entityId };
    const uses = Array.from({ length: 200 }, (_, at) => ({ ...use, path: `sys/policies/acl/${batch}-${at}` }));
    const fact = usesFacts.encode({
      type: 'usesRecorded',
      callers: [{ caller, tenant: 'root', uses }],
      limits: useLimits,
    });
    const facts = [{ mount: clusterMounts.uses, factVersion: runtime.factVersion, fact }];
    await runtime.recordFacts({ facts, expects: [] }, performance.now() + waitTimeoutMs);
  }
  const { review, gaps } = await root.contain(entityId);
  expect([review.total, review.items.length, gaps[0]]).toEqual([10_000, 100, 'The lists stop at 10000 entries.']);
});
