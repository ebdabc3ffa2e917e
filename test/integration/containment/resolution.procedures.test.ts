// Changes that must not resolve a containment while something remains.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { UseSweeper } from '@lockstep/server/features/inventory/uses/use-sweeper';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
import { Client, createCsr, listPaths, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const { runtime } = node;
const root = new Client({ node });
const put = (name: string, data: JsonFields, client = root): Promise<unknown> =>
  client.ask(`secret/data/${name}`, { data });
beforeAll(() => setUpFleet(root));
afterAll(() => node.close());

test('a KV secret stays listed while it has a value that the principal read or wrote', async () => {
  await put('db', { password: 'stolen', note: 'a', tls: true });
  const thief = await root.enroll('reader');
  await thief.ask('secret/data/db');
  await put('db', { password: 'planted', note: 'a', tls: true }, thief);
  await root.contain('reader');
  for (const [data, total] of [
    [{ password: 'planted', note: 'a', tls: true }, 1],
    [{ password: 'planted', note: 'b' }, 1],
    [{ password: 'new', previous: ['stolen'] }, 1],
    [{ note: 'b' }, 1],
    [{ password: 'new', note: 'b', tls: true }, 0],
    [{ password: 'stolen', note: 'a', tls: true }, 1],
  ] as const) {
    await put('db', data);
    expect((await root.readStatus('reader')).replace.total, JSON.stringify(data)).toBe(total);
  }
});

test('only a dismissal closes a secret whose stolen value is gone, or is too large to compare', async () => {
  const thief = await root.enroll('eraser');
  const secrets = Object.entries({ deleted: 'stolen', recreated: 'stolen', large: 'x'.repeat(300_000) });
  for (const [name, key] of secrets) {
    await put(name, { key });
    await thief.ask(`secret/data/${name}`);
  }
  for (const name of ['deleted', 'recreated']) await root.ask(`secret/metadata/${name}`, 'DELETE');
  node.advance(1000);
  await put('recreated', { key: 'placeholder' });
  await root.contain('eraser');
  for (const [name, key] of secrets) await put(name, { key });
  expect((await root.readStatus('eraser')).replace.items.map(({ action }) => action)).toEqual(
    secrets.map(() => expect.stringContaining('cannot detect')),
  );
});

test('a disabled mount makes the evidence of its users incomplete, also after the sweep of its uses', async () => {
  await root.ask('sys/mounts/gone', { type: 'kv' });
  await root.ask('gone/stripe', { key: 'stolen' });
  for (const name of ['early', 'late']) await (await root.enroll(name)).ask('gone/stripe');
  await root.enroll('bystander');
  await root.ask('sys/mounts/gone', 'DELETE');
  expect((await root.contain('early')).evidence.problems).toEqual([expect.stringMatching(/deleted since.*stripe/)]);
  for (const sweeper of [new UseSweeper(runtime), new UseSweeper(runtime)])
    for (let page = 0; page < 5; page++) await sweeper.sweep(page && Date.now(), performance.now() + 10_000);
  expect((await root.contain('late')).evidence.problems).toEqual([expect.stringMatching(/deleted since(?!.*stripe)/)]);
  expect((await root.contain('bystander')).is_resolved).toBe(true);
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
    is_resolved: false,
    review: { items: [{ path: 'copied/creds/app' }] },
  });
  // The source Vault's tokens have no links.
  const listProblems = async (principal: string) => (await root.readStatus(principal)).evidence.problems;
  expect.soft(await listProblems('bystander')).toEqual([expect.stringContaining('source Vault')]);
  await root.ask('sys/forwarding', { address, token: 'hvs.forwarding', honour_tokens: false });
  expect.soft(await listProblems('forwarded')).toEqual([expect.stringContaining('source Vault')]);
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

test('a list of a deleted mount makes the evidence incomplete, because its route is unknown', async () => {
  await root.ask('sys/mounts/listed', { type: 'kv' });
  await root.ask('listed/keys/a', { key: 'value' });
  await (await root.enroll('lister')).ask('listed/keys?list=true');
  await root.ask('sys/mounts/listed', 'DELETE');
  expect((await root.contain('lister')).evidence.problems).toEqual([expect.stringContaining('deleted since')]);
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
  expect(await listHours('spiffe-id:spiffe://example.org/orders')).toContain('x509-svid 2');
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
  expect((await root.readStatus('reused')).is_resolved).toBe(true);
  await root.enroll('reused');
  await expect(root.readStatus('reused')).rejects.toThrow(new RegExp(`is not contained.*${id}`));
  expect((await root.readStatus(id)).is_resolved).toBe(true);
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
  const { replace, evidence } = await root.contain(await (await logIn('app')).lookUp('entity_id'));
  expect([evidence.is_complete, listPaths(replace)]).toEqual([false, expect.arrayContaining(['secret/data/earlier'])]);
  expect((await root.contain(await (await logIn('other')).lookUp('entity_id'))).evidence.is_complete).toBe(true);
});

test('a restore keeps the items, and lists the certificates that it may have forgotten', async () => {
  const thief = await root.hire('restored');
  const { bytes } = await root.send('sys/storage/raft/snapshot');
  await put('later', { key: 'stolen' });
  await thief.ask('secret/data/later');
  await thief.ask('auth/userpass/users/restored/password', { password: 'planted' });
  await thief.ask('pki/issue/web', { common_name: 'a' });
  await root.contain('restored');
  await root.ask('sys/storage/raft/snapshot', bytes);
  await put('later', { key: 'stolen' });
  const { replace, review, valid_elsewhere, evidence } = await root.waitForScan('restored');
  expect.soft(listPaths(replace)).toContain('auth/userpass/users/restored');
  expect.soft(replace.items).toContainEqual(expect.objectContaining({ path: 'secret/data/later', is_certain: true }));
  expect.soft(listPaths(review)).toEqual(['auth/userpass/users/restored/password']);
  expect.soft(listPaths(valid_elsewhere)).toContain('pki/issue/web');
  expect(evidence.problems.join()).toContain('on no CRL');
});

test('a password that a restore has forgotten is no replacement', async () => {
  await root.hire('forgetful');
  const { bytes } = await root.send('sys/storage/raft/snapshot');
  await root.ask('auth/userpass/users/forgetful', { password: 'stolen' });
  await root.obtain('auth/userpass/login/forgetful', { password: 'stolen' });
  await root.ask('sys/storage/raft/snapshot', bytes);
  await root.contain('forgetful');
  await root.ask('auth/userpass/users/forgetful', { password: 'stolen' });
  expect(listPaths((await root.readStatus('forgetful')).replace)).toContain('auth/userpass/users/forgetful');
});
