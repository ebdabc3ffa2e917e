import { randomBytes } from 'node:crypto';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { describe, expect, it } from 'vitest';
import { identity } from './engine.ts';
import { identityFacts } from './facts.generated.ts';
import { listResultsMax } from './limits.ts';

describe('writing a group by name', () => {
  it('ignores an ID in the request body', async () => {
    const tried = tryEngine(identity, { random: randomBytes, mountPath: 'identity/' });
    const { data: admins = {} } = await tried.request('write', 'group/name/admins', { policies: 'admin' });
    const { data: me = {} } = await tried.request('write', 'entity/name/me', {});
    const stolen = { id: admins['id'], member_entity_ids: [me['id']] };
    await tried.request('write', 'group/name/mine', stolen);
    const { data: after = {} } = await tried.request('read', 'group/name/admins');
    expect(after).toMatchObject({ name: 'admins', member_entity_ids: null, policies: ['admin'] });
    const { data: mine = {} } = await tried.request('read', 'group/name/mine');
    expect(mine).toMatchObject({ member_entity_ids: [me['id']] });
  });
});

it('finds the entities with policies, and examines a bounded number in each request', async () => {
  const tried = tryEngine(identity, { random: randomBytes, mountPath: 'identity/' });
  await tried.request('write', 'entity/name/plain');
  const common = {
    metadata: [],
    mergedIds: [],
    accessGrantIds: [],
    teamOrigin: undefined,
    aliasIds: [],
    isDisabled: false,
    createdMs: 1,
    updatedMs: 1,
  };
  const facts = Array.from({ length: listResultsMax }, (_, index) =>
    identityFacts.encode({ type: 'entityStored', id: `${index}`, name: `${index}`, policies: ['a'], ...common }),
  );
  tried.record({ facts, reply: {} });
  const { data: first = {} } = await tried.request('read', 'entity/with-policies');
  const { data: last = {} } = await tried.request('read', 'entity/with-policies', { after: first['next'] });
  expect([first['next'], last['next']]).toEqual([expect.stringMatching(/./), '']);
  const names = [first['names'], last['names']].flat();
  expect([names.length, new Set(names).size, names.includes('plain')]).toEqual([listResultsMax, listResultsMax, false]);
});

describe('merging entities', () => {
  class EntityFixture {
    readonly harness: EngineHarness = tryEngine(identity, { random: randomBytes, mountPath: 'identity/' });

    /** Creates an entity with an alias on `mount`, and returns the entity's ID. */
    async add(name: string, mount: string, more: object = {}): Promise<string> {
      const { data = {} } = await this.harness.request('write', 'entity', { name, ...more });
      const id = data['id'] as string;
      await this.harness.request('write', 'entity-alias', { name, canonical_id: id, mount_accessor: mount });
      return id;
    }

    async merge(to: string, from: string): Promise<void> {
      await this.harness.request('write', 'entity/merge', { to_entity_id: to, from_entity_ids: [from] });
    }
  }

  it("moves the source's aliases and groups to the target, but not its policies", async () => {
    const fixture = new EntityFixture();
    const ann = await fixture.add('ann', 'a');
    const admin = await fixture.add('admin', 'b', { policies: ['admin'] });
    await fixture.harness.request('write', 'group', { name: 'ops', member_entity_ids: [admin], policies: ['ops'] });
    await fixture.merge(ann, admin);
    const { data: found = {} } = await fixture.harness.request('read', `entity/id/${ann}`);
    expect(found).toMatchObject({ id: ann, name: 'ann', policies: [], merged_entity_ids: [admin] });
    expect([found['aliases'], found['group_ids']].map((list) => (list as readonly unknown[]).length)).toEqual([2, 1]);
  });

  it('rejects conflicting aliases and merging an entity into itself', async () => {
    const fixture = new EntityFixture();
    const ann = await fixture.add('ann', 'a');
    const other = await fixture.add('other', 'a');
    await expect(fixture.merge(ann, other)).rejects.toThrow('aliases of the same mount are in conflict');
    await expect(fixture.merge(ann, ann)).rejects.toThrow('to_entity_id should not be present in from_entity_ids');
  });

  it('rejects merging a disabled entity into an enabled one', async () => {
    const fixture = new EntityFixture();
    const ann = await fixture.add('ann', 'a');
    const disabled = await fixture.add('gone', 'b', { disabled: true });
    await expect(fixture.merge(ann, disabled)).rejects.toThrow(
      'entity "gone" is disabled: enable it first, or delete it',
    );
  });
});

describe('lists', () => {
  it.each(['entity', 'group'])('are paginated for %s', async (kind) => {
    const tried = tryEngine(identity, { random: randomBytes, mountPath: 'identity/' });
    for (const name of ['ann', 'Bob', 'cy', 'di']) await tried.request('write', kind, { name });
    const { data } = await tried.request('list', `${kind}/name`, { after: 'Bob', limit: 1 });
    expect(data).toEqual({ keys: ['cy'] });
  });

  it('fail instead of truncating when they exceed the limit', async () => {
    const tried = tryEngine(identity, { random: randomBytes, mountPath: 'identity/' });
    for (let n = 0; n <= listResultsMax; n++) await tried.request('write', 'entity', { name: `e${n}` });
    await expect(tried.request('list', 'entity/id')).rejects.toThrow('in pages');
  });
});
