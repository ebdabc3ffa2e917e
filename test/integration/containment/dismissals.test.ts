// A thief who has changed access holds a credential that the containment does not list, called the backdoor here.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, createCsr, listPaths, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const policy = { policy: 'path "*" { capabilities = ["sudo"] }' };
let backdoor: Client;

beforeAll(async () => {
  await setUpFleet(root);
  await root.ask('secret/data/a', { data: { key: 'stolen' } });
  await root.ask('transit/keys/jwt', { type: 'ed25519', exportable: true });
  await root.ask('sys/auth/second', { type: 'cert' });
  await root.ask('auth/second/certs/pki', { certificate: (await root.send('pki/ca/pem')).text, token_policies: 'all' });
  backdoor = await root.enroll('backdoor');
});
afterAll(() => node.close());

/** Dismisses the open items, except those of entities. Returns the HTTP status. */
async function dismissAll(client: Client, principal: string): Promise<number> {
  const { review, replace } = await client.readStatus(principal);
  const ids = [...review.items, ...replace.items].filter(({ kind }) => kind !== 'entity').map(({ id }) => id);
  return (await client.send('sys/containment/dismiss', { principal, items: ['evidence', ...ids] })).status;
}

const isResolved = async (principal: string): Promise<boolean> => (await root.readStatus(principal)).is_resolved;

test.for([
  ['policy', 'sys/policy/planted', policy, 403],
  ['signature', 'transit/sign/jwt', { input: 'AA==' }, 403],
  ['key', 'transit/export/signing-key/jwt', undefined, 403],
  ['unknown', 'brief/a', { key: 'value' }, 403],
  ['ordinary', 'secret/data/written', { data: { key: 'value' } }, 200],
] as const)('limits who may dismiss and release, even the starter: %s', async ([principal, path, body, expected]) => {
  await root.ask('sys/mounts/brief', { type: 'kv' });
  await (await root.enroll(principal)).ask(path, body);
  await root.ask('sys/mounts/brief', 'DELETE');
  await backdoor.contain(principal);
  expect(await dismissAll(backdoor, principal)).toBe(expected);
  expect((await backdoor.send('sys/containment/release', { principal })).status).toBe(expected);
  await dismissAll(root, principal);
  expect(await isResolved(principal)).toBe(true);
  await root.ask('sys/containment/release', { principal });
});

test('a wider containment discards the dismissals that since allowed', async () => {
  const thief = await root.hire('sparing');
  await thief.ask('sys/policy/planted', policy);
  const { id } = (await backdoor.contain('sparing', { since: '0s' })).containment;
  await backdoor.ask('identity/entity/name/sparing', 'DELETE');
  expect(await dismissAll(backdoor, id)).toBe(200);
  expect(listPaths((await root.contain(id)).replace)).toEqual(['auth/userpass/users/sparing']);
});

describe('the containment of an entity that the thief created', () => {
  async function plant(principal: string): Promise<{ readonly planted: Client; readonly name: string }> {
    const name = `${principal}-role`;
    const thief = await root.enroll(principal);
    await thief.ask(`auth/approle/role/${name}`, { role_id: `${name}-id`, token_policies: 'all' });
    return { planted: await root.enroll(name), name };
  }

  test('starts with the path that the status lists', async () => {
    const { name } = await plant('listed');
    const entities = (await root.contain('listed')).review.items.filter(({ kind }) => kind === 'entity');
    const { containment } = await root.contain(entities[0]?.path ?? '');
    expect(containment.id).toBe((await root.contain(name)).containment.id);
  });

  test("counts only with a root token's dismissals", async () => {
    const { planted, name } = await plant('dismissed');
    await planted.ask('secret/data/a');
    await backdoor.contain(name);
    expect(await dismissAll(backdoor, name)).toBe(200);
    await root.contain('dismissed');
    await dismissAll(root, 'dismissed');
    expect(await isResolved('dismissed')).toBe(false);
    await root.ask('sys/containment/dismiss', { principal: name, items: 'secret/a' });
    expect(await isResolved('dismissed')).toBe(true);
  });

  test('does not count after a release by the backdoor', async () => {
    const { name } = await plant('released');
    for (const principal of ['released', name]) await root.contain(principal);
    await dismissAll(root, 'released');
    await backdoor.ask('sys/containment/release', { principal: name });
    expect(await isResolved('released')).toBe(false);
    await root.contain(name);
    expect(await isResolved('released')).toBe(true);
  });

  test('does not count if it spares more', async () => {
    const { name } = await plant('spared');
    await root.contain('spared', { since: '1h' });
    await dismissAll(root, 'spared');
    for (const since of ['0s', '2h']) {
      await backdoor.contain(name, { since });
      expect(await isResolved('spared')).toBe(since === '2h');
    }
  });

  test.for(['name', 'id'] as const)('has its reads after a merge into a newer contained entity: %s', async (by) => {
    const principal = `merged-${by}`;
    const { planted } = await plant(principal);
    const from_entity_ids = await planted.lookUp('entity_id');
    await planted.ask('secret/data/a');
    await root.contain(principal);
    await dismissAll(root, principal);
    node.advance(2 * 3_600_000);
    const to_entity_id = await backdoor.ask('identity/entity', { name: `decoy-${by}` }, 'data.id');
    const { containment } = await backdoor.contain(to_entity_id);
    await backdoor.ask('identity/entity/merge', { from_entity_ids, to_entity_id });
    expect.soft(listPaths((await backdoor.contain(containment[by])).replace)).toEqual(['secret/data/a']);
    expect(await isResolved(principal)).toBe(false);
  });
});

