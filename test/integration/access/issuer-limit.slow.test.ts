import type { PathReport } from '@lockstep/contract/access-reports';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Session } from '../namespaces/tenants.fixture.ts';
import { prepareNamespace, rule } from '../services/team.fixture.ts';

test("a report keeps a namespace's own issuers when another exceeds the limit", async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const root = new Session(node, node.rootToken);
  const [flood, shop] = [await root.createTenant('flood'), await root.createTenant('shop')];
  for (const tenant of [flood, shop]) await prepareNamespace(tenant);
  const role = { template: '/{{workload.name}}', allowed_workloads: Array.from({ length: 256 }, (_, at) => `${at}`) };
  for (let batch = 0; batch < 25; batch++)
    await Promise.all(Array.from({ length: 32 }, (_, at) => flood.write(`spiffe/role/r${batch}-${at}`, role)));
  await shop.write('sys/policies/acl/reader', { policy: rule('flat/a', 'read') });
  await shop.write('sys/policies/acl/minter', { policy: rule('spiffe/role/app/*', 'update') });
  await shop.write('identity/group/name/minters', { policies: 'minter' });
  await shop.write('spiffe/role/app', { template: '/app' });
  await shop.write('auth/spiffe/role/app', { token_policies: 'reader', workload_id_patterns: 'app' });
  const report = (await root.read('data', 'sys/access/path?path=shop/flat/a')) as PathReport;
  expect(report.are_chains_complete).toBe(false);
  expect(report.notes.join()).toContain('flood/spiffe/');
  expect(report.indirect.items.map(({ principal }) => principal.name)).toContain('minters');
});
