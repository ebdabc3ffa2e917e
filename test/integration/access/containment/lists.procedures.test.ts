// Changes that must not hide a use from the lists of a containment.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { storedUseCodec, useCallerCodec, usesFacts } from '@lockstep/server/apply/inventory/facts.generated';
import { useLimits } from '@lockstep/server/apply/inventory/limits';
import { clusterMounts } from '@lockstep/storage/mounts';
import {
  createCsr,
  enrollAppRole,
  lookUpSelf,
  mintX509,
  privateKeyPem,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';
import { UseSweeper } from '@lockstep/server/features/access/inventory/uses/use-sweeper';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { containPrincipal, listPaths, readContainmentStatus } from './containment.fixture.ts';

const node = await startTestNode({ hasTls: true });
const { runtime } = node;
const root = node.client;
const put = (name: string, data: JsonFields): Promise<unknown> => root.write(`secret/data/${name}`, { data });
beforeAll(() => setUpFleet(root));
afterAll(() => node.close());

test('a disabled mount is a gap for its users, also after the sweep of its uses', async () => {
  await root.write('sys/mounts/gone', { type: 'kv' });
  await root.write('gone/stripe', { key: 'stolen' });
  for (const name of ['early', 'late']) await (await enrollAppRole(root, name)).read('gone/stripe');
  await enrollAppRole(root, 'bystander');
  await root.send('DELETE', 'sys/mounts/gone');
  expect((await containPrincipal(root, 'early')).gaps[0]).toContain('deleted since');
  for (const sweeper of [new UseSweeper(runtime), new UseSweeper(runtime)])
    for (let page = 0; page < 5; page++) await sweeper.sweep(page && Date.now(), performance.now() + 10_000);
  expect((await containPrincipal(root, 'late')).gaps[0]).toContain('deleted since');
  expect((await containPrincipal(root, 'bystander')).gaps).toEqual([]);
});

test('lists for review what a source Vault issued, also if the mount has a local copy', async () => {
  const source = createServer((_request, response) => response.end('{"sealed":false,"data":{}}'));
  await once(source.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => source.close().closeAllConnections());
  const address = `http://127.0.0.1:${(source.address() as AddressInfo).port}`;
  await root.write('sys/mounts/copied', { type: 'database' });
  await root.write('sys/forwarding', { address, token: 'hvs.forwarding' });
  await root.write('sys/forwarding/mounts/copied', { revert: true });
  await (await enrollAppRole(root, 'forwarded')).read('copied/creds/app');
  expect(await containPrincipal(root, 'forwarded')).toMatchObject({
    review: { items: [{ path: 'copied/creds/app' }] },
  });
});

test('lists for review each request that returns the role ID of another login', async () => {
  const id = await lookUpSelf(await enrollAppRole(root, 'victim'), 'entity_id');
  const alias = await root.read<string>(`identity/entity/id/${id}`, 'data.aliases.0.id');
  const thief = await enrollAppRole(root, 'browser');
  const reads = [`entity/id/${id}`, 'entity/name/victim', `entity-alias/id/${alias}`, `alias/id/${alias}`];
  const lists = ['entity/id', 'entity-alias/id', 'alias/id'];
  for (const path of [...reads, ...lists.map((list) => `${list}?list=true`)])
    expect((await thief.call('GET', `identity/${path}`)).text).toContain('victim-id');
  expect((await thief.call('POST', 'identity/lookup/entity', { body: { id } })).text).toContain('victim-id');
  await thief.read('identity/entity/name?list=true');
  expect(listPaths((await containPrincipal(root, 'browser')).review).toSorted()).toEqual(
    [...reads, ...lists, 'lookup/entity'].map((path) => `identity/${path}`).toSorted(),
  );
});

test('lists for review a TOTP code, and a response that another client wrapped', async () => {
  await root.write('sys/mounts/totp', { type: 'totp' });
  await root.write('totp/keys/bank', { generate: true, issuer: 'bank', account_name: 'a', exported: false });
  const thief = await enrollAppRole(root, 'recipient');
  await thief.read('totp/code/bank');
  const sender = root.with({ headers: { 'X-Vault-Wrap-TTL': '1m' } });
  const paths = ['sys/wrapping/rewrap', 'sys/wrapping/unwrap'];
  for (const path of paths)
    await thief.write(path, { token: await sender.write('sys/wrapping/wrap', { key: 'stolen' }, 'wrap_info.token') });
  expect(listPaths((await containPrincipal(root, 'recipient')).review)).toEqual([...paths, 'totp/code/bank']);
});

test('a list of a deleted mount is a gap, because its route is unknown', async () => {
  await root.write('sys/mounts/listed', { type: 'kv' });
  await root.write('listed/keys/a', { key: 'value' });
  await (await enrollAppRole(root, 'lister')).read('listed/keys?list=true');
  await root.send('DELETE', 'sys/mounts/listed');
  expect((await containPrincipal(root, 'lister')).gaps[0]).toContain('deleted since');
});

test('a change of a role neither hides nor shortens its earlier credentials', async () => {
  const role = { allow_any_name: true, key_type: 'ec' };
  await root.write('pki/roles/changed', { ...role, no_store: true, max_ttl: '5h' });
  await root.write('spiffe/role/hosts', { ttl: '2h' });
  const thief = await enrollAppRole(root, 'signer');
  await thief.write('pki/issue/changed', { common_name: 'a' });
  await mintX509(thief, 'orders');
  await root.write('pki/roles/changed', { ...role, no_store: false, max_ttl: '1h' });
  await root.write('spiffe/role/hosts', { ttl: '10m' });
  const listHours = async (principal: string): Promise<readonly string[]> => {
    const { valid_elsewhere, containment } = await containPrincipal(root, principal);
    return valid_elsewhere.items.map(
      ({ kind, valid_until }) =>
        `${kind} ${Math.round((Date.parse(valid_until ?? '') - Date.parse(containment.contained_time)) / 3_600_000)}`,
    );
  };
  expect(await listHours('signer')).toEqual(['certificate 5', 'x509-svid 2']);
});

test('a merged read is listed for review, because its secret may have been deleted', async () => {
  const name = `hvs.${'a'.repeat(24)}`;
  await root.write(`transit/keys/${name}`, { exportable: true });
  await (await enrollAppRole(root, 'merged')).read(`transit/export/encryption-key/${name}`);
  await root.write(`transit/keys/${name}/config`, { deletion_allowed: true });
  await root.send('DELETE', `transit/keys/${name}`);
  expect(listPaths((await containPrincipal(root, 'merged')).review)).toEqual(['transit/export/encryption-key/*']);
});

test("a reused name does not select its former owner's containment", async () => {
  await root.write('identity/entity', { name: 'reused' });
  const { id } = (await containPrincipal(root, 'reused')).containment;
  await root.send('DELETE', 'identity/entity/name/reused');
  expect((await readContainmentStatus(root, 'reused')).containment.id).toBe(id);
  await enrollAppRole(root, 'reused');
  await expect(readContainmentStatus(root, 'reused')).rejects.toThrow(new RegExp(`is not contained.*${id}`));
  expect((await readContainmentStatus(root, id)).containment.id).toBe(id);
});

test('lists what a certificate login read as an entity that was deleted since', async () => {
  const logIn = async (name: string): Promise<TestClient> =>
    root
      .with({
        cert: await root.write('pki/sign/web', { csr: createCsr(name) }, 'data.certificate'),
        key: privateKeyPem,
      })
      .obtainToken('auth/cert/login');
  await put('earlier', { key: 'stolen' });
  const first = await logIn('app');
  const entityId = await lookUpSelf(first, 'entity_id');
  await first.read('secret/data/earlier');
  await first.write('auth/token/revoke-self');
  await root.send('DELETE', `identity/entity/id/${entityId}`);
  const { replace } = await containPrincipal(root, await lookUpSelf(await logIn('app'), 'entity_id'));
  expect(listPaths(replace)).toEqual(['secret/data/earlier']);
  expect((await containPrincipal(root, await lookUpSelf(await logIn('other'), 'entity_id'))).replace.total).toBe(0);
});

test('reports a gap if the uses exceed the size of the lists', async () => {
  const entityId = await root.write('identity/entity', {}, 'data.id');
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
  const { review, gaps } = await containPrincipal(root, entityId);
  expect([review.total, review.items.length, gaps[0]]).toEqual([10_000, 100, 'The lists stop at 10000 entries.']);
});
