import { randomBytes } from 'node:crypto';
import { type TriedEngine, tryEngine } from '@lockstep/contract/try-engine';
import { describe, expect, it } from 'vitest';
import { identity } from './engine.ts';
import { listedMax } from './limits.ts';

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

describe('merging entities', () => {
  class People {
    readonly tried: TriedEngine = tryEngine(identity, { random: randomBytes, mountPath: 'identity/' });

    /** Creates an entity with an alias on `mount`, and returns the entity's ID. */
    async add(name: string, mount: string, more: object = {}): Promise<string> {
      const { data = {} } = await this.tried.request('write', 'entity', { name, ...more });
      const id = data['id'] as string;
      await this.tried.request('write', 'entity-alias', { name, canonical_id: id, mount_accessor: mount });
      return id;
    }

    async merge(to: string, from: string): Promise<void> {
      await this.tried.request('write', 'entity/merge', { to_entity_id: to, from_entity_ids: [from] });
    }
  }

  it('moves the source\'s aliases and groups to the target, but not its policies', async () => {
    const people = new People();
    const [ann, admin] = [await people.add('ann', 'a'), await people.add('admin', 'b', { policies: ['admin'] })];
    await people.tried.request('write', 'group', { name: 'ops', member_entity_ids: [admin], policies: ['ops'] });
    await people.merge(ann, admin);
    const { data: found = {} } = await people.tried.request('read', `entity/id/${ann}`);
    expect(found).toMatchObject({ id: ann, name: 'ann', policies: [], merged_entity_ids: [admin] });
    expect([found['aliases'], found['group_ids']].map((list) => (list as readonly unknown[]).length)).toEqual([2, 1]);
  });

  it('rejects conflicting aliases and merging an entity into itself', async () => {
    const people = new People();
    const [ann, other] = [await people.add('ann', 'a'), await people.add('other', 'a')];
    await expect(people.merge(ann, other)).rejects.toThrow('aliases of the same mount are in conflict');
    await expect(people.merge(ann, ann)).rejects.toThrow('to_entity_id should not be present in from_entity_ids');
  });

  it('rejects merging a disabled entity into an enabled one', async () => {
    const people = new People();
    const [ann, gone] = [await people.add('ann', 'a'), await people.add('gone', 'b', { disabled: true })];
    await expect(people.merge(ann, gone)).rejects.toThrow('entity "gone" is disabled: enable it first, or delete it');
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
    for (let n = 0; n <= listedMax; n++) await tried.request('write', 'entity', { name: `e${n}` });
    await expect(tried.request('list', 'entity/id')).rejects.toThrow('in pages');
  });
});
