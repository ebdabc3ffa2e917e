import {
  createListedCollection,
  prefersSource,
  type RawCollection,
  type RawMount,
  reportImport,
} from './collection.ts';

/** Hash algorithms, indexed by the number that Vault stores. */
export const totpAlgorithms: readonly string[] = ['SHA1', 'SHA256', 'SHA512'];

export function createTotpCollection(mount: RawMount): RawCollection {
  return createListedCollection(mount, 'keys', async (name) => {
    const stored = await mount.storage.require(`key/${name}`);
    const key = {
      key: stored.text('key', /^[A-Za-z2-7]+=*$/),
      issuer: stored.textOrEmpty('issuer'),
      account_name: stored.textOrEmpty('account_name'),
      algorithm: totpAlgorithms[stored.number('algorithm')] ?? stored.reject('has an unsupported algorithm'),
      digits: stored.number('digits'),
      period: stored.number('period'),
      skew: stored.number('skew'),
    };
    return {
      state: key,
      write: async (migration, path) => {
        const exists = (await mount.to.request('GET', path)) !== undefined;
        const isSame = exists && (await hasSameCode(mount, name));
        const writes = !exists || prefersSource(migration);
        if (writes && !migration.isDryRun) await mount.to.request('POST', path, key);
        reportImport(migration, path, {
          isChanged: !isSame,
          conflict: isSame || writes ? '' : 'it has another key here',
        });
      },
    };
  });
}

/** Compares the servers' current codes, because a key cannot be read. A period can end between two requests. */
async function hasSameCode({ path, from, to }: RawMount, name: string): Promise<boolean> {
  const codes: unknown[] = [];
  for (const server of [from, to, from]) codes.push((await server.request('GET', `${path}code/${name}`))?.['code']);
  const [before, here, after] = codes;
  return here === before || here === after;
}
