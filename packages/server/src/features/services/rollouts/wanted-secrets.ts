import { mapYielding } from '@lockstep/contract/work-budget';
import type { RetainedVersion } from '@lockstep/service/retained-version';
import { createMountFinder } from '../../../request/mount-finder.ts';
import { readSecretHistory, type RolloutContext, type SecretHistory } from './revisions.ts';

/** The secrets whose retained versions one request asks for. */
export interface WantedSecrets {
  readonly paths: ReadonlySet<string>;
  /** Those of `paths` that still have a mount. */
  readonly mounted: ReadonlySet<string>;
  /** Reports whether a path is wanted, or differs from a wanted one only in its mount. */
  readonly isRelated: (path: string) => boolean;
  /** Gives a version the wanted paths to which its mount may have moved. No record has a mount's earlier paths. */
  readonly followRemounts: (held: RetainedVersion) => readonly RetainedVersion[];
  /** Returns the oldest version that a read since `timeMs` can have returned. One that is not stored has version and time 0. */
  readonly findFirstSince: (path: string, timeMs: number) => RetainedVersion;
  readonly listWrittenAfter: (path: string, timeMs: number) => readonly RetainedVersion[];
  /** Returns undefined for the latest version. One that is no longer stored gets the number 0, because its own may be reused. */
  readonly findEarlier: (held: RetainedVersion) => RetainedVersion | undefined;
}

export async function openWantedSecrets(context: RolloutContext, paths: ReadonlySet<string>): Promise<WantedSecrets> {
  const histories = new Map<string, SecretHistory>();
  const getHistory = (path: string): SecretHistory => {
    const history = histories.get(path) ?? readSecretHistory(context, path);
    histories.set(path, history);
    return history;
  };
  const isStored = (path: string, held: RetainedVersion): boolean =>
    getHistory(path).versions.some(
      ({ version, writtenMs }) => version === held.version && writtenMs === held.writtenMs,
    );
  const { findMount } = createMountFinder(context.runtime, context.scope);
  const named = await mapYielding(paths, (path) => ({ path, name: path.slice(findMount(path)?.path.length) }));
  const byName = Map.groupBy(named, ({ name }) => name);
  const listSameNamed = (path: string): readonly string[] => {
    const found: string[] = [];
    for (let at = path.indexOf('/'); at >= 0; at = path.indexOf('/', at + 1))
      for (const one of byName.get(path.slice(at + 1)) ?? []) if (one.path !== path) found.push(one.path);
    return found;
  };
  // Another mount may have taken the path, so a version that is stored in neither place can be from either.
  const mayBeRemovedFrom = (path: string, held: RetainedVersion): boolean =>
    held.writtenMs < (getHistory(path).versions[0]?.writtenMs ?? Infinity) && !isStored(held.path, held);
  return {
    paths,
    mounted: new Set(named.filter(({ path, name }) => path !== name).map(({ path }) => path)),
    isRelated: (path) => paths.has(path) || listSameNamed(path).length > 0,
    followRemounts: (held) =>
      listSameNamed(held.path)
        .filter((path) => isStored(path, held) || findMount(held.path) === undefined || mayBeRemovedFrom(path, held))
        .map((path) => ({ ...held, path })),
    findFirstSince: (path, timeMs) => {
      const found = getHistory(path).versions.findLast(({ writtenMs }) => writtenMs <= timeMs);
      return { path, version: found?.version ?? 0, writtenMs: found?.writtenMs ?? 0 };
    },
    listWrittenAfter: (path, timeMs) =>
      getHistory(path).versions.flatMap(({ version, writtenMs }) =>
        writtenMs > timeMs ? { path, version, writtenMs } : [],
      ),
    findEarlier: (held) => {
      if (!isStored(held.path, held)) return { ...held, version: 0 };
      return held.version === getHistory(held.path).latest?.version ? undefined : held;
    },
  };
}
