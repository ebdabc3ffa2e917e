import { TimeMs } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { listPlaceGroups } from '@lockstep/contract/service-place';
import type { EnrolledHost, HostServiceReport } from '@lockstep/contract/service-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { RevisionSecret } from '../../../apply/services/facts.generated.ts';
import { readConsumerNames, readHostGroup, readRevisions, revisionsPrefix } from '../../../apply/services/records.ts';
import type { RetainedSecret } from '../../../request/runtime-features.ts';
import { scanGroupHosts, scanOutdatedHosts } from '../../hosts/read-hosts.ts';
import { getScanState } from '../../inventory/credentials.ts';
import { readService } from '../read-services.ts';
import { classifySecret, findEarlierVersion, isWithdrawn, type RolloutContext } from './revisions.ts';
import { Rollout } from './rollout.ts';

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

/** Lists what hosts keep after a failed delivery, or because their agents have stopped. */
async function listReportedSecrets(
  context: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<readonly RetainedSecret[]> {
  const { runtime, scope, nowMs } = context;
  const state = runtime.state(scope.mounts.service);
  const uses = await mapYielding(
    paths,
    (path) => readConsumerNames(state, path)?.map((name) => ({ name, path })) ?? [],
  );
  const usesByService = Map.groupBy(uses.flat(), ({ name }) => name);
  const found: RetainedSecret[] = [];
  for await (const host of scanOutdatedHosts(runtime, scope, nowMs)) {
    const placed = readHostGroup(state, host.group)?.services ?? [];
    const contactMs = Date.parse(host.last_contact_time ?? '') || 0;
    await mapYielding(mayRunServices(host) ? host.services : [], (report) => {
      const { name: service } = report;
      const declared = placed.includes(service) ? (usesByService.get(service) ?? []).map(({ path }) => path) : [];
      for (const { path, version } of listHeldVersions(context, host, report, declared)) {
        const secret = paths.has(path) ? findEarlierVersion(context, path, version, contactMs) : undefined;
        if (secret !== undefined)
          found.push({ service, secret, hosts: [toHolder(host)], isUndeclared: !declared.includes(path) });
      }
    });
  }
  return found;
}

/** Omits the versions of a stored revision. An unknown version is 0. */
function listHeldVersions(
  { runtime, scope }: RolloutContext,
  host: EnrolledHost,
  { name, version, revision, retained }: HostServiceReport,
  declared: readonly string[],
): readonly { readonly path: string; readonly version: number | 'last' }[] {
  if (retained?.includes('*') === true) return declared.map((path) => ({ path, version: 0 }));
  if (retained !== undefined)
    return retained.map((one) => ({ path: one.replace(/^\d+:/, ''), version: Number.parseInt(one) || 0 }));
  if (host.state !== 'silent' || version === 0 || declared.length === 0) return [];
  const isStored = readRevisions(runtime.state(scope.mounts.service), name).some(({ id }) => id === revision);
  return isStored ? [] : declared.map((path) => ({ path, version: revision === undefined ? 'last' : 0 }));
}

type Holder = RetainedSecret['hosts'][number];

const toHolder = ({ name, entity_id: entityId }: EnrolledHost): Holder => ({ name, entityId });
const mayRunServices = ({ state }: EnrolledHost): boolean => state === 'enrolled' || state === 'silent';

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
      for (const { name, revision } of mayRunServices(host) ? host.services : []) {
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
