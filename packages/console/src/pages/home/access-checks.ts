// The checks on the home page that concern access to secrets.
import { diagnoseContainments, diagnoseSecretRotations } from '@lockstep/reports/health/checks';
import { canReadReport, readReport } from '../../api/access-reports.ts';
import { listContainments } from '../../api/containment.ts';
import type { Requester } from '../../api/request.ts';
import type { Session } from '../../api/session.ts';
import { formatCount } from '../../components/count.ts';
import { formatLocalTime } from '../../components/time.tsx';
import { buildLink } from '../../router.ts';
import { isOpenRequest, listAccessRequests } from '../access-requests.tsx';
import { defaultUnusedDays, unusedKinds } from '../inventory/unused.tsx';
import { type Check, type Finding, summarizeFindings } from './checks.ts';

/** The report on unused objects reads every secret and use, so the home page reuses it for this long. */
const unusedReportAgeMsMax = 15 * 60_000;

export const accessRequestCheck: Check = {
  title: 'Access requests',
  applies: ({ usesAccessRequests }) => usesAccessRequests,
  href: buildLink('requests'),
  isAllowed: () => true,
  run: checkAccessRequests,
};

export const accessChecks: readonly Check[] = [
  {
    title: 'Containments',
    href: buildLink('access', ['containments']),
    isAllowed: ({ can }) => can('sys/containment', 'sudo'),
    run: async (request) =>
      summarizeFindings(diagnoseContainments(await listContainments(request)), 'No revocation is outstanding'),
  },
  {
    title: 'Secret rotation',
    href: buildLink('access', ['rotations']),
    isAllowed: ({ can }) => can('sys/secret-rotations', 'read'),
    run: checkSecretRotations,
  },
  {
    title: 'Unused access',
    href: buildLink('access', ['unused']),
    isAllowed: (permissions) => canReadReport(permissions, 'unused'),
    run: (_request, nowMs, session) => checkUnused(session, nowMs),
  },
];

async function checkAccessRequests(request: Requester): Promise<Finding> {
  const { requests, total, is_restricted: isRestricted = false } = await listAccessRequests(request, {});
  const details = requests.flatMap(({ requester: { name }, group, state, needs_review: needsReview }) => {
    if (needsReview) return `${name} took emergency access to ${group}`;
    return state === 'pending' ? `${name} asks for ${group}` : [];
  });
  // Open requests come first, so a page with a closed one has them all.
  const isTruncated = total > requests.length && requests.every(isOpenRequest);
  const scope = isTruncated ? ` among the first ${requests.length}` : '';
  return {
    needsAttention: details.length > 0,
    isIncomplete: isTruncated || isRestricted,
    summary: `${details.length || 'None'} awaiting a decision${scope}`,
    details: isRestricted ? [...details, 'Only the requests that you may see were checked'] : details,
  };
}

async function checkSecretRotations(request: Requester): Promise<Finding> {
  const { data } = await request('sys/secret-rotations');
  const isRestricted = data['is_restricted'] === true;
  const details = isRestricted ? ['Only the secrets whose metadata you may read were checked'] : [];
  return {
    ...summarizeFindings(diagnoseSecretRotations(data), 'No secret is due', details),
    isIncomplete: isRestricted,
  };
}

async function checkUnused({ request, homeCache }: Session, nowMs: number): Promise<Finding> {
  let cached = homeCache.get('unused');
  if (cached === undefined || nowMs - cached.requestedMs > unusedReportAgeMsMax) {
    // The request outlives the page, so that leaving and returning does not start another one.
    cached = { requestedMs: nowMs, report: readReport(request, 'unused', { since: `${defaultUnusedDays}d` }) };
    homeCache.set('unused', cached);
    cached.report.catch(() => homeCache.clear());
  }
  const { unused, missing_policies: missing, evidence, is_restricted: isRestricted } = await cached.report;
  const pages = unusedKinds.map(([kind, noun]) => ({ ...unused[kind], noun })).filter(({ total }) => total > 0);
  const total = pages.reduce((sum, page) => sum + page.total, 0);
  const [start, end] = [evidence.record_start, evidence.period_end].map((time) => formatLocalTime(Date.parse(time)));
  // No cluster has a record of the whole period in its first months, and that is no fault of the check.
  const isTooEarly = Date.parse(evidence.record_start) > Date.parse(evidence.period_start);
  const gapCount = total === 0 ? 0 : evidence.gap_count - Number(isTooEarly);
  return {
    needsAttention: missing.total > 0 || pages.some(({ items }) => items.some(({ status }) => status === 'unused')),
    isIncomplete: gapCount > 0 || isRestricted,
    summary: `${formatCount(total, 'object')} without a recorded use in the ${defaultUnusedDays} days to ${end}`,
    details: [
      pages.map((page) => formatCount(page.total, page.noun)).join(', '),
      isTooEarly && total > 0 ? `Too early to tell whether they are unused: recording began ${start}` : '',
      gapCount > 0 ? `They may be in use: the record has ${formatCount(gapCount, 'gap')}` : '',
      isRestricted ? 'Only the objects that you may see were checked' : '',
      ...missing.items.map(
        ({ policy, named_by: { kind, name } }) => `The ${kind} "${name}" names the unknown policy "${policy}"`,
      ),
    ].filter((detail) => detail !== ''),
  };
}
