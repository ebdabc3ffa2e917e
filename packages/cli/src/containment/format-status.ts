import type {
  ContainmentLists,
  ContainmentPreview,
  ContainmentStatus,
  CredentialCounts,
  CredentialList,
  RemainingList,
} from '@lockstep/contract/containment-reports';
import { formatCount, formatLines, formatSection, formatTime } from '../access/report-text.ts';
import type { CheckResult } from '../failure.ts';

/** Formats what remains of a containment, with at most `limit` rows in each list. */
export function formatStatus(status: ContainmentStatus, limit: number): string {
  const { containment: one, dismissed } = status;
  const reason = one.reason === '' ? '' : `: ${one.reason}`;
  return [
    formatLines([
      `${one.name} is ${one.state === 'released' ? 'released' : 'blocked'}. Remaining: ${summarizeRemaining(status)}.`,
      status.is_resolved ? 'The containment is resolved.' : '',
      status.closed.items.some(({ kind }) => kind === 'secret')
        ? 'Pods, API clients, and programs that no agent reloads may still use a replaced secret.'
        : '',
      formatSuspended('Suspended services', status),
      `Containment ${one.id}, by ${one.contained_by} at ${formatTime(one.contained_time)} UTC${reason}`,
      one.released_time === null ? '' : `Released by ${one.released_by} at ${formatTime(one.released_time)} UTC`,
      `${one.state === 'ending' ? 'Revocation started' : 'Revoked'}: ${formatCredentialCounts(status.revoked)}`,
      one.spared_until === null
        ? ''
        : `Spared: the secret IDs, orphan tokens and certificates that it issued until ${formatTime(one.spared_until)} UTC, and what derives from them`,
      dismissed.total === 0 ? '' : `Dismissed: ${formatCount(dismissed.total, 'item')}`,
      status.review.items.some(({ kind }) => kind === 'service')
        ? 'Confirm or delete the services under Review before you replace secrets, because a running service reads the new ones.'
        : '',
    ]),
    formatLists(status, limit),
  ].join('');
}

/** Formats the result of a dry run. */
export function formatPreview(preview: ContainmentPreview, limit: number): string {
  const { principal, ending, spared, handed_over_count: handedOver } = preview;
  return [
    formatLines([
      formatSuspended('This would suspend these services', preview),
      `This would block ${principal.name}, and revoke ${formatCredentialCounts(ending.counts)}.`,
      handedOver === 0
        ? ''
        : `Others may be using ${handedOver} of them: a secret ID, orphan token or certificate can be issued for someone else.`,
      spared.total === 0 ? '' : `It would spare ${formatCredentialCounts(spared.counts)}.`,
      preview.blocks_caller ? 'It would block your own token, and so needs --force.' : '',
    ]),
    formatLists(preview, limit),
  ].join('');
}

function formatSuspended(title: string, lists: ContainmentLists): string {
  const names = lists.suspended_services;
  return names.length === 0 ? '' : `${title}: ${names.join(', ')}`;
}

export function classifyStatus(status: ContainmentStatus): CheckResult {
  if (status.is_resolved) return 'none';
  return listRemaining(status).length > 0 ? 'found' : 'unknown';
}

/** Returns a phrase such as `2 to replace, 1 to review`. */
export function summarizeRemaining(status: ContainmentStatus): string {
  const { is_complete: isComplete, is_dismissed: isDismissed } = status.evidence;
  const remaining = listRemaining(status).join(', ');
  if (isComplete) return remaining || 'nothing';
  return `${remaining || 'nothing known'}; the evidence is incomplete${isDismissed ? ', which was accepted' : ''}`;
}

function listRemaining({
  containment,
  ending,
  valid_elsewhere: valid,
  replace,
  review,
}: ContainmentStatus): readonly string[] {
  const counts = { 'to revoke': ending, 'valid elsewhere': valid, 'to replace': replace, 'to review': review };
  return [
    ...(containment.state === 'ending' && ending.total === 0 ? ['the scan for credentials'] : []),
    ...Object.entries(counts).flatMap(([label, { total }]) => (total === 0 ? [] : [`${total} ${label}`])),
  ];
}

const credentialNouns = [
  ['tokens', 'token'],
  ['leases', 'lease'],
  ['secret_ids', 'secret ID'],
  ['certificates', 'certificate'],
  ['acme_accounts', 'ACME account'],
  ['oidc_grants', 'OIDC grant'],
] as const;

export function formatCredentialCounts(counts: CredentialCounts): string {
  const parts = credentialNouns.flatMap(([key, noun]) => (counts[key] ? [formatCount(counts[key], noun)] : []));
  return parts.join(', ') || 'no stored credentials';
}

function formatLists(lists: ContainmentLists, limit: number): string {
  const { evidence, notes } = lists;
  return [
    formatCredentials('To revoke', lists.ending, limit),
    formatItems('Valid elsewhere', lists.valid_elsewhere, limit),
    formatItems('Replace', lists.replace, limit),
    formatItems('Review', lists.review, limit),
    formatCredentials('Spared', lists.spared, limit),
    '\n',
    formatLines([
      evidence.is_complete ? 'Evidence: complete.' : 'Evidence: INCOMPLETE, so the lists may omit something.',
      ...evidence.problems.map((problem) => `  ${problem}`),
      ...notes.map((note) => `Note: ${note}`),
    ]),
  ].join('');
}

function formatCredentials(title: string, { items, total }: CredentialList, limit: number): string {
  const page = { items: items.slice(0, limit), total };
  return formatSection(title, page, {
    Kind: ({ kind }) => kind,
    Name: ({ name }) => name,
    Path: ({ namespace, path, id }) => namespace + path.replace(id, ''),
    'Others may use': (item) => (item.handed_over ? 'yes' : ''),
    ID: ({ id }) => id,
  });
}

/** Formats a list, and below it the next step for each kind of item. */
function formatItems(title: string, { items, total }: RemainingList, limit: number): string {
  const page = { items: items.slice(0, limit), total };
  const table = formatSection(title, page, {
    Kind: ({ kind }) => kind,
    Path: ({ namespace, path, is_certain: isCertain }) => `${namespace}${path}${isCertain ? '' : ' (possibly)'}`,
    'Last used': ({ last_used: time }) => formatTime(time),
    'Valid until': ({ valid_until: time }) => formatTime(time),
  });
  return table + formatLines([...new Set(page.items.map(({ kind, action }) => `  For each ${kind}: ${action}`))]);
}
