// Reads the mount's federations.
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { BundleSource } from '@lockstep/spiffe/bundle-source.generated';
import { withLatestCheck } from '@lockstep/spiffe/bundle-check';
import { federationCodec } from './facts.generated.ts';
import { federationKey, federationPrefix } from './keys.ts';
import { federationsMax } from './limits.ts';

export function findSource(state: ReadableState, domain: string): BundleSource | undefined {
  const stored = state.get(federationKey(domain));
  return stored === undefined ? undefined : federationCodec.decode(stored).source;
}

/**
 * Like {@link findSource}, with the result of the latest fetch. A login that read it would conflict with every fetch.
 */
export function findCheckedSource(state: ReadableState, domain: string): BundleSource | undefined {
  const source = findSource(state, domain);
  return source && withLatestCheck(state, federationKey(domain), source);
}

export async function listDomains(state: ReadableState): Promise<readonly string[]> {
  const keys = await state.keys({ prefix: federationPrefix, limit: federationsMax });
  return keys.map((key) => key.slice(federationPrefix.length));
}

/** Describes each federated domain whose last fetch failed. `fetched_time` is empty if no fetch has succeeded. */
export async function listFailingFederations(state: ReadableState): Promise<readonly JsonObject[]> {
  const found = await mapYielding(await listDomains(state), (domain) => {
    const { lastError = '', fetchedMs = 0 } = findCheckedSource(state, domain) ?? {};
    const time = fetchedMs === 0 ? '' : new Date(fetchedMs).toISOString();
    return lastError === '' ? [] : [{ trust_domain: domain, error: lastError, fetched_time: time }];
  });
  return found.flat();
}
