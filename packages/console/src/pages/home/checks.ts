// The checks on the home page. Each needs its own permissions, so they succeed or fail independently.
import { readValidityMs } from '../../api/certificate-validity.ts';
import { parseRotation, readRotation } from '../../api/issuers.ts';
import { asNumber, asObject, asObjectArray, asString } from '../../api/fields.ts';
import { type Mount, trimSlashes } from '../../api/mounts.ts';
import type { Permissions } from '../../api/permissions.ts';
import { encodePath, hasStatus, type Requester } from '../../api/request.ts';
import type { Session } from '../../api/session.ts';
import { formatCount } from '../../components/count.ts';
import type { Link } from '../../components/navigation.tsx';
import { formatDuration } from '../../components/time.tsx';
import { listEntries } from '../../forms/resources.ts';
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
const caNoticeMs = 90 * 24 * hourMs;
/** A daily backup is overdue after this time. */
const snapshotAgeMsMax = 26 * hourMs;
/** Limits on the requests that one page view sends. */
const [pkiMountsMax, issuersPerMountMax] = [20, 10];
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
    isAllowed: ({ can, canBelow }, mounts) =>
      can('sys/mounts', 'read') ||
      mounts.some(({ path, type }) => type === 'pki' && canBelow(`${path}/issuer/`, 'read', 'update')),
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
    href: buildLink('access'),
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
  const details = members.flatMap(({ name, is_reachable: isReachable, is_caught_up: isCaughtUp }) => {
    if (isReachable !== true) return [`${asString(name)} is unreachable`];
    return isCaughtUp === true ? [] : [`${asString(name)} has not caught up`];
  });
  const summary = `${members.length - details.length} of ${formatCount(members.length, 'node')} healthy`;
  return { needsAttention: details.length > 0, summary, details };
}

interface Authority {
  readonly name: string;
  readonly isDefault: boolean;
  readonly leftMs: number;
  /** True if automatic rotation will replace or retire the CA without an operator. */
  readonly isRotating: boolean;
}

async function checkAuthorities(request: Requester, nowMs: number, session: Session): Promise<Finding> {
  const seesAll = session.permissions.can('sys/mounts', 'read');
  const mounts = seesAll
    ? Object.entries((await request('sys/mounts')).data).map(([path, info]) => ({
        path: trimSlashes(path),
        type: asObject(info)['type'],
      }))
    : session.mounts;
  const select = (wanted: string): readonly string[] =>
    mounts.flatMap(({ path, type }) => (type === wanted ? path : []));
  const [pki, spiffe] = [select('pki'), select('spiffe')];
  const lists = await Promise.all(spiffe.slice(0, pkiMountsMax).map((path) => listSpiffeProblems(request, path)));
  const problems = lists.flatMap((list) => list ?? []);
  const unchecked = spiffe.length - lists.filter((list) => list !== undefined).length;
  const omitted = [
    ...(unchecked === 0 ? [] : [`${formatCount(unchecked, 'SPIFFE mount')} not checked`]),
    ...(seesAll ? [] : ['Only the mounts that you may use were checked']),
  ];
  const expiry = await checkExpiry(request, pki, nowMs);
  const isIncomplete = omitted.length > 0 || expiry.isIncomplete === true;
  if (problems.length === 0)
    return pki.length === 0 && spiffe.length > 0
      ? { needsAttention: false, summary: 'No problem found in SPIFFE mounts', isIncomplete, details: omitted }
      : { ...expiry, isIncomplete, details: [...omitted, ...(expiry.details ?? [])] };
  const summary = `${formatCount(problems.length, 'problem')} in SPIFFE mounts`;
  return {
    needsAttention: true,
    summary: expiry.needsAttention ? `${expiry.summary}; ${summary}` : summary,
    details: [...omitted, ...(expiry.details ?? []), ...problems],
  };
}

/** Returns undefined if the token may not read the mount's status. */
async function listSpiffeProblems(request: Requester, mount: string): Promise<readonly string[] | undefined> {
  try {
    const { problem, failingFederations } = parseRotation((await request(encodePath(`${mount}/rotation`))).data);
    return [
      ...(problem === '' ? [] : [`${mount}/ cannot rotate: ${problem}`]),
      ...failingFederations.map(({ trustDomain }) => `${mount}/ cannot fetch the bundle of ${trustDomain}`),
    ];
  } catch (error) {
    if (hasStatus(error, 403)) return undefined;
    // The mount is not configured yet.
    if (hasStatus(error, 400, 404)) return [];
    throw error;
  }
}

