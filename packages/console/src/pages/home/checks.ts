// The checks on the home page. Each needs its own permissions, so they succeed or fail independently.
import {
  diagnoseExpiry,
  diagnoseOutageBudget,
  diagnoseRevocation,
  diagnoseRotation,
} from '@lockstep/reports/health/authorities';
import { diagnoseLeases, diagnoseSnapshots } from '@lockstep/reports/health/checks';
import type { HealthFinding } from '@lockstep/reports/health/finding';
import { ignoreStatus, listIssuers, parseRotation } from '../../api/issuers.ts';
import { asNumber, asObjectArray, asString } from '../../api/fields.ts';
import { listManagedMounts, type Mount } from '../../api/mounts.ts';
import type { Permissions } from '../../api/permissions.ts';
import { encodePath, type Requester } from '../../api/request.ts';
import type { Session } from '../../api/session.ts';
import { formatCount } from '../../components/count.ts';
import type { Link } from '../../components/navigation.tsx';
import { formatLocalTime } from '../../components/time.tsx';
import { buildLink } from '../../router.ts';

export interface Finding {
  readonly needsAttention: boolean;
  /** True if the check lacks the evidence to say that all is well. */
  readonly isIncomplete?: boolean;
  readonly summary: string;
  readonly details?: readonly (string | (Link & { readonly text: string }))[];
}

export interface Check {
  readonly title: string;
  /** False if the check has no subject in this session. By default, it has one. */
  readonly applies?: (session: Session) => boolean;
  readonly isAllowed: (permissions: Permissions, mounts: readonly Mount[]) => boolean;
  readonly href: string;
  readonly run: (request: Requester, nowMs: number, session: Session) => Promise<Finding>;
}

const hourMs = 3_600_000;
/** Limits the requests that one page view sends. */
const checkedMountsMax = 40;
const snapshotPath = 'sys/storage/raft/snapshot';

export const checks: readonly Check[] = [
  {
    title: 'Nodes',
    applies: ({ namespace }) => namespace === '',
    href: buildLink('cluster'),
    isAllowed: ({ can }) => can('sys/cluster/members', 'read'),
    run: checkNodes,
  },
  {
    title: 'Certificate authorities',
    href: buildLink('certificates'),
    isAllowed: ({ can }, mounts) =>
      can('sys/mounts', 'read') || mounts.some(({ path, type }) => type === 'pki' && can(`${path}/rotation`, 'read')),
    run: checkAuthorities,
  },
  {
    title: 'Leases',
    href: buildLink('credentials'),
    isAllowed: ({ can }) => can('sys/leases', 'sudo'),
    run: checkLeases,
  },
  {
    title: 'Failed logins',
    href: buildLink('access'),
    isAllowed: ({ can }) => can('sys/login-failures', 'sudo'),
    run: checkLogins,
  },
  {
    title: 'Locked users',
    href: buildLink('access', ['locked']),
    isAllowed: ({ can }) => can('sys/locked-users', 'read'),
    run: checkLockedUsers,
  },
  {
    title: 'Last snapshot',
    applies: ({ namespace }) => namespace === '',
    href: buildLink('audit', [], { path: snapshotPath }),
    isAllowed: ({ can }) => can('sys/diagnostics', 'read'),
    run: checkSnapshot,
  },
];

async function checkNodes(request: Requester): Promise<Finding> {
  const members = asObjectArray((await request('sys/cluster/members')).data['members']);
  const details = members.flatMap(({ name, is_reachable: isReachable, unhealthy_reason: reason }) => {
    if (isReachable !== true) return [`${asString(name)} is unreachable`];
    return asString(reason) === '' ? [] : [`${asString(name)}: ${asString(reason)}`];
  });
  const summary = `${members.length - details.length} of ${formatCount(members.length, 'node')} healthy`;
  return { needsAttention: details.length > 0, summary, details };
}

/** Converts the findings of a check that `lockstep doctor` also runs. The summary is `fallback` if there are none. */
export function summarizeFindings(
  findings: readonly HealthFinding[],
  fallback: string,
  details: readonly string[] = [],
): Finding {
  const failures = findings.filter(({ level }) => level !== 'ok');
  const [summary = fallback, ...others] = (failures.length > 0 ? failures : findings).map(({ message }) =>
    localizeTimes(message),
  );
  return {
    needsAttention: failures.length > 0,
    summary: summary.charAt(0).toUpperCase() + summary.slice(1),
    details: [...others, ...details],
  };
}

/** The findings are shared with the CLI, and have RFC 3339 times. */
function localizeTimes(message: string): string {
  return message.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => formatLocalTime(Date.parse(time)));
}

