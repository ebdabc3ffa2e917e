import { readRetirement } from '@lockstep/auth/token/containment/retirements';
import { clusterMounts } from '@lockstep/storage/mounts';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { logInNewUser } from '../../../support/tenants.fixture.ts';
import { createShop } from './teams.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());

test('takes no access from an administrator who creates many teams, or whom leads add to them', async () => {
  const { admin, lead } = await createShop(node, 'many');
  const { session: founder } = await logInNewUser(admin, 'founder', ['admin']);
  const environments = Object.fromEntries(Array.from({ length: 16 }, (_, at) => [`e${at}`, {}]));
  const warnings: unknown[] = [];
  for (let at = 0; at < 12; at++)
    warnings.push((await founder.send('POST', `sys/teams/t${at}`, { environments }))['warnings']);
  expect(await founder.status('GET', 'sys/mounts')).toBe(200);
  expect(String(warnings.at(-1))).toContain('too many teams');
  await expect(lead.write('sys/teams/shop/people/add', { name: 'founder' })).rejects.toThrow('too many teams');
});