test.for([false, true])("a second entity's requests decide who may dismiss: changed access %s", async (hasChanged) => {
  const csr = createCsr(`twice-${hasChanged}`);
  const holder = root.with({ cert: await root.ask('pki/sign/web', { csr }, 'data.certificate') });
  const [first, second] = [await holder.obtain('auth/cert/login'), await holder.obtain('auth/second/login')];
  const [principal, other] = [await first.lookUp('entity_id'), await second.lookUp('entity_id')];
  if (hasChanged) await second.ask('sys/policy/planted', policy);
  await root.contain(principal);
  const items = `identity/entity/id/${other}`;
  expect((await backdoor.send('sys/containment/dismiss', { principal, items })).status).toBe(403);
  await root.contain(other);
  for (const one of [principal, other]) expect(await dismissAll(backdoor, one)).toBe(hasChanged ? 403 : 200);
  expect(await isResolved(principal)).toBe(!hasChanged);
});

test("an ancestor's operator may dismiss, unless the principal's other entity is in that ancestor", async () => {
  await root.ask('sys/namespaces/team', {});
  const [team, operator] = [root.with({ namespace: 'team/' }), backdoor.with({ namespace: 'team/' })];
  await team.ask('sys/auth/cert', { type: 'cert' });
  await team.ask('sys/policy/all', { policy: 'path "*" { capabilities = ["create", "update"] }' });
  await team.ask('auth/cert/certs/pki', { certificate: (await root.send('pki/ca/pem')).text, token_policies: 'all' });
  const cert = await root.ask('pki/sign/web', { csr: createCsr('roamer') }, 'data.certificate');
  await (await team.with({ cert }).obtain('auth/cert/login')).ask('sys/policy/planted', policy);
  const { id } = (await operator.contain('cert/roamer')).containment;
  expect(await dismissAll(operator, id)).toBe(200);
  await root.with({ cert }).obtain('auth/cert/login');
  const items = (await operator.readStatus(id)).review.items.map((item) => item.id);
  expect((await operator.send('sys/containment/dismiss', { principal: id, items })).status).toBe(403);
});

describe('a token of a source Vault', () => {
  /** The token has the policy `all`. */
  async function acceptSourceToken(): Promise<Client> {
    const source = createServer((_request, response) => response.end('{"sealed":false,"data":{"policies":["all"]}}'));
    await once(source.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(async () => {
      source.close().closeAllConnections();
      await root.ask('sys/forwarding', 'DELETE');
    });
    await root.ask('sys/forwarding', { address: `http://127.0.0.1:${(source.address() as AddressInfo).port}` });
    return root.with({ token: 'hvs.stolen' });
  }

  test('that is first accepted after the scan can neither dismiss the evidence nor complete it', async () => {
    await root.enroll('migrated');
    expect((await root.contain('migrated')).is_resolved).toBe(true);
    const thief = await acceptSourceToken();
    await thief.ask('secret/data/a');
    expect.soft(await dismissAll(thief, 'migrated')).toBe(403);
    await thief.ask('sys/forwarding', 'DELETE');
    expect(await isResolved('migrated')).toBe(false);
  });

  test('keeps the evidence of a repeated containment incomplete, although it is no longer accepted', async () => {
    await root.enroll('repeated');
    await (await acceptSourceToken()).ask('secret/data/a');
    node.advance(120_000);
    await root.contain('repeated');
    await backdoor.ask('sys/forwarding', 'DELETE');
    expect((await backdoor.contain('repeated')).is_resolved).toBe(false);
    await dismissAll(root, 'repeated');
    expect(await isResolved('repeated')).toBe(true);
  });

  test('cannot act in a tenant, whose evidence therefore stays complete', async () => {
    await root.ask('sys/namespaces/migrated', {});
    const team = root.with({ namespace: 'migrated/' });
    await team.ask('sys/auth/approle', { type: 'approle' });
    await team.enroll('host', 'default');
    const thief = await acceptSourceToken();
    await thief.ask('sys/auth');
    expect((await thief.send('migrated/sys/auth')).status).toBe(403);
    const headers = { 'X-Vault-Namespace': 'migrated' };
    expect((await thief.with({ headers }).send('sys/auth')).status).toBe(403);
    expect((await team.contain('host')).is_resolved).toBe(true);
  });

  test('that was accepted only before the containment makes the evidence incomplete', async () => {
    await root.enroll('erased');
    const thief = await acceptSourceToken();
    await thief.ask('secret/data/a');
    await thief.ask('sys/forwarding', 'DELETE');
    node.advance(120_000);
    expect((await root.contain('erased')).evidence.is_complete).toBe(false);
    node.advance(2 * 3_600_000);
    await root.enroll('later');
    expect((await root.contain('later')).evidence.problems.join()).not.toContain('source Vault');
  });
});
