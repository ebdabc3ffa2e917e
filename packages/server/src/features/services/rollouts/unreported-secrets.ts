// An agent can fetch any secret of its host group after its last report, and crash before the next one.
import type { StoredHost } from '@lockstep/auth/identity/facts.generated';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { RetainedVersion } from '@lockstep/service/retained-version';
import { readRevisions, readServiceRecord, revisionsPrefix } from '../../../apply/services/records.ts';
import type { RetainedSecret } from '../../../request/runtime-features.ts';
import { namedHostsMax } from '../../containment/limits.ts';
import { hostSilenceMs } from '../../hosts/limits.ts';
import { type Declaration, readNamespaceHistory } from './declarations.ts';
import type { RolloutContext } from './revisions.ts';
import type { WantedSecrets } from './wanted-secrets.ts';

/** A host whose programs may be running. */
export interface RunningHost extends Pick<StoredHost, 'name' | 'group' | 'contactMs' | 'entityId'> {
  /** Log index of its last stored report. */
  readonly reportIndex: number;
  /** The services that are ready, or have a revision, by its last report. */
  readonly started: ReadonlySet<string>;
}

/**
 * Lists the earlier versions that hosts may have fetched since their last reports. For each declaration, it examines only the few
 * hosts with the oldest reports, which can have the oldest versions.
 */
export async function listUnreportedSecrets(
  context: RolloutContext,
  wanted: WantedSecrets,
  { hosts, current }: { readonly hosts: readonly RunningHost[]; readonly current: readonly Declaration[] },
): Promise<readonly RetainedSecret[]> {
  const sorted = hosts.toSorted((a, b) => a.contactMs - b.contactMs);
  if (sorted[0] === undefined) return [];
  const byGroup = Map.groupBy(sorted, ({ group }) => group);
  const found = new Map<string, RetainedSecret>();
  const add = (host: RunningHost, held: RetainedVersion): void => {
    const secret = wanted.findEarlier(held);
    if (secret === undefined) return;
    found.set(`${host.name} ${held.version} ${held.path}`, { service: '', secret, hosts: [host], isDismissible: true });
  };
  const oldestReaders = new Map<string, { readonly host: RunningHost; readonly sinceMs: number }>();
  const addSince = (host: RunningHost, path: string, sinceMs: number): void => {
    add(host, wanted.findFirstSince(path, sinceMs));
    if (sinceMs < (oldestReaders.get(path)?.sinceMs ?? Infinity)) oldestReaders.set(path, { host, sinceMs });
  };
  const addDeclared = (host: RunningHost, path: string, sinceMs: number): void => {
    const moved = wanted.followRemounts(wanted.findFirstSince(path, host.contactMs));
    for (const one of [path, ...moved.map((held) => held.path)])
      if (wanted.mounted.has(one)) addSince(host, one, sinceMs);
  };
  const { declarations, knownSinceMs } = await readNamespaceHistory(context, sorted[0].contactMs, wanted.isRelated);
  await mapYielding([...current, ...declarations], ({ service, groups, paths, untilMs }) => {
    const related = paths.filter(wanted.isRelated);
    const state = context.runtime.state(context.scope.mounts.service);
    // A deleted service has lost its revisions, and may have been in a rollout.
    const rolloutIndex = readServiceRecord(state, service) ? state.version(revisionsPrefix + service) : Infinity;
    for (const group of related.length === 0 ? [] : groups) {
      const members = byGroup.get(group) ?? [];
      for (const host of takeNamed(members, ({ contactMs }) => contactMs <= untilMs))
        for (const path of related) addDeclared(host, path, host.contactMs);
      // A starting host gets the last good revision, whose versions can be older than the host's last report.
      const mayBeOutdated = (host: RunningHost) =>
        host.contactMs <= untilMs && host.reportIndex < rolloutIndex && !host.started.has(service);
      for (const host of takeNamed(members, mayBeOutdated))
        for (const path of related) addDeclared(host, path, findOfferedSinceMs(context, host, service, path));
    }
  });
  for (const host of takeNamed(sorted, ({ contactMs }) => contactMs <= knownSinceMs))
    await mapYielding(wanted.mounted, (path) => addSince(host, path, host.contactMs));
  // A later version can have an exposed value again, as after `kv rollback`.
  await mapYielding(oldestReaders, ([path, { host, sinceMs }]) =>
    mapYielding(wanted.listWrittenAfter(path, sinceMs), (held) => add(host, held)),
  );
  return [...found.values()];
}

const takeNamed = (hosts: readonly RunningHost[], matches: (host: RunningHost) => boolean): readonly RunningHost[] =>
  hosts.filter(matches).slice(0, namedHostsMax + 1);

/** Until a host is silent, only the previous revision counts, if it is stored. Otherwise each rollout would reopen all earlier containments. */
function findOfferedSinceMs(
  { runtime, scope, nowMs }: RolloutContext,
  { contactMs }: RunningHost,
  service: string,
  path: string,
): number {
  const previous = readRevisions(runtime.state(scope.mounts.service), service).at(-2);
  if (previous === undefined || nowMs - contactMs >= hostSilenceMs) return 0;
  return previous.secrets.find((one) => one.path === path)?.writtenMs || contactMs;
}
