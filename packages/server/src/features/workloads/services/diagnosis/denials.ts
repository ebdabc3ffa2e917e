// Collects a service's denials from the memory of all members.
//
// Each node keeps the latest denials, reads of missing secrets and failed logins of 1,000 services. A search of the
// audit log would need a file device, and would read the requests of all clients. A restart loses a node's denials, and
// the status then says so.
import { shell } from '@lockstep/contract/command-line';
import type { NamespaceId } from '@lockstep/contract/ids';
import type { Call } from '@lockstep/contract/engine';
import type { ServiceCheckStep, ServiceDenial } from '@lockstep/reports/service-reports';
import type { Consensus } from '@lockstep/core/port';
import { formatAge } from '@lockstep/service/format-age';
import { getLoginMount } from '@lockstep/service/places';
import { memberDiagnosticsTimeoutMs } from '../../../../limits.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { resolveKvPath } from '../../../../request/routing/kv-path.ts';
import { getTenantId } from '../../../../request/scope.ts';
import {
  isRepetition,
  missingSecretReason,
  type ServiceDenialHistory,
} from '../../../../request/services/service-denials.ts';
import { formatTime } from '../../../access/inventory/reports/context.ts';
import type { MemberQueries } from '../../../../background/member-queries.ts';
import type { ServiceContext } from './context.ts';
import type { GroupHost } from './instances.ts';
import { warn } from './step.ts';

/** Maximum denials in a status. */
const reportedDenialsMax = 50;
/** Period before a check in which a denial causes a warning. */
const recentDenialPeriodMs = 3_600_000;

/** The history of each member, or undefined for one that did not answer. */
export type MemberDenials = readonly (ServiceDenialHistory | undefined)[];

export interface DenialQueryOptions {
  readonly memberQueries: MemberQueries;
  readonly consensus: Pick<Consensus, 'status' | 'callMember'>;
}

/** Serves this node's denials to the other members, and returns the function that asks all members. */
export function defineDenialQuery(
  runtime: Pick<Runtime, 'serviceDenials'>,
  { memberQueries, consensus }: DenialQueryOptions,
): (call: Call, service: string) => Promise<MemberDenials> {
  const query = memberQueries.define(consensus, {
    topic: 'service-denials',
    timeoutMs: memberDiagnosticsTimeoutMs,
    handle: (request: { readonly namespace: NamespaceId; readonly service: string; readonly nowMs: number }) => ({
      kind: 'denials' as const,
      ...runtime.serviceDenials.read(request.namespace, request.service, request.nowMs),
    }),
  });
  return async ({ namespace, now, signal }, service) => {
    const request = { namespace: namespace.id, service, nowMs: now };
    const outcomes = await query(consensus.status().members, () => request, signal, getTenantId(namespace));
    return outcomes.map((outcome) => (outcome.kind === 'denials' ? outcome : undefined));
  };
}

/** Warns of the latest recent denial under the current definition. A missing secret has a step of its own. */
export function checkDenials(context: ServiceContext, members: MemberDenials): readonly ServiceCheckStep[] {
  const { call, service } = context;
  const sinceMs = Math.max(service.updatedMs, call.now - recentDenialPeriodMs);
  const latest = formatDenials(context, members, [], new Set()).find(({ reason }) => reason !== missingSecretReason);
  if (latest === undefined || Date.parse(latest.time) <= sinceMs) return [];
  const age = formatAge((call.now - Date.parse(latest.time)) / 1_000);
  const message = `${latest.operation} was refused ${age} ago: ${latest.reason}`;
  return [{ kind: 'denial', subject: latest.path, ...warn(message, shell`lockstep service status ${service.name}`) }];
}

/** Merges the members' denials, newest first, and adds to `notes` if some may be missing. */
export function formatDenials(
  { runtime, scope, service }: ServiceContext,
  members: MemberDenials,
  hosts: readonly GroupHost[],
  notes: Set<string>,
): readonly ServiceDenial[] {
  const {
    createdMs,
    definition: { runs_on: place },
  } = service;
  const all = members
    .flatMap((history) => history?.denials ?? [])
    // An earlier service of this name, or a role of this name in another mount, may belong to another team.
    .filter(({ atMs }) => atMs >= createdMs)
    .filter(({ operation, path }) => operation !== 'login' || path === `${getLoginMount(place)}login`)
    .sort((a, b) => b.atMs - a.atMs);
  const distinct = all.filter((denial, at) => all.findIndex((other) => isRepetition(denial, other)) === at);
  const incompleteUntilMs = Math.max(
    distinct[reportedDenialsMax]?.atMs ?? 0,
    ...members.map((history) => history?.incompleteUntilMs ?? 0),
  );
  if (members.includes(undefined)) notes.add('A node did not answer, so the denials that it served are missing.');
  if (incompleteUntilMs > createdMs)
    notes.add(`Denials before ${formatTime(incompleteUntilMs)} may be missing; the audit log has all of them.`);
  return distinct.slice(0, reportedDenialsMax).map(({ atMs, operation, path, hostId, user, reason }) => {
    const hostName = hosts.find(({ entity_id: id }) => id !== '' && id === hostId)?.name ?? '';
    const { shortPath, apiPath } = resolveKvPath(runtime, scope, path);
    const instance = 'hosts' in place && operation !== 'login' ? hostName : user;
    return { time: formatTime(atMs), operation, path: apiPath === path ? shortPath : path, instance, reason };
  });
}
