// Reports where a service runs, what it holds, and what it was denied. It joins the hosts' reports with the access
// inventory.
import { formatRollout, openRollout } from './rollout.ts';
import { tokensByAuthMountPrefix } from '@lockstep/auth/token/keys';
import { keepIfAlive, readTokenRecord } from '@lockstep/auth/token/lookup';
import { getTokenMetadata, getTokenRole } from '@lockstep/auth/token/token-metadata';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ServiceInstance, ServicePlace, ServiceStatus } from '@lockstep/reports/service-reports';
import { tokenLeasesPrefix } from '@lockstep/engine-system/leases/keys';
import { getServiceRoleName } from '@lockstep/service/names';
import { ServiceError } from '@lockstep/service/service-error';
import { clusterMounts } from '@lockstep/storage/mounts';
import { formatRepository } from '@lockstep/reports/service-place';
import { formatTime } from '../../../access/inventory/reports/context.ts';
import { type MemberFlush, readEvidence } from '../../../access/inventory/uses/evidence.ts';
import { iterateUsesOfCaller } from '../../../access/inventory/uses/read-uses.ts';
import type { ServiceContext } from './context.ts';
import { formatDenials, type MemberDenials } from './denials.ts';
import { type GroupHost, listCallers, listGroupHosts } from './instances.ts';
import { scannedHostsMax, scannedUsesMax } from './limits.ts';

/** Maximum tokens of an auth mount, and leases of a service, that are counted. There is no index by role. */
const scannedCredentialsMax = 30_000;
/** Maximum instances in a status. */
const reportedInstancesMax = 500;
/** Period before a status in which a gap of the access inventory is noted. An instance logs in at least once a day. */
const notedGapPeriodMs = 24 * 3_600_000;
/** Maximum leases of one token that are counted, with one range read. */
const leasesPerTokenCountedMax = 1_000;

/** The uses of one host, or of all pods or jobs. Times are in milliseconds since the Unix epoch. */
interface Activity {
  lastMs: number;
  /** By the path in the definition. */
  readonly receivedMs: Map<string, number>;
}

export async function reportStatus(
  context: ServiceContext,
  members: { readonly flush: MemberFlush; readonly denials: MemberDenials },
): Promise<ServiceStatus> {
  const { runtime, scope, service } = context;
  const notes = new Set<string>();
  const hosts = await listGroupHosts(context);
  if (!hosts.isComplete) notes.add(`Only the first ${scannedHostsMax} hosts of the group were read.`);
  const activities = await readActivities(context, notes);
  const { pods, ...credentials } = await countCredentials(context, notes);
  const place = service.definition.runs_on;
  const all =
    'hosts' in place
      ? listHostInstances(hosts.items, activities, context.call.now)
      : [...listSharedInstance(place, activities), ...pods];
  if (pods.length > 0) notes.add('The pods of a service account share one record of what they received.');
  if (all.length > reportedInstancesMax)
    notes.add(`Only ${reportedInstancesMax} of ${all.length} instances are listed.`);
  if (readEvidence(runtime, scope, members.flush).gaps.some(({ toMs }) => toMs > context.call.now - notedGapPeriodMs))
    notes.add('The access inventory has a gap in the last day, so an instance may have received more than is listed.');
  const denials = formatDenials(context, members.denials, hosts.items, notes);
  const instances = all.slice(0, reportedInstancesMax);
  const rollout = 'hosts' in place ? { rollout: formatRollout(context, openRollout(context), hosts) } : {};
  return {
    name: service.name,
    version: service.version,
    instances,
    ...rollout,
    credentials,
    denials,
    notes: [...notes],
  };
}