async function checkExpiry(request: Requester, mounts: readonly string[], nowMs: number): Promise<Finding> {
  const lists = await Promise.all(mounts.slice(0, pkiMountsMax).map((path) => listAuthorities(request, path, nowMs)));
  const unchecked = lists.reduce((sum, { omitted }) => sum + omitted, Math.max(0, mounts.length - pkiMountsMax));
  // An expired issuer that is not the default has been replaced.
  const current = lists.flatMap(({ found }) => found).filter(({ leftMs, isDefault }) => leftMs > 0 || isDefault);
  const [first] = current.sort((a, b) => a.leftMs - b.leftMs);
  if (first === undefined)
    return {
      needsAttention: false,
      isIncomplete: unchecked > 0,
      summary: unchecked === 0 ? 'No CA is set up' : `No CA found; ${unchecked} more not checked`,
    };
  const expiring = current.filter(({ leftMs, isRotating }) => leftMs < caNoticeMs && !isRotating);
  const describe = ({ name, leftMs }: Authority): string =>
    leftMs > 0 ? `${name} expires in ${formatDuration(leftMs)}` : `${name} expired ${formatDuration(leftMs)} ago`;
  const summary =
    expiring.length === 0
      ? `The next CA expires in ${formatDuration(first.leftMs)}`
      : `${formatCount(expiring.length, 'CA')} with less than 90 days left`;
  return {
    needsAttention: expiring.length > 0,
    isIncomplete: unchecked > 0,
    summary: unchecked === 0 ? summary : `${summary}; ${unchecked} more not checked`,
    details: expiring.map(describe),
  };
}

async function listAuthorities(
  request: Requester,
  mount: string,
  nowMs: number,
): Promise<{ readonly found: readonly Authority[]; readonly omitted: number }> {
  const issuers = (await listEntries(request, `${mount}/issuers`)).toSorted(
    (a, b) => Number(b.info['is_default']) - Number(a.info['is_default']),
  );
  const rotation = await readRotation(request, mount);
  const isRotating = rotation?.problem === '' && rotation.csr === '';
  const found = issuers.slice(0, issuersPerMountMax).map(async ({ key, info }) => {
    const { data } = await request(encodePath(`${mount}/issuer/${key}/json`));
    const isDefault = info['is_default'] === true;
    return {
      name: `${mount}/ (${asString(info['issuer_name']) || (isDefault ? 'default issuer' : key)})`,
      isDefault,
      isRotating,
      leftMs: readValidityMs(asString(data['certificate'])).untilMs - nowMs,
    };
  });
  return { found: await Promise.all(found), omitted: issuers.length - found.length };
}

async function checkLeases(request: Requester): Promise<Finding> {
  const { data, warnings } = await request('sys/leases', {
    query: { type: 'irrevocable', include_child_namespaces: 'true' },
  });
  const details = asObjectArray(data['leases']).map(
    (lease) => `${asString(lease['namespace'])}${asString(lease['lease_id'])}: ${asString(lease['error'])}`,
  );
  if (data['paused'] === true)
    return {
      needsAttention: true,
      summary: 'Revocation is paused after a restore; run lockstep lease resume',
      details,
    };
  const summary =
    details.length === 0 ? 'No lease is stuck' : `${formatCount(details.length, 'lease')} could not be revoked`;
  return { needsAttention: details.length > 0, summary, details: [...warnings, ...details] };
}

async function checkLogins(request: Requester, nowMs: number): Promise<Finding> {
  const { data } = await request('sys/login-failures', { query: { all_nodes: 'true' } });
  const recent = asObjectArray(data['failures']).filter(({ time }) => nowMs - Date.parse(asString(time)) < hourMs);
  const unchecked = listUncheckedNodes(data);
  const scope = unchecked.length === 0 ? '' : ' on the nodes that were checked';
  return {
    needsAttention: recent.length + unchecked.length > 0,
    summary: `${recent.length === 0 ? 'None' : recent.length} in the last hour${scope}`,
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
  const details = listUncheckedNodes(data);
  const last =
    asObjectArray(data['nodes'])
      .map((node) => asString(node['last_snapshot']))
      .toSorted()
      .at(-1) ?? '';
  if (last === '')
    return {
      needsAttention: true,
      summary: `None from the ${details.length === 0 ? 'current nodes' : 'nodes that were checked'}`,
      details,
    };
  const ageMs = nowMs - Date.parse(last);
  return { needsAttention: ageMs > snapshotAgeMsMax, summary: `Saved ${formatDuration(ageMs)} ago`, details };
}
