import { readBlocks } from '@lockstep/auth/token/containment/blocks';
import { TimeMs } from '@lockstep/contract/ids';
import { derivePrincipal } from '@lockstep/contract/provenance';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { listPlaceGroups } from '@lockstep/contract/service-place';
import type { EnrolledHost, HostServiceReport } from '@lockstep/contract/service-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { RevisionSecret } from '../../../apply/services/facts.generated.ts';
import { readConsumerNames, readRevisions, revisionsPrefix } from '../../../apply/services/records.ts';
import { createMountFinder } from '../../../request/mount-finder.ts';
import type { RetainedSecret } from '../../../request/runtime-features.ts';
import { getStore } from '../../containment/store.ts';
import { formatHost, scanGroupHosts, scanHostReports } from '../../hosts/read-hosts.ts';
import { getScanState } from '../../inventory/credentials.ts';
import { readService } from '../read-services.ts';
import { createFormerPathFinder } from './former-paths.ts';
import {
  classifySecret,
  isWithdrawn,
  readSecretHistory,
  type SecretHistory,
  type RolloutContext,
} from './revisions.ts';
import { Rollout } from './rollout.ts';
import {
  formatRetainedVersion,
  type RetainedVersion,
  parseRetainedVersion,
  unknownVersions,
} from '@lockstep/service/retained-version';
import { agentStoppedError } from '@lockstep/service/names';