/** Returns the activities by the entity of the host, or by the empty string for pods and jobs. */
async function readActivities(context: ServiceContext, notes: Set<string>): Promise<ReadonlyMap<string, Activity>> {
  const { runtime, scope, service, needs } = context;
  const declaredPaths = new Map(
    needs.flatMap((need) => {
      if (need instanceof ServiceError) return [];
      const issue = (action: string): string => `${need.mount}${action}/${getServiceRoleName(service.name)}`;
      const paths = need.kind === 'certificate' ? [issue('issue'), issue('sign')] : [need.apiPath];
      return paths.map((path) => [path, need.path] as const);
    }),
  );
  const callers = await listCallers(context, [...declaredPaths.keys()]);
  const activities = new Map<string, Activity>();
  let count = 0;
  for (const caller of callers.items) {
    if (count > scannedUsesMax) break;
    const voucher = caller.linkedEntities.findLast(({ isHandedOver }) => !isHandedOver);
    const key = 'hosts' in service.definition.runs_on ? (voucher?.entityId ?? '') : '';
    const activity = activities.get(key) ?? { lastMs: 0, receivedMs: new Map() };
    activities.set(key, activity);
    for await (const use of iterateUsesOfCaller(runtime, caller)) {
      count++;
      activity.lastMs = Math.max(activity.lastMs, use.lastMs);
      const isReceived = use.scope.id === scope.id && !use.isMissing && use.capability !== 'subscribe';
      const path = isReceived ? declaredPaths.get(use.path) : undefined;
      if (path !== undefined) activity.receivedMs.set(path, Math.max(use.lastMs, activity.receivedMs.get(path) ?? 0));
    }
  }
  if (!callers.isComplete || count > scannedUsesMax)
    notes.add('The paths of the service have too many recorded uses to read, so some instances may lack theirs.');
  return activities;
}

function listHostInstances(
  hosts: readonly GroupHost[],
  activities: ReadonlyMap<string, Activity>,
  nowMs: number,
): readonly ServiceInstance[] {
  return hosts
    .flatMap(({ name, entity_id: entityId, contactMs, state, report }): readonly ServiceInstance[] => {
      const activity = entityId === '' ? undefined : activities.get(entityId);
      if (report === undefined) return activity === undefined ? [] : [formatInstance('host', name, activity)];
      const lastMs = Math.max(activity?.lastMs ?? 0, contactMs);
      const age = Math.max(0, Math.floor((nowMs - contactMs) / 1_000));
      return [{ ...formatInstance('host', name, { ...activity, lastMs }), report, report_age_seconds: age, state }];
    })
    .sort((a, b) => Number(b.report?.ready === false) - Number(a.report?.ready === false));
}

function listSharedInstance(
  place: Exclude<ServicePlace, { readonly hosts: unknown }>,
  activities: ReadonlyMap<string, Activity>,
): readonly ServiceInstance[] {
  const activity = activities.get('');
  if (activity === undefined) return [];
  if ('kubernetes' in place) return [formatInstance('pod', place.kubernetes, activity)];
  return [formatInstance('job', formatRepository('github' in place ? place.github : place.gitlab), activity)];
}

function formatInstance(kind: ServiceInstance['kind'], name: string, activity: Partial<Activity>): ServiceInstance {
  const { lastMs = 0, receivedMs = [] } = activity;
  const received = [...receivedMs].map(([path, ms]) => ({ path, time: formatTime(ms) }));
  received.sort((a, b) => (a.path < b.path ? -1 : 1));
  return { kind, name, last_seen_time: lastMs === 0 ? null : formatTime(lastMs), received };
}

/** Counts the live tokens of the service's role and their leases, and lists the pods that hold those tokens. */
async function countCredentials(
  { runtime, call, scope, service }: ServiceContext,
  notes: Set<string>,
): Promise<ServiceStatus['credentials'] & { readonly pods: readonly ServiceInstance[] }> {
  const state = runtime.state(clusterMounts.token);
  const prefix = tokensByAuthMountPrefix(service.loginMount);
  const podLoginsMs = new Map<string, number>();
  const counts = { tokens: 0, leases: 0 };
  let scanned = 0;
  for await (const key of scanKeys(state, prefix)) {
    if (++scanned + counts.leases > scannedCredentialsMax) {
      notes.add('The auth method has too many credentials to count, so the service may hold more.');
      break;
    }
    const token = readTokenRecord(state, key.slice(prefix.length));
    const isOwn = token !== undefined && getTokenRole(token) === getServiceRoleName(service.name);
    if (!isOwn || keepIfAlive(state, token, call.now) === undefined) continue;
    counts.tokens++;
    const range = { prefix: tokenLeasesPrefix(token.id), limit: leasesPerTokenCountedMax };
    const { length } = await runtime.state(scope.mounts.lease).keys(range);
    counts.leases += length;
    if (length === range.limit) notes.add('A token has too many leases to count, so the service may hold more.');
    const pod = getTokenMetadata(token)['pod_name'];
    if (pod !== undefined) podLoginsMs.set(pod, Math.max(token.createdMs, podLoginsMs.get(pod) ?? 0));
  }
  return { ...counts, pods: [...podLoginsMs].map(([name, lastMs]) => formatInstance('pod', name, { lastMs })) };
}
