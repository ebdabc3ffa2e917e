// An impact report names the child tokens, orphans and leases that end with the access of their creator.
import type { ImpactReport, ProposedChange } from '@lockstep/reports/access-reports';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import {
  addWorkload,
  createChildNamespace,
  obtainSession,
  reportImpact,
  rule,
  writePolicy,
} from './reports.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());

const secrets = ['child', 'orphan', 'kept'];

/** Creates a member whose group has sudo. Her child token and her orphan each read a secret and obtain a lease. */
async function createFamily(namespace: string) {
  const admin = await createChildNamespace(node.client, namespace, ...secrets);
  await admin.write('sys/mounts/pki', { type: 'pki' });
  await admin.write('pki/root/generate/internal', { common_name: 'CA', key_type: 'ec' });
  await admin.write('pki/roles/app', { allow_any_name: true, key_type: 'ec', generate_lease: true, ttl: '1h' });
  const issue = rule('pki/issue/app', 'update');
  await writePolicy(admin, 'lead', rule('auth/token/create*', 'update', 'sudo'), issue);
  await writePolicy(admin, 'job', rule('kv/data/*', 'read'), issue);
  await writePolicy(admin, 'own', rule('kv/data/kept', 'read'));
  const member = await addWorkload(admin, 'member', 'own');
  await admin.write('identity/group/name/leads', { policies: 'lead', member_entity_ids: [member.entityId] });
  const sessions = {
    child: await obtainSession(member.api, 'auth/token/create', { policies: 'job' }),
    orphan: await obtainSession(member.api, 'auth/token/create-orphan', { policies: 'job' }),
    kept: await obtainSession(member.api, 'auth/token/create', { policies: 'own' }),
  };
  for (const [name, { api }] of Object.entries(sessions)) await api.read(`kv/data/${name}`);
  for (const { api } of [member, sessions.child, sessions.orphan, sessions.orphan])
    await api.write('pki/issue/app', { common_name: 'a' });
  const listUnreadable = async (): Promise<readonly string[]> => {
    const reads = Object.entries(sessions).map(async ([name, { api }]) =>
      (await api.status('GET', `kv/data/${name}`)) === 200 ? [] : [name],
    );
    return (await Promise.all(reads)).flat().toSorted();
  };
  return { admin, listUnreadable };
}

const listDeniedSecrets = ({ impacted }: ImpactReport): readonly string[] =>
  impacted.items
    .filter(({ outcome, path }) => outcome === 'denied' && path.startsWith('kv/data/'))
    .map(({ path }) => path.slice('kv/data/'.length))
    .toSorted();

test.each<[string, ProposedChange, readonly string[]]>([
  [
    'membership',
    { operation: 'write', path: 'identity/group/name/leads', fields: { member_entity_ids: [] } },
    ['child', 'orphan'],
  ],
  ['policy', { operation: 'delete', path: 'sys/policies/acl/lead' }, ['child', 'orphan']],
  ['role', { operation: 'delete', path: 'auth/approle/role/member' }, ['child', 'kept', 'orphan']],
])('predicts what the loss of a %s ends', async (namespace, change, denied) => {
  const { admin, listUnreadable } = await createFamily(namespace);
  const harmless = { operation: 'write', path: 'identity/group/name/leads', fields: { metadata: { a: 'b' } } } as const;
  expect(await reportImpact(admin, harmless)).toMatchObject({ caller_count: 0, lease_count: 0 });
  const report = await reportImpact(admin, harmless, change);
  expect(listDeniedSecrets(report)).toEqual(denied);
  expect(new Set(report.impacted.items.map((use) => use.change))).toEqual(new Set([1]));
  expect(report.lease_count).toBe(4);
  expect(report.impacted.items.flatMap((use) => use.lease_count || []).toSorted((a, b) => a - b)).toEqual([1, 1, 2]);

  await (change.operation === 'delete' ? admin.send('DELETE', change.path) : admin.write(change.path, change.fields));
  expect(await listUnreadable()).toEqual(denied);
  await expect.poll(() => admin.status('LIST', 'sys/leases/lookup/pki/issue/app'), { timeout: 20_000 }).toBe(404);
});
