import type {
  ImpactReport,
  ImpactRequest,
  LookupReport,
  LookupRequest,
  PathReport,
  PathRequest,
  PrincipalReport,
  PrincipalRequest,
  ProposedChange,
  TightenReport,
  TightenRequest,
  UnusedReport,
  UnusedRequest,
} from '@lockstep/reports/access-reports';
import { asString } from './fields.ts';
import type { Permissions } from './permissions.ts';
import { hasStatus, type Requester } from './request.ts';

/** The routes under `sys/access`. */
export interface ReportRoutes {
  readonly path: { readonly request: PathRequest; readonly report: PathReport };
  readonly principal: { readonly request: PrincipalRequest; readonly report: PrincipalReport };
  readonly lookup: { readonly request: LookupRequest; readonly report: LookupReport };
  readonly unused: { readonly request: UnusedRequest; readonly report: UnusedReport };
  readonly tighten: { readonly request: TightenRequest; readonly report: TightenReport };
  readonly impact: { readonly request: ImpactRequest; readonly report: ImpactReport };
}

export type ReportName = keyof ReportRoutes;

const postedReports: readonly ReportName[] = ['principal', 'lookup', 'impact'];
/** A confirmation waits for its report, so a node that hangs must not prevent the change. */
const reportTimeoutMs = 60_000;

/** Requests a report. The response is not validated, because the server builds it from the same types. */
export async function readReport<Name extends ReportName>(
  request: Requester,
  name: Name,
  fields: ReportRoutes[Name]['request'],
  signal?: AbortSignal,
): Promise<ReportRoutes[Name]['report']> {
  const query = Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, asString(value)]));
  const { data } = await request(`sys/access/${name}`, {
    ...(postedReports.includes(name) ? { method: 'POST', precondition: { exempt: 'query' }, body: fields } : { query }),
    signal: AbortSignal.any([AbortSignal.timeout(reportTimeoutMs), ...(signal === undefined ? [] : [signal])]),
  });
  return data as ReportRoutes[Name]['report'];
}

export function canReadReport({ can }: Permissions, name: ReportName): boolean {
  if (name === 'tighten') return can('sys/access/tighten', 'sudo');
  return can(`sys/access/${name}`, postedReports.includes(name) ? 'update' : 'read');
}

/** Reports whether the principal report lists a principal's credentials, and finds a credential's holder. */
export function canSearchCredentials(permissions: Permissions): boolean {
  return canReadReport(permissions, 'principal') && permissions.can('sys/access/principal', 'sudo');
}

/** Like {@link mayDeny}, but false for a use that only may be denied, as after most changes of an engine's role. */
export function deniesKnownAccess(request: Requester, change: ProposedChange): Promise<boolean> {
  return readReport(request, 'impact', { changes: [change], limit: 1 }).then(
    ({ impacted, dependents }) =>
      dependents.total > 0 || impacted.items.some(({ outcome }) => outcome !== 'may-be-denied'),
    (error: unknown) => !hasStatus(error, 403),
  );
}

/** Reports whether a change needs a confirmation, because its impact check finds something, is partial or fails. */
export function mayDeny(request: Requester, change: ProposedChange, ifForbidden: boolean = false): Promise<boolean> {
  return readReport(request, 'impact', { changes: [change], limit: 1 }).then(
    ({ impacted, dependents, unevaluated, is_restricted: isRestricted }) =>
      isRestricted || impacted.total + dependents.total + unevaluated.length > 0,
    (error: unknown) => ifForbidden || !hasStatus(error, 403),
  );
}
