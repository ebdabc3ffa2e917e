import { setImmediate } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/contract/json';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createShop } from './teams.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const { admin, lead } = await createShop(node, 'races');
await admin.write('secret/data/outside', { data: { value: 'a' } });
await admin.write('sys/policies/acl/outsiders', { policy: 'path "secret/data/outside" { capabilities = ["read"] }' });
await admin.write('identity/group/name/outsiders', { policies: ['outsiders'] });

/** Each round sends the second request one turn of the event loop later, to meet the first before its commit. */
const rounds = 10;

const post = async (path: string, body: JsonObject): Promise<number> =>
  (await admin.call('POST', path, { body })).status;

/** Each request creates a name of the environment `qa`, while that environment is added or deleted. */
test.for([
  {
    name: 'service',
    before: { dev: {} },
    after: { dev: {}, qa: {} },
    send: (team: string) =>
      post(`sys/services/${team}`, {
        owner: 'outsiders',
        runs_on: { hosts: [`${team}-qa-web`] },
        env: { KEY: 'secret/outside#value' },
      }),
  },
  {
    name: 'adoption',
    before: { dev: {} },
    after: { dev: {}, qa: {} },
    send: (team: string) => post(`sys/teams/${team}b`, { environments: { dev: { services: [`${team}-qa-api`] } } }),
  },
  {
    name: 'host',
    before: { dev: {}, qa: {} },
    after: { dev: {} },
    send: async (team: string) =>
      (await lead.call('POST', `sys/hosts/groups/${team}-qa/invite`, { body: { name: team } })).status,
  },
])('refuses either a change of an environment or a concurrent $name', async ({ name, before, after, send }) => {
  for (let round = 0; round < rounds; round++) {
    const team = `x${name}${round}`;
    await admin.write(`sys/teams/${team}`, { environments: before });
    await admin.write(`sys/teams/${team}/people/add`, { name: 'ann', lead: true });
    const pending = send(team);
    for (let turn = 0; turn < round; turn++) await setImmediate();
    const statuses = await Promise.all([pending, post(`sys/teams/${team}`, { environments: after })]);
    expect(
      statuses.filter((status) => status < 300),
      team,
    ).toHaveLength(1);
  }
});