async function checkAuthorities(request: Requester, nowMs: number, session: Session): Promise<Finding> {
  const listed = await listManagedMounts({ request, permissions: session.permissions }, 'secret');
  const seesAll = listed.isComplete;
  // The session's list omits the public mounts that the token cannot use.
  const mounts = seesAll ? listed.mounts : session.mounts;
  const all = mounts.flatMap(({ path, type }) =>
    type === 'pki' || type === 'spiffe' ? ({ path, type } as const) : [],
  );
  const results = await Promise.all(
    all.slice(0, checkedMountsMax).map((mount) => checkMount(request, mount, new Date(nowMs))),
  );
  const uncheckedCount = all.length - results.filter(({ isComplete }) => isComplete).length;
  const omitted = [
    ...(uncheckedCount === 0 ? [] : [`${formatCount(uncheckedCount, 'mount')} not fully checked`]),
    ...(seesAll ? [] : ['Only the mounts that you may use were checked']),
  ];
  const failures = results.flatMap(({ findings }) => findings).filter(({ level }) => level !== 'ok');
  return { ...summarizeFindings(failures, 'No problem found', omitted), isIncomplete: omitted.length > 0 };
}

/** The result is incomplete if the token may not read the mount's rotation, or the mount is not configured. */
async function checkMount(
  request: Requester,
  mount: { readonly type: 'pki' | 'spiffe'; readonly path: string },
  now: Date,
): Promise<{ readonly findings: readonly HealthFinding[]; readonly isComplete: boolean }> {
  const { path } = mount;
  const response = await request(encodePath(`${path}/rotation`)).catch(ignoreStatus(400, 403, 404));
  if (response === undefined) return { findings: [], isComplete: false };
  const status = response.data;
  const findings = [...diagnoseRevocation(path, status), ...diagnoseOutageBudget(path, status)];
  if (status['stage'] !== 'disabled') {
    for (const { trustDomain } of parseRotation(status).failingFederations)
      findings.push({ level: 'warning', message: `the mount ${path}/ cannot fetch the bundle of ${trustDomain}` });
    return { findings: [...diagnoseRotation(mount, status, now), ...findings], isComplete: true };
  }
  const { issuers, omitted } = await listIssuers(request, path);
  // An expired issuer that is not the default has been replaced.
  for (const { id, name, isDefault, untilMs } of issuers.filter(
    (one) => one.isDefault || one.untilMs > now.getTime(),
  )) {
    const ca = isDefault ? `the CA of ${path}/` : `the issuer ${name || id} of ${path}/`;
    findings.push(...diagnoseExpiry(ca, path, new Date(untilMs).toISOString(), now));
  }
  return { findings, isComplete: omitted === 0 };
}

async function checkLeases(request: Requester): Promise<Finding> {
  const { data, warnings } = await request('sys/leases', {
    query: { type: 'irrevocable', include_child_namespaces: 'true' },
    showsOwnWarnings: true,
  });
  const details = asObjectArray(data['leases']).map(
    (lease) => `${asString(lease['namespace'])}${asString(lease['lease_id'])}: ${asString(lease['error'])}`,
  );
  const resume = data['paused'] === true ? ['Run lockstep lease resume'] : [];
  return summarizeFindings(diagnoseLeases(data), 'No lease is stuck', [...resume, ...warnings, ...details]);
}

async function checkLogins(request: Requester, nowMs: number): Promise<Finding> {
  const { data } = await request('sys/login-failures', { query: { all_nodes: 'true' } });
  const recent = asObjectArray(data['failures']).filter(({ time }) => nowMs - Date.parse(asString(time)) < hourMs);
  const unchecked = listUncheckedNodes(data);
  const scope = unchecked.length === 0 ? '' : ' on the nodes that were checked';
  // Each node keeps only its latest failures.
  const count = recent.length === 0 ? 'None' : `At least ${recent.length}`;
  return {
    needsAttention: recent.length + unchecked.length > 0,
    summary: `${count} in the last hour${scope}`,
    details: [
      ...unchecked,
      ...recent
        .toReversed()
        .map(
          ({ mount, user, role, client, reason }) =>
            `${asString(mount)}${asString(user) || asString(role)} from ${asString(client)}: ${asString(reason)}`,
        ),
    ],
  };
}

function listUncheckedNodes(data: { readonly [field: string]: unknown }): readonly string[] {
  return asObjectArray(data['failed_nodes']).map(
    ({ name, error }) => `${asString(name)} was not checked: ${asString(error)}`,
  );
}

async function checkLockedUsers(request: Requester): Promise<Finding> {
  const total = asNumber((await request('sys/locked-users')).data['total']);
  return {
    needsAttention: total > 0,
    summary: total === 0 ? 'No user is locked out' : `${formatCount(total, 'user')} locked out`,
  };
}

async function checkSnapshot(request: Requester, nowMs: number): Promise<Finding> {
  const { data } = await request('sys/diagnostics');
  return summarizeFindings([diagnoseSnapshots(data, new Date(nowMs))], '', listUncheckedNodes(data));
}
