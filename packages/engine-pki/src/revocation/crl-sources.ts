// Loads the revocations that an issuer's CRL lists. Verifiers cannot tell issuers with the same subject and key apart,
// such as a root and its renewal, so the CRL of each lists the revocations of all of them.
import { assert } from '@lockstep/contract/errors';
import { readCounter } from '@lockstep/contract/counter';
import type { Call } from '@lockstep/contract/engine';
import type { ReadableState } from '@lockstep/contract/state';
import { mapYielding } from '@lockstep/contract/work-budget';
import { hasSameSubjectAndKey, loadIssuersAndKeys } from '../issuers/issuer-chains.ts';
import type { ResolvedIssuer } from '../issuers/load-issuer.ts';
import { caChangeCounterStorageKey } from '../keys.ts';
import { CrlEntryCache, getRevocationCount } from './revoked-entries.ts';
import { CrlShardCache } from './revoked-shards.ts';

/** A node's cache of the entries of one issuer's CRLs. It must be discarded after a rollback or a rewind. */
export class CrlSources {
  readonly #entries = new Map<string, CrlEntryCache>();
  readonly #shards = new Map<string, CrlShardCache>();
  #issuers: { readonly changeCount: number; readonly ids: readonly string[] } | undefined;

  /** Returns the current entries of each issuer that has revocations, limited to `shard` if one is given. */
  async load(call: Call, issuer: ResolvedIssuer, shard?: number): Promise<readonly CrlEntryCache[]> {
    const sources = await mapYielding(await this.#listIssuerIds(call.state, issuer), async (id) => {
      const count = getRevocationCount(call.state, id);
      if (count === 0) return [];
      if (shard === undefined) return [await catchUp(this.#entries, { call, id, count }, CrlEntryCache)];
      const entries = (await catchUp(this.#shards, { call, id, count }, CrlShardCache)).getShard(shard);
      assert(entries !== undefined, 'the shard number must be in range');
      return [entries];
    });
    return sources.flat();
  }

  async #listIssuerIds(state: ReadableState, own: ResolvedIssuer): Promise<readonly string[]> {
    const changeCount = readCounter(state.get(caChangeCounterStorageKey));
    if (this.#issuers?.changeCount === changeCount) return this.#issuers.ids;
    const { issuers } = await loadIssuersAndKeys(state);
    const equivalent = [own, ...issuers.filter((other) => hasSameSubjectAndKey(own, other))];
    const ids = [...new Set(equivalent.flatMap(({ id, issuer }) => [id, ...issuer.record.formerIssuerIds]))].toSorted();
    this.#issuers = { changeCount, ids };
    return ids;
  }
}

async function catchUp<Cache extends CrlEntryCache | CrlShardCache>(
  caches: Map<string, Cache>,
  { call, id, count }: { readonly call: Call; readonly id: string; readonly count: number },
  create: new () => Cache,
): Promise<Cache> {
  const known = caches.get(id);
  const cache = known === undefined || known.lastOrdinal > count ? new create() : known;
  caches.set(id, cache);
  await cache.catchUp(call, id, count);
  return cache;
}
