// What an operator reads before and after containing a host.
import type { PathReport, PrincipalReport } from '@lockstep/reports/access-reports';
import type { ContainmentPreview } from '@lockstep/reports/containment-reports';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const lookUp = (name: string): Promise<PrincipalReport> => root.ask('sys/access/lookup', { name });
const preview = (principal: string): Promise<ContainmentPreview> =>
  root.ask('sys/containment/contain', { principal, dry_run: true });

/** Logs a workload in, which then reads the secret of its own name. */
async function startWorkload(host: Client, name: string): Promise<Client> {
  const workload = await host.obtain('auth/spiffe/login', { jwt: await host.mintJwt(name) });
  await workload.ask(`secret/data/${name}`);
  return workload;
}

beforeAll(async () => {
  await setUpFleet(root);
  for (const name of ['cart', 'mail']) await root.ask(`secret/data/${name}`, { data: { key: 'old' } });
});
afterAll(() => node.close());

test('a credential leads to its host, although several hosts have its SPIFFE ID', async () => {
  for (const name of ['web-1', 'web-2']) {
    const accessor = await (await startWorkload(await root.enroll(name), 'cart')).lookUp('accessor');
    expect((await lookUp(accessor)).notes).toContain(`The credential derives from the host ${name}.`);
    expect((await preview(accessor)).notes.join()).toContain(`contain entity:${name}`);
  }
});

test("a host's name selects its entity, with the uses of its workloads but not their policies", async () => {
  const ann = await root.hire('ann');
  await startWorkload(await ann.enroll('web-3'), 'cart');
  const { principal, did, policies } = await lookUp('web-3');
  expect(principal.kind).toBe('entity');
  expect(did.items.filter(({ path }) => path === 'secret/data/cart')).toHaveLength(1);
  expect(policies.items.map(({ role }) => role?.name)).not.toContain('workloads');
  expect((await lookUp('ann')).did.items.map(({ path }) => path)).not.toContain('secret/data/cart');
});

test('a contained or rebuilt host does not remain an outdated reader', async () => {
  const listOutdated = async () => {
    const { current_version: current } = await root.ask<PathReport>('sys/access/lookup', { name: 'secret/mail' });
    return current?.not_read_by.items.map(({ caller }) => caller.hosts[0]?.name);
  };
  const bob = await root.hire('bob');
  for (const name of ['mail-1', 'mail-2']) await startWorkload(await bob.enroll(name), 'mail');
  await root.contain('bob', { since: 0 });
  await root.contain('mail-1');
  await root.ask('secret/data/mail', { data: { key: 'new' } });
  expect(await listOutdated()).toEqual(['mail-2']);
  await root.ask('sys/containment/release', { principal: 'mail-1' });
  await startWorkload(await root.enroll('mail-1'), 'mail');
  expect(await listOutdated()).toEqual(['mail-2']);
});

test('an entity with a generated name is named by a login that selects it, and never by a role ID', async () => {
  const id = await (await root.obtain('auth/approle/login', await root.issueSecretId('jobs'))).lookUp('entity_id');
  for (const name of [id, 'jobs-id', 'login:approle/jobs'])
    expect((await preview(name)).principal).toMatchObject({ name: 'login:approle/jobs', entity_id: id });
  await root.ask('auth/approle/role/jobs/role-id', { role_id: 'another' });
  expect((await preview(id)).principal.name).toMatch(/^entity:entity_/);
});

test('the author of the current version is not outdated, unless she patched a version that she has not read', async () => {
  const path = 'secret/data/shared';
  const listOutdated = async () => {
    const { current_version: current } = await root.ask<PathReport>('sys/access/lookup', { name: path });
    return current?.not_read_by.items.map(({ caller }) => caller.name).sort();
  };
  const body = { data: { key: 'value' } };
  const patch = () => node.call('PATCH', path, { body, headers: { 'content-type': 'application/merge-patch+json' } });
  const eve = await root.hire('eve');
  await root.ask(path, body);
  for (const reader of [root, eve]) await reader.ask(path);
  await patch();
  expect(await listOutdated()).toEqual(['eve']);
  await eve.ask(path, body);
  expect(await listOutdated()).toEqual(['root']);
  await patch();
  expect(await listOutdated()).toEqual(['eve', 'root']);
});

test('deleting an offboarded user denies nobody', async () => {
  const changes = [{ operation: 'delete', path: 'auth/userpass/users/kim' }];
  const countDenied = () => root.ask<number>('sys/access/impact', { changes }, 'data.caller_count');
  await root.hire('kim');
  expect(await countDenied()).toBe(1);
  await root.contain('kim', { since: 0 });
  expect(await countDenied()).toBe(0);
});

test('the error for an unknown serial number leads to the audit log', async () => {
  for (const find of [lookUp, preview]) await expect(find('4a:01')).rejects.toThrow('trace-a-credential.md');
});
