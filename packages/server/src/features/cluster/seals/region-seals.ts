// Whether each region can unseal while the others are down. A seal belongs to the region that it is named after.
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import type { Consensus } from '@lockstep/core/port';
import { listRegionMembers, listRegions } from '@lockstep/core/regions/regions';
import { findLocalSealsUsedByCluster } from '@lockstep/seal/open-root-key';
import { unwrapRootKeyWithAutoSeal } from '@lockstep/seal/root-key';
import { shamirSealType } from '@lockstep/seal/seal-configuration';
import { staticKey } from '@lockstep/seal/seals';
import type { SealController } from '../../../apply/seal-controller.ts';
import { regionSealCheckCacheMs, regionSealCheckTimeoutMs } from '../../../limits.ts';
import type { MemberQueries } from '../../../background/member-queries.ts';

type Seal = Pick<WrappedRootKey, 'name' | 'kind'>;
type LocalSeals = Pick<SealController, 'configuration' | 'autoSeals'>;

/** Has each member decrypt the root key with its region's seals, and returns the fields for `sys/regions` by region. */
export type RegionSealCheck = (signal: AbortSignal) => Promise<ReadonlyMap<string, JsonObject>>;

/**
 * Returns the seals with which a region unseals alone: key files, and seals named `REGION` or `REGION-SUFFIX`.
 * Key shares count only in a cluster without auto-unseal, because their holders take long to gather.
 */
export function listRegionSeals(seals: readonly Seal[], region: string, regions: readonly string[]): readonly string[] {
  const isShamirOnly = seals.every(({ kind }) => kind === shamirSealType);
  const findOwner = (seal: string): string | undefined =>
    regions.filter((name) => `${seal}-`.startsWith(`${toSealName(name)}-`)).toSorted((a, b) => b.length - a.length)[0];
  return seals
    .filter(({ name, kind }) => {
      if (kind === shamirSealType) return isShamirOnly;
      const owner = findOwner(name);
      return owner === undefined ? kind === staticKey.type : owner === region;
    })
    .map(({ name }) => name);
}

/**
 * Returns the regions that can unseal alone with the seals `before`, but not with `after`.
 * One region alone has no such need.
 */
export function listRegionsLosingSeal(
  regions: readonly string[],
  { before, after }: { readonly before: readonly Seal[]; readonly after: readonly Seal[] },
): readonly string[] {
  if (regions.length < 2) return [];
  const hasSeal = (seals: readonly Seal[], region: string): boolean =>
    listRegionSeals(seals, region, regions).length > 0;
  return regions.filter((region) => hasSeal(before, region) && !hasSeal(after, region));
}

/** Serves this node's part of the check to the other members, and returns the function that runs it on all. */
export function defineRegionSealCheck(dependencies: {
  readonly memberQueries: MemberQueries;
  readonly consensus: Pick<Consensus, 'status' | 'callMember'>;
  readonly sealController: LocalSeals;
}): RegionSealCheck {
  const { memberQueries, consensus, sealController } = dependencies;
  const testCached = cacheSealCheck(sealController, testSeals);
  const query = memberQueries.define(consensus, {
    topic: 'region-seals',
    timeoutMs: 2 * regionSealCheckTimeoutMs,
    handle: async ({ names }: { readonly names: readonly string[] }) => ({
      kind: 'tested' as const,
      problem: await testCached(names),
    }),
  });
  return async (signal) => {
    const { membership, members } = consensus.status();
    const regions = listRegions(membership);
    const getSeals = (region = ''): readonly string[] =>
      listRegionSeals(sealController.configuration?.seals ?? [], region, regions);
    const targets = members.filter(({ region }) => region !== undefined && getSeals(region).length > 0);
    const results = await query(targets, ({ region }) => ({ names: getSeals(region) }), signal);
    const describe = (region: string): JsonObject => {
      const seals = getSeals(region);
      const own = results.filter(({ node }) => node.region === region);
      const problems = own.flatMap((result) => {
        const problem = result.kind === 'tested' ? result.problem : result.message;
        return problem === '' ? [] : [`${result.node.name}: ${problem}`];
      });
      return {
        seals,
        // A promotion needs a majority of the region.
        can_unseal_alone: (own.length - problems.length) * 2 > listRegionMembers(membership, region).length,
        seal_problems: seals.length > 0 ? problems : [`no seal is named "${toSealName(region)}"`],
      };
    };
    return new Map(regions.map((region) => [region, describe(region)]));
  };
}

/** Shares each result for a short time, so that clients that poll do not use up the quota of the KMS. */
export function cacheSealCheck<Result>(
  local: LocalSeals,
  check: (local: LocalSeals, names: readonly string[]) => Result,
): (names: readonly string[]) => Result {
  let last: { readonly key: string; readonly atMs: number; readonly result: Result } | undefined;
  return (names) => {
    const key = [local.configuration?.version, ...names].join();
    const nowMs = performance.now();
    if (last?.key !== key || nowMs - last.atMs > regionSealCheckCacheMs)
      last = { key, atMs: nowMs, result: check(local, names) };
    return last.result;
  };
}

/** Returns an empty string if one of the named seals decrypts the root key on this node, and otherwise the reason. */
export async function testSeals({ configuration, autoSeals }: LocalSeals, names: readonly string[]): Promise<string> {
  if (configuration === undefined) return 'the node is not initialized';
  const named = configuration.seals.filter(({ name }) => names.includes(name));
  if (named.some(({ kind }) => kind === shamirSealType)) return '';
  const seals = findLocalSealsUsedByCluster({ seals: named }, autoSeals);
  if (seals.length === 0) return `the node's configuration has no seal ${names.join(' or ')}`;
  const signal = AbortSignal.timeout(regionSealCheckTimeoutMs);
  const { clusterId } = configuration;
  const problems = await Promise.all(
    seals.map(({ guarded, seal }) =>
      unwrapRootKeyWithAutoSeal({ clusterId, guarded }, seal, signal).then(
        (rootKey) => rootKey.wipe(),
        (error: unknown) => (error instanceof LockstepError ? error.message : `seal "${seal.name}" failed`),
      ),
    ),
  );
  return problems.includes(undefined) ? '' : problems.join('; ');
}

/** The name of a seal has only lowercase letters, digits and dashes. */
function toSealName(region: string): string {
  return region.toLowerCase().replaceAll(/[._]/g, '-');
}
