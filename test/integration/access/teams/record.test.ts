import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { logInNewUser } from '../../../support/tenants.fixture.ts';
import { createShop } from './teams.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const { admin, lead, member } = await createShop(node.client, 'record');

test('gives a new team two open environments and a protected one', async () => {
  expect(await member.read('sys/teams/shop')).toEqual({
    name: 'shop',
    version: 1,
    environments: { dev: { open: true }, staging: { open: true }, production: {} },
  });
  await lead.write('secret/data/shop/production/orders', { data: { a: 'b' } });
  await member.write('secret/data/shop/dev/orders', { data: { a: 'b' } });
  expect(await member.status('GET', 'secret/data/shop/production/orders')).toBe(403);
});

test('makes the founder a lead, and lists to each person only her teams', async () => {
  const { session: founder } = await logInNewUser(admin, 'founder', ['admin']);
  await founder.write('sys/teams/mail', {});
  expect(await founder.send('LIST', 'sys/teams')).toMatchObject({
    data: { keys: ['mail', 'shop'], key_info: { mail: { role: 'lead', outdated: [] }, shop: { role: null } } },
  });
  expect(await member.send('LIST', 'sys/teams')).toMatchObject({
    data: { keys: ['shop'], key_info: { shop: { role: 'member' } } },
  });
  await founder.send('DELETE', 'sys/teams/mail');
  expect(await admin.status('GET', 'identity/group/name/mail-leads')).toBe(404);
});
