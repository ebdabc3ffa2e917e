import { scanKeys } from '@lockstep/contract/scan-keys';
import { listPlaceGroups } from '@lockstep/contract/service-place';
import { mapYielding, yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { pathLengthMax } from '@lockstep/service/limits';
import { getServicePath } from '@lockstep/service/names';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { findDeletionsKnownSinceMs, indexKey, readVersion, readVersionIndex } from '../../../apply/history/records.ts';
import { consumersPrefix, readConsumerNames } from '../../../apply/services/records.ts';
import { readService } from '../read-services.ts';
import type { RolloutContext } from './revisions.ts';

/** The paths that one version of a service's definition delivers to host groups. */
export interface Declaration {
  readonly service: string;
  readonly version: number;
  readonly groups: readonly string[];
  readonly paths: readonly string[];
  /** Time at which the version was replaced or deleted, or Infinity. */
  readonly untilMs: number;
}

export interface DeclarationHistory {
  readonly declarations: readonly Declaration[];
  /** Declarations that ended up to this time may be missing. */
  readonly knownSinceMs: number;
}

/** Returns the current declarations of the wanted KV paths, by the name of their service. */
export async function readDeclarations(
  { runtime, scope }: RolloutContext,
  isWanted: (path: string) => boolean,
): Promise<ReadonlyMap<string, Declaration>> {
  const state = runtime.state(scope.mounts.service);
  const pathsByService = new Map<string, readonly string[]>();
  for await (const key of scanKeys(state, consumersPrefix)) {
    const path = key.slice(consumersPrefix.length);
    if (!isWanted(path)) continue;
    for (const name of readConsumerNames(state, path) ?? [])
      pathsByService.set(name, [...(pathsByService.get(name) ?? []), path]);
  }
  const entries = await mapYielding(pathsByService, ([service, paths]) => {
    const { version = 0, definition } = readService(runtime, scope, service) ?? {};
    const groups = listPlaceGroups(definition?.runs_on);
    return [service, { service, version, groups, paths, untilMs: Infinity }] as const;
  });
  return new Map(entries);
}

/** Returns the declarations of all services, also of deleted ones, that have ended since `sinceMs`. */
export async function readNamespaceHistory(
  context: RolloutContext,
  sinceMs: number,
  isWanted: (path: string) => boolean,
): Promise<DeclarationHistory> {
  const { runtime, scope, nowMs } = context;
  const [state, prefix] = [runtime.state(scope.mounts.history), indexKey(getServicePath(''))];
  const declarations: Declaration[] = [];
  let knownSinceMs = Math.max(runtime.rollback.timeMs, findDeletionsKnownSinceMs(state, nowMs));
  const pacer = { yieldedAtMs: performance.now() };
  for await (const key of scanKeys(state, prefix)) {
    await yieldIfTimeSliceElapsed(pacer);
    const own = readServiceHistory(context, key.slice(prefix.length), sinceMs, isWanted);
    declarations.push(...own.declarations);
    knownSinceMs = Math.max(knownSinceMs, own.knownSinceMs);
  }
  return { declarations, knownSinceMs };
}

/** Returns a service's declarations of wanted paths that have ended since `sinceMs`, newest first. */
export function readServiceHistory(
  { runtime, scope }: RolloutContext,
  service: string,
  sinceMs: number,
  isWanted: (path: string) => boolean,
): DeclarationHistory {
  const [state, path] = [runtime.state(scope.mounts.history), getServicePath(service)];
  const declarations: Declaration[] = [];
  let untilMs = Infinity;
  for (let version = readVersionIndex(state, path).lastVersion; version > 0 && untilMs >= sinceMs; version--) {
    const stored = readVersion(state, path, version);
    if (stored === undefined) return { declarations, knownSinceMs: untilMs };
    const json = Buffer.from(stored.content ?? []).toString();
    // Parsing is slow, and one dead host makes each status read all history. A source is a string `PATH` or `PATH#FIELD`.
    if (untilMs < Infinity && json.split(/["#]/).some((text) => text.length <= pathLengthMax && isWanted(text))) {
      const { definition, sources } = parseDefinition(service, JSON.parse(json));
      const paths = [...new Set(sources.map((source) => source.path))];
      declarations.push({ service, version, groups: listPlaceGroups(definition.runs_on), paths, untilMs });
    }
    untilMs = stored.timeMs;
  }
  return { declarations, knownSinceMs: 0 };
}
