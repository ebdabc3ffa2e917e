import type {
  ContainmentLists,
  ContainmentPreview,
  ContainmentStatus,
  CredentialCounts,
  CredentialList,
  ExposedItem,
} from '@lockstep/reports/containment-reports';
import { formatCount, formatLines, formatSection, formatTime } from '../reports/report-text.ts';

/** Formats the status of a containment, with at most `limit` rows in each list. */
export function formatStatus(status: ContainmentStatus, limit: number): string {
  const { containment: one } = status;
  const reason = one.reason === '' ? '' : `: ${one.reason}`;
  const progress =
    one.state === 'ending' ? formatProgress(status) : `Revoked: ${formatCredentialCounts(status.revoked)}.`;
  return [
    formatLines([
      `${one.name} is ${one.state === 'released' ? 'released' : 'blocked'}. ${progress}`,
      ...status.waiting,
      `Containment ${one.id}, by ${one.contained_by} at ${formatTime(one.contained_time)} UTC${reason}`,
      one.released_time === null ? '' : `Released by ${one.released_by} at ${formatTime(one.released_time)} UTC`,
      one.spared_until === null
        ? ''
        : `Spared: the secret IDs, orphan tokens and certificates that it issued until ${formatTime(one.spared_until)} UTC, and what derives from them`,
    ]),
    formatLists(status, limit),
  ].join('');
}

/** Says what a containment in the state `ending` is doing. */
export function formatProgress({ ending }: ContainmentStatus): string {
  return ending.total === 0 ? 'Scanning for credentials.' : `Still revoking: ${formatCredentialCounts(ending.counts)}.`;
}

/** Formats the result of a dry run. */
export function formatPreview(preview: ContainmentPreview, limit: number): string {
  const { principal, ending, spared, handed_over_count: handedOver } = preview;
  return [
    formatLines([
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

const credentialNouns = [
  ['tokens', 'token'],
  ['leases', 'lease'],
  ['secret_ids', 'secret ID'],
  ['certificates', 'certificate'],
  ['acme_accounts', 'ACME account'],
  ['oidc_grants', 'OIDC grant'],
] as const;

function formatCredentialCounts(counts: CredentialCounts): string {
  const parts = credentialNouns.flatMap(([key, noun]) => (counts[key] ? [formatCount(counts[key], noun)] : []));
  return parts.join(', ') || 'no stored credentials';
}

function formatLists(lists: ContainmentLists, limit: number): string {
  return [
    formatCredentials('To revoke', lists.ending, limit),
    formatCredentials('Spared', lists.spared, limit),
    '\n',
    formatExposures(lists, limit) ||
      'No recorded use exposed a secret, left a credential elsewhere or made a change.\n',
    '\n',
    formatLines([...lists.gaps, ...lists.notes, ...lists.limits]),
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

const exposureLists = [
  ['replace', 'Replace'],
  ['valid_elsewhere', 'Valid elsewhere'],
  ['review', 'Review'],
] as const;
const titleWidth = 18;
/** A longer path does not widen the other rows. */
const pathWidthMax = 60;
/** The kinds whose next step does not follow from the title of their list. */
const explainedKinds: readonly ExposedItem['kind'][] = [
  'key',
  'id-token',
  'service',
  'owner-record',
  'entity',
  'change',
];

/** Formats the three lists in common columns, with each title in its list's first row. */
function formatExposures(lists: ContainmentLists, limit: number): string {
  const pages = exposureLists.map(([name, title]) => ({
    ...lists[name],
    title,
    items: lists[name].items.slice(0, limit),
  }));
  const longest = pages
    .flatMap(({ items }) => items)
    .reduce((length, { namespace, display_path: path }) => Math.max(length, namespace.length + path.length), 0);
  const pathWidth = Math.min(longest, pathWidthMax);
  const lines = pages.flatMap(({ title, items, total }) => {
    const explained = items.filter(({ kind }) => explainedKinds.includes(kind));
    const rows = [
      ...items.map((item) => `${(item.namespace + item.display_path).padEnd(pathWidth)}   ${describeItem(item)}`),
      ...(total > items.length ? [`and ${total - items.length} more, which contain status --limit=all shows`] : []),
      ...new Set(explained.map(({ kind, action }) => `For each ${kind}: ${action}`)),
    ];
    return rows.map((row, at) => (at === 0 ? title : '').padEnd(titleWidth) + row);
  });
  return formatLines(lines);
}

function describeItem(item: ExposedItem): string {
  if (item.is_written_after_block !== null)
    return item.is_written_after_block ? 'written after the block' : 'NOT written since the block';
  if (item.valid_until !== null) return `until ${formatTime(item.valid_until)}`;
  return `last request about ${formatTime(item.last_used)}${item.place === '' ? '' : `; runs on ${item.place}`}`;
}
