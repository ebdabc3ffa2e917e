import { afterAll, expect, test, vi } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { changeMembers, createShop } from './teams.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const { admin, lead, member } = await createShop(node, 'cost');
const path = 'secret/data/shop/dev/orders';

/** Counts the accesses to the state during a member's read. The minimum of 20 excludes those of background jobs. */
async function countStateAccesses(): Promise<number> {
  const getState = node.runtime.state.bind(node.runtime);
  let count = 0;
  using _spy = vi.spyOn(node.runtime, 'state').mockImplementation(
    (mount) =>
      new Proxy(getState(mount), {
        get: (state, name) => {
          if (name === 'get' || name === 'version' || name === 'keys') count++;
          return Reflect.get(state, name);
        },
      }),
  );
  const counts: number[] = [];
  for (let round = 0; round < 20; round++) {
    count = 0;
    await member.read(path);
    counts.push(count);
  }
  return Math.min(...counts);
}

async function addPeople(team: string, count: number): Promise<void> {
  const created = Array.from({ length: count }, () => admin.write('identity/entity', {}, 'data.id'));
  await changeMembers(node, admin, `${team}-members`, { added: (await Promise.all(created)).map(String) });
}

test('reads as much state for a secret with 200 teams of 20 people as with one', { timeout: 120_000 }, async () => {
  await lead.write(path, { data: { a: 'b' } });
  await addPeople('shop', 18);
  const withOneTeam = await countStateAccesses();
  for (let at = 1; at < 200; at++) {
    await admin.write(`sys/teams/team${at}`, {});
    await addPeople(`team${at}`, 20);
  }
  expect(withOneTeam).toBeGreaterThan(0);
  expect(await countStateAccesses()).toBe(withOneTeam);
});
