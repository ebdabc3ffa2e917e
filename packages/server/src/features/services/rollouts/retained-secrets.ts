import type { StoredHost } from '@lockstep/auth/identity/facts.generated';
import { findHostEntityId, hostPrefix } from '@lockstep/auth/identity/hosts/records';
import { readBlocks } from '@lockstep/auth/token/containment/blocks';
import { TimeMs } from '@lockstep/contract/ids';
import { derivePrincipal } from '@lockstep/contract/provenance';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { listPlaceGroups } from '@lockstep/contract/service-place';
import type { EnrolledHost, HostServiceReport } from '@lockstep/contract/service-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { RevisionSecret } from '../../../apply/services/facts.generated.ts';
import { readRevisions, revisionsPrefix } from '../../../apply/services/records.ts';
import type { RetainedSecret } from '../../../request/runtime-features.ts';
import { getStore } from '../../containment/store.ts';
import { readHostState, scanGroupHosts, scanHostReports } from '../../hosts/read-hosts.ts';
import { getScanState } from '../../inventory/credentials.ts';
import { readService } from '../read-services.ts';
import { type DeclarationHistory, readDeclarations, readServiceHistory } from './declarations.ts';
import { classifySecret, isWithdrawn, type RolloutContext } from './revisions.ts';
import { Rollout } from './rollout.ts';
import {
  formatRetainedVersion,
  type RetainedVersion,
  parseRetainedVersion,
  unknownVersions,
} from '@lockstep/service/retained-version';
import { listUnreportedSecrets, type RunningHost } from './unreported-secrets.ts';
import { openWantedSecrets, type WantedSecrets } from './wanted-secrets.ts';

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
  return [...(await listRevisionSecrets(context, paths)), ...(await listHostSecrets(context, paths))];
}

/** Lists the earlier versions that hosts hold by their last reports, however old those are, or may have fetched since. */
async function listHostSecrets(
  context: RolloutContext,
  paths: ReadonlySet<string>,
): Promise<readonly RetainedSecret[]> {
  const { runtime, scope } = context;
  const wanted = await openWantedSecrets(context, paths);
  const current = await readDeclarations(context, wanted.isRelated);
  const listHeld = createVersionLister(context, wanted);
  const found = new Map<string, RetainedSecret & { readonly hosts: Holder[] }>();
  const hosts: RunningHost[] = [];
  for await (const [stored, { services }] of scanHostReports(runtime, scope)) {
    const entityId = findHostEntityId(runtime.state(scope.mounts.identity), stored);
    const host = { name: stored.name, entity_id: entityId, state: readHostState(runtime, scope, stored) };
    if (stored.contactMs === 0 || !mayRunServices(context, host)) continue;
    const started = new Set(services.filter(({ ready, revision }) => ready || revision).map(({ name }) => name));
    const reportIndex = runtime.state(scope.mounts.identity).version(hostPrefix + stored.name);
    hosts.push({ name: stored.name, group: stored.group, contactMs: stored.contactMs, entityId, reportIndex, started });
    await mapYielding(services, (report) => {
      const declaration = current.get(report.name);
      const declared = declaration?.groups.includes(stored.group) === true ? declaration.paths : [];
      const { confirmed, unconfirmed } = listHeld(stored, report, declared);
      const reported = confirmed.filter(({ path }) => paths.has(path));
      const moved = confirmed.flatMap(wanted.followRemounts);
      for (const [at, held] of [...reported, ...unconfirmed, ...moved].entries()) {
        const secret = wanted.findEarlier(held);
        if (secret === undefined) continue;
        const isDismissible = at >= reported.length || !declared.includes(held.path);
        const key = [report.name, isDismissible, formatRetainedVersion(secret)].join();
        if (!found.has(key)) found.set(key, { service: report.name, secret, isDismissible, hosts: [] });
        found.get(key)?.hosts.push(toHolder(host));
      }
    });
  }
  const unreported = await listUnreportedSecrets(context, wanted, { hosts, current: [...current.values()] });
  return [...found.values(), ...unreported];
}

type VersionLister = (
  host: StoredHost,
  report: HostServiceReport,
  declared: readonly string[],
) => Record<'confirmed' | 'unconfirmed', readonly RetainedVersion[]>;

/** If a report had no room for a service's versions, each path counts that the service has had since the reported definition. */
function createVersionLister(context: RolloutContext, wanted: WantedSecrets): VersionLister {
  const histories = new Map<string, DeclarationHistory>();
  return ({ group, contactMs }, { name, version, retained = [], ready, error }, declared) => {
    const listed = retained.filter((one) => one !== unknownVersions).map(parseRetainedVersion);
    if (listed.length === retained.length) return { confirmed: listed, unconfirmed: [] };
    const history = histories.get(name) ?? readServiceHistory(context, name, 0, wanted.isRelated);
    histories.set(name, history);
    const former = history.declarations.filter((one) => one.version >= version && one.groups.includes(group));
    const possible = new Set([...declared, ...former.flatMap(({ paths }) => paths)]);
    const unknown = [...possible].filter(wanted.isRelated).map((path) => ({ path, version: 0, writtenMs: 0 }));
    // A working host cannot shorten its report, so a dismissal must be able to cover it.
    const assumed = unknown.map((one) => (ready && error === '' ? wanted.findFirstSince(one.path, contactMs) : one));
    return { confirmed: [...listed, ...assumed], unconfirmed: unknown.filter(({ path }) => wanted.paths.has(path)) };
  };
}

type HostState = Pick<EnrolledHost, 'name' | 'entity_id' | 'state'>;
type Holder = RetainedSecret['hosts'][number];

const toHolder = ({ name, entity_id: entityId }: HostState): Holder => ({ name, entityId });

/** The programs of a revoked host keep their values. A contained host stays ignored after its release. */
function mayRunServices({ runtime, scope }: RolloutContext, { state, entity_id: entityId }: HostState): boolean {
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
