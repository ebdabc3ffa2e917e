// Finds where a service runs: in the reports of its group's hosts, and in the access inventory.
import type { EnrolledHost, HostServiceReport } from '@lockstep/reports/service-reports';
import { getServicePath, getServiceRoleName } from '@lockstep/service/names';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { UseCaller } from '../../../../apply/inventory/facts.generated.ts';
import { iterateUsesOfPaths } from '../../../access/inventory/uses/read-uses.ts';
import { scanGroupHosts } from '../../hosts/read-hosts.ts';
import type { ServiceContext } from './context.ts';
import { scannedHostsMax, scannedUsesMax } from './limits.ts';
import { formatRetainedVersion, parseRetainedVersion } from '@lockstep/service/retained-version';
import { listLatestVersions } from '../rollouts/revisions.ts';

/** A host without the reports of other services. */
export interface GroupHost extends Omit<EnrolledHost, 'services'> {
  /** Undefined if the host's agent does not name the service. */
  readonly report: HostServiceReport | undefined;
  /** The time of the last report, in milliseconds since the Unix epoch, or 0. */
  readonly contactMs: number;
  /** Whether the report has another version of a declared secret than the latest. */
  readonly hasEarlierSecret: boolean;
}

export interface BoundedList<T> {
  readonly items: readonly T[];
  readonly isComplete: boolean;
}

/** Lists the hosts of the service's groups. A service that does not run on hosts has none. */
export async function listGroupHosts(context: ServiceContext): Promise<BoundedList<GroupHost>> {
  const { runtime, scope, call, service, needs } = context;
  const latest = listLatestVersions({ runtime, scope, nowMs: call.now }, needs);
  const entries = new Set(latest.map(formatRetainedVersion));
  const paths = new Set(latest.map(({ path }) => path));
  const isEarlier = (entry: string): boolean => !entries.has(entry) && paths.has(parseRetainedVersion(entry).path);
  const items: GroupHost[] = [];
  const pacer = { yieldedAtMs: performance.now() };
  for (const group of listPlaceGroups(service.definition.runs_on))
    for (const { services, ...one } of await readHosts(context, group)) {
      if (items.length === scannedHostsMax) return { items, isComplete: false };
      await yieldIfTimeSliceElapsed(pacer);
      const contactMs = Date.parse(one.last_contact_time ?? '') || 0;
      const report = services.find(({ name }) => name === service.name);
      items.push({ ...one, contactMs, report, hasEarlierSecret: report?.retained?.some(isEarlier) === true });
    }
  return { items, isComplete: true };
}

/** Reads one host more than the limit. A scan keeps at most about twice that many. */
async function readHosts(
  { runtime, call, scan, service }: ServiceContext,
  group: string,
): Promise<readonly EnrolledHost[]> {
  const known = scan?.hosts.get(group);
  if (known !== undefined) return known;
  const hosts: EnrolledHost[] = [];
  for await (const host of scanGroupHosts(runtime, call, group)) {
    // All reports can take 200 MB, which each concurrent request would hold.
    const services = host.services.filter(({ name }) => scan !== undefined || name === service.name);
    if (hosts.push({ ...host, services }) > scannedHostsMax) break;
  }
  if (scan !== undefined && [...scan.hosts.values()].flat().length > scannedHostsMax) scan.hosts.clear();
  scan?.hosts.set(group, hosts);
  return hosts;
}

/**
 * Lists the callers that logged in to the service's role and used one of `paths`, the latest first.
 * An agent always reads the definition, so that path comes first.
 */
export async function listCallers(
  context: ServiceContext,
  paths: readonly string[] = [],
): Promise<BoundedList<UseCaller>> {
  const { runtime, scope, service } = context;
  const found = new Map<string, { readonly caller: UseCaller; readonly lastMs: number }>();
  const finish = (isComplete: boolean): BoundedList<UseCaller> => ({
    items: [...found.values()].sort((a, b) => b.lastMs - a.lastMs).map(({ caller }) => caller),
    isComplete,
  });
  let count = 0;
  for (const searched of [[getServicePath(service.name)], paths])
    for await (const { caller, lastMs } of iterateUsesOfPaths(runtime, scope, searched)) {
      if (++count > scannedUsesMax) return finish(false);
      const isOwn = caller.loginMount === service.loginMount && caller.role === getServiceRoleName(service.name);
      if (isOwn && lastMs > (found.get(caller.id)?.lastMs ?? 0)) found.set(caller.id, { caller, lastMs });
    }
  return finish(true);
}
