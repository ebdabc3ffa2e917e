import { TimeMs } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { listPlaceGroups } from '@lockstep/contract/service-place';
import type { EnrolledHost } from '@lockstep/contract/service-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { RevisionSecret } from '../../../apply/services/facts.generated.ts';
import { readConsumerNames, readRevisions, revisionsPrefix } from '../../../apply/services/records.ts';
import type { RetainedSecret } from '../../../request/runtime-features.ts';
import { scanGroupHosts } from '../../hosts/read-hosts.ts';
import { getScanState } from '../../inventory/credentials.ts';
import { readService } from '../read-services.ts';
import { classifySecret, findEarlierVersion, isWithdrawn, type RolloutContext } from './revisions.ts';
import { Rollout } from './rollout.ts';

/** Lists the versions of the secrets at `paths` that a namespace's rollouts or hosts retain. No read is tracked. */
export async function listRetainedSecrets(
  given: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<readonly RetainedSecret[]> {
  const context: RolloutContext = { ...given, runtime: { state: (mount) => getScanState(given.runtime, mount) } };
  return [...(await listRevisionSecrets(context, paths)), ...(await listReportedSecrets(context, paths))];
}

/** Lists what hosts keep after a failed delivery. A host's report counts only for the secrets of its group's services. */
async function listReportedSecrets(
  context: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<readonly RetainedSecret[]> {
  const { runtime, scope, nowMs } = context;
  const state = runtime.state(scope.mounts.service);
  const uses = await mapYielding(
    [...paths],
    (path) => readConsumerNames(state, path)?.map((name) => ({ name, path })) ?? [],
  );
  const placed = await mapYielding([...Map.groupBy(uses.flat(), ({ name }) => name)], ([name, own]) => {
    const place = readService(runtime, scope, name)?.definition.runs_on;
    return place === undefined ? [] : listPlaceGroups(place).map((group) => ({ group, name, own }));
  });
  const found: RetainedSecret[] = [];
  for (const [group, services] of Map.groupBy(placed.flat(), (one) => one.group))
    for await (const host of scanGroupHosts(runtime, { namespace: scope, now: TimeMs(nowMs) }, group)) {
      const reports = mayRunServices(host) ? host.services.filter(({ retained }) => retained !== undefined) : [];
      await mapYielding(reports, ({ name: service, retained = [] }) => {
        const secrets = (services.find(({ name }) => name === service)?.own ?? []).flatMap(({ path }) =>
          listReportedVersions(retained, path).flatMap((version) => findEarlierVersion(context, path, version) ?? []),
        );
        found.push(...secrets.map((secret) => ({ service, secret, hostEntityIds: [host.entity_id] })));
      });
    }
  return found;
}

function listReportedVersions(retained: readonly string[], path: string): readonly number[] {
  if (retained.includes('*')) return [0];
  return retained.filter((one) => one.replace(/^\d+:/, '') === path).map((one) => Number.parseInt(one) || 0);
}

const mayRunServices = ({ state }: EnrolledHost): boolean => state === 'enrolled' || state === 'silent';

async function listRevisionSecrets(
  context: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<readonly RetainedSecret[]> {
  const state = context.runtime.state(context.scope.mounts.service);
  const isOld = (one: RevisionSecret): boolean => paths.has(one.path) && classifySecret(context, one) !== 'latest';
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
    for (const one of revisions.filter((revision) => !isWithdrawn(context, revision))) {
      const isOffered = one.id === starting.id || (one === revisions.at(-1) && updating.length > 0);
      found.set(`${name} ${one.id}`, {
        name,
        places,
        secrets: one.secrets.filter(isOld),
        isOffered,
        hostEntityIds: [],
      });
    }
  }
  const call = { namespace: context.scope, now: TimeMs(context.nowMs) };
  for (const group of groups)
    for await (const host of scanGroupHosts(context.runtime, call, group))
      for (const { name, revision } of mayRunServices(host) ? host.services : []) {
        const candidate = found.get(`${name} ${revision}`);
        if (candidate?.places.includes(group) === true) candidate.hostEntityIds.push(host.entity_id);
      }
  return [...found.values()].flatMap(({ name: service, secrets, isOffered, hostEntityIds }) =>
    isOffered || hostEntityIds.length > 0 ? secrets.map((secret) => ({ service, secret, hostEntityIds })) : [],
  );
}

/** A revision of the service `name`, with its old secrets. */
interface Candidate {
  readonly name: string;
  readonly places: readonly string[];
  readonly secrets: readonly RevisionSecret[];
  readonly isOffered: boolean;
  readonly hostEntityIds: string[];
}