/** Lists the versions of the secrets at `paths` that a namespace's rollouts or hosts retain. No read is tracked. */
export async function listRetainedSecrets(
  given: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<readonly RetainedSecret[]> {
  if (paths.size === 0) return [];
  const context: RolloutContext = {
    ...given,
    runtime: { state: (mount) => getScanState(given.runtime, mount), rollback: given.runtime.rollback },
  };
  return [...(await listRevisionSecrets(context, paths)), ...(await listReportedSecrets(context, paths))];
}

/** Lists the earlier versions that hosts hold by their last reports, however old those are. */
async function listReportedSecrets(
  context: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<readonly RetainedSecret[]> {
  const { runtime, scope, nowMs } = context;
  const consumers = await readConsumers(context, paths);
  const histories = new Map<string, SecretHistory>();
  const getHistory = (path: string): SecretHistory => {
    const history = histories.get(path) ?? readSecretHistory(context, path);
    histories.set(path, history);
    return history;
  };
  const followRemounts = await createRemountFollower(context, paths, getHistory);
  const listFormerPaths = createFormerPathFinder(context, paths);
  const found = new Map<string, RetainedSecret & { readonly hosts: Holder[] }>();
  for await (const [stored, { services }] of scanHostReports(runtime, scope)) {
    let host: EnrolledHost | undefined;
    await mapYielding(services, async (report) => {
      const consumer = consumers.get(report.name);
      const declared = consumer?.groups.includes(stored.group) === true ? consumer.paths : [];
      const possible = [...new Set([...declared, ...(await listFormerPaths(report, stored.group))])];
      const findAtContact = (path: string) => findFirstVersionSince(getHistory(path), stored.contactMs);
      const { confirmed, unconfirmed } = listHeldVersions(report, possible, consumer?.version, findAtContact);
      const reported = confirmed.filter(({ path }) => paths.has(path));
      const moved = confirmed.flatMap(followRemounts);
      for (const [at, held] of [...reported, ...unconfirmed, ...moved].entries()) {
        const secret = findEarlierVersion(getHistory(held.path), held);
        if (secret === undefined) continue;
        host ??= formatHost(runtime, scope, stored, nowMs);
        if (!mayRunServices(context, host)) return;
        const isDismissible = at >= reported.length || !declared.includes(held.path);
        const key = [report.name, isDismissible, formatRetainedVersion(secret)].join();
        if (!found.has(key)) found.set(key, { service: report.name, secret, isDismissible, hosts: [] });
        found.get(key)?.hosts.push(toHolder(host));
      }
    });
  }
  return [...found.values()];
}

/** A service, with those of the wanted paths that it declares. */
interface Consumer {
  readonly version: number;
  readonly groups: readonly string[];
  readonly paths: readonly string[];
}

async function readConsumers(
  { runtime, scope }: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<ReadonlyMap<string, Consumer>> {
  const state = runtime.state(scope.mounts.service);
  const uses = await mapYielding(
    paths,
    (path) => readConsumerNames(state, path)?.map((name) => ({ name, path })) ?? [],
  );
  const usesByService = Map.groupBy(uses.flat(), ({ name }) => name);
  const consumers = await mapYielding(usesByService, ([name, own]) => {
    const { version = 0, definition } = readService(runtime, scope, name) ?? {};
    return [
      name,
      { version, groups: listPlaceGroups(definition?.runs_on), paths: own.map(({ path }) => path) },
    ] as const;
  });
  return new Map(consumers);
}

/** Returns a function that gives a version those of `paths` to which its mount may have moved. No record has a mount's earlier paths. */
async function createRemountFollower(
  context: RolloutContext,
  paths: ReadonlySet<string>,
  getHistory: (path: string) => SecretHistory,
): Promise<(held: RetainedVersion) => readonly RetainedVersion[]> {
  const { findMount } = createMountFinder(context.runtime, context.scope);
  const named = await mapYielding(paths, (path) => ({ path, name: path.slice(findMount(path)?.path.length) }));
  const byName = Map.groupBy(named, ({ name }) => name);
  return (held) => {
    const { path } = held;
    const found: string[] = [];
    for (let at = path.indexOf('/'); at >= 0; at = path.indexOf('/', at + 1))
      for (const one of byName.get(path.slice(at + 1)) ?? []) found.push(one.path);
    // Another mount may have taken the path, so a version that is stored in neither place can be from either.
    const mayBeRemovedFrom = (one: string): boolean =>
      held.writtenMs < (getHistory(one).versions[0]?.writtenMs ?? Infinity) &&
      !isStored(readSecretHistory(context, path), held);
    return found
      .filter(
        (one) =>
          one !== path && (isStored(getHistory(one), held) || findMount(path) === undefined || mayBeRemovedFrom(one)),
      )
      .map((one) => ({ ...held, path: one }));
  };
}

/** @param findAtContact - Returns a secret's latest version at the time of the report. */
function listHeldVersions(
  { version, retained, ready, error }: HostServiceReport,
  declared: readonly string[],
  newestVersion: number | undefined,
  findAtContact: (path: string) => RetainedVersion | undefined,
): Record<'confirmed' | 'unconfirmed', readonly RetainedVersion[]> {
  if (retained?.includes(unknownVersions) === true) {
    const unknown = declared.map((path) => ({ path, version: 0, writtenMs: 0 }));
    // A working host cannot shorten its report, so a dismissal must be able to cover it.
    const confirmed = unknown.map((one) => (ready && error === '' && findAtContact(one.path)) || one);
    return { confirmed, unconfirmed: unknown };
  }
  const confirmed = retained?.map(parseRetainedVersion) ?? [];
  // An agent that is still fetching can receive a secret, and crash before its next report.
  const isComplete = error === agentStoppedError || (retained !== undefined && ready && version === newestVersion);
  const missing = isComplete ? [] : declared.filter((path) => !confirmed.some((one) => one.path === path));
  return { confirmed, unconfirmed: missing.flatMap((path) => findAtContact(path) ?? []) };
}

/** Returns the oldest version that a read since `timeMs` can have returned. One that is no longer stored has version and time 0. */
function findFirstVersionSince({ latest, versions }: SecretHistory, timeMs: number): RetainedVersion | undefined {
  if (latest === undefined || versions.length === 0) return undefined;
  const found = versions.findLast(({ writtenMs }) => writtenMs <= timeMs);
  return { path: latest.path, version: found?.version ?? 0, writtenMs: found?.writtenMs ?? 0 };
}

/** Returns undefined for the latest version. One that is no longer stored gets the number 0, because its own may be reused. */
function findEarlierVersion(history: SecretHistory, held: RetainedVersion): RetainedVersion | undefined {
  if (!isStored(history, held)) return { ...held, version: 0 };
  return held.version === history.latest?.version ? undefined : held;
}

function isStored({ versions }: SecretHistory, held: RetainedVersion): boolean {
  return versions.some(({ version, writtenMs }) => version === held.version && writtenMs === held.writtenMs);
}

type Holder = RetainedSecret['hosts'][number];

const toHolder = ({ name, entity_id: entityId }: EnrolledHost): Holder => ({ name, entityId });

/** The programs of a revoked host keep their values. A contained host stays ignored after its release. */
function mayRunServices({ runtime, scope }: RolloutContext, { state, entity_id: entityId }: EnrolledHost): boolean {
  if (state !== 'revoked') return ['enrolled', 'silent', 'disabled'].includes(state);
  return readBlocks(getStore(runtime), derivePrincipal(scope.id, 'entity', entityId)).length === 0;
}

async function listRevisionSecrets(
  context: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<readonly RetainedSecret[]> {
  const state = context.runtime.state(context.scope.mounts.service);
  const isOld = (one: RevisionSecret): boolean =>
    paths.has(one.path) && one.version > 0 && classifySecret(context, one) !== 'latest';
  const groups = new Set<string>();
  const found = new Map<string, Candidate>();
  for await (const key of scanKeys(state, revisionsPrefix)) {
    const name = key.slice(revisionsPrefix.length);
    const hasOld = readRevisions(state, name).some(({ secrets }) => secrets.some(isOld));
    const service = hasOld ? readService(context.runtime, context.scope, name) : undefined;
    if (service === undefined || !('hosts' in service.definition.runs_on)) continue;
    const { revisions, starting, updating } = new Rollout(context, service);
    const places = listPlaceGroups(service.definition.runs_on);
    for (const group of places) groups.add(group);
    // A host runs a withdrawn revision until it reports another.
    for (const one of [...readRevisions(state, name), ...revisions]) {
      const isInTrial = one === revisions.at(-1) && updating.length > 0 && !isWithdrawn(context, one);
      const isOffered = one.id === starting.id || isInTrial;
      found.set(`${name} ${one.id}`, {
        name,
        places,
        secrets: one.secrets.filter(isOld),
        isOffered,
        hosts: [],
      });
    }
  }
  const call = { namespace: context.scope, now: TimeMs(context.nowMs) };
  for (const group of groups)
    for await (const host of scanGroupHosts(context.runtime, call, group))
      for (const { name, revision } of mayRunServices(context, host) ? host.services : []) {
        const candidate = found.get(`${name} ${revision}`);
        if (candidate?.places.includes(group) === true) candidate.hosts.push(toHolder(host));
      }
  return [...found.values()].flatMap(({ name: service, secrets, isOffered, hosts }) =>
    isOffered || hosts.length > 0 ? secrets.map((secret) => ({ service, secret, hosts })) : [],
  );
}

/** A revision of the service `name`, with its old secrets. */
interface Candidate {
  readonly name: string;
  readonly places: readonly string[];
  readonly secrets: readonly RevisionSecret[];
  readonly isOffered: boolean;
  readonly hosts: Holder[];
}
