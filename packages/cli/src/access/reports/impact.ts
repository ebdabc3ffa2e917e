import type { JsonObject } from '@lockstep/client/client';
import type { ImpactReport, ProposedChange } from '@lockstep/reports/access-reports';
import type { ApiClient } from '../../connection/api.ts';
import { CliConnectionError, CliError } from '../../program/failure.ts';
import { formatCapability, formatUsedPath } from './format-reports.ts';
import { readReport } from './read-report.ts';
import {
  callerColumns,
  formatCount,
  formatEvidence,
  formatLines,
  formatPeriod,
  formatSection,
  formatTime,
} from './report-text.ts';

/** A change without secret values. */
export type Change = Omit<ProposedChange, 'fields'> & { readonly fields?: JsonObject };

export type Impact =
  | { readonly kind: 'checked'; readonly report: ImpactReport }
  /**
   * `unsupported` means that the server is Vault or OpenBao. `refused` means that this token or cluster cannot check
   * any change. `failed` means that this check was too large, or that the server could not finish it.
   */
  | { readonly kind: 'failed' | 'refused' | 'unsupported'; readonly reason: string };

const impactPath = 'sys/access/impact';
/** The server's limit for one report. */
const changesMax = 5_000;

/** Asks which recorded uses the changes would deny, and returns at most `limit`. Throws only if it cannot connect. */
export async function readImpact(
  api: ApiClient,
  changes: readonly Change[],
  limit: number,
  since?: string,
): Promise<Impact> {
  try {
    if (!(await isLockstep(api))) return { kind: 'unsupported', reason: 'the server is not Lockstep' };
    const query = { operation: 'write', path: impactPath, fields: { changes, since }, limit } as const;
    return { kind: 'checked', report: await readReport<ImpactReport>(api, query) };
  } catch (error) {
    if (!(error instanceof CliError) || error instanceof CliConnectionError) throw error;
    const isRefused = error.status === 400 ? changes.length <= changesMax : [403, 404, 405].includes(error.status ?? 0);
    return {
      kind: isRefused ? 'refused' : 'failed',
      reason: error.status === 403 ? `the token may not use ${impactPath}` : summarizeFailure(error),
    };
  }
}

/** Asks without the token, because Vault counts a request to an unknown path against a token's use limit. */
async function isLockstep(api: ApiClient): Promise<boolean> {
  const { data = {} } = await api.forLookup().withToken(undefined).inNamespace('/').call('read', 'sys/health');
  return 'quarantined' in data;
}

/** Returns the server's reason for an error, without the request's URL and status. */
export function summarizeFailure({ message }: Error): string {
  return message.split('\n* ').at(-1) ?? message;
}

/** Returns the actions that the user must confirm, if any. */
export function listImpactConfirmations(impact: Impact | undefined): readonly string[] {
  if (impact?.kind === 'failed') return ['continue without an impact check'];
  if (impact?.kind !== 'checked') return [];
  const { caller_count: count, lease_count: leaseCount, dependents } = impact.report;
  if (count > 0) return [`deny ${formatCount(count, 'caller')}`];
  if (dependents.total > 0) return [`break ${formatCount(dependents.total, 'dependent')}`];
  return leaseCount > 0 ? [`revoke ${formatCount(leaseCount, 'lease')}`] : [];
}

/** Formats the callers that would be denied, and all that limits this answer. */
export function formatImpact(impact: Impact, changes: readonly Pick<Change, 'namespace' | 'path'>[]): string {
  if (impact.kind !== 'checked') return formatLines([`Impact: not checked, because ${impact.reason}.`]);
  const { report } = impact;
  const getPath = (index: number): string => `${changes[index]?.namespace ?? ''}${changes[index]?.path}`;
  const unknown = [...Map.groupBy(report.unevaluated, ({ reason }) => reason)].map(([reason, [first, ...others]]) => {
    const more = others.length === 0 ? '' : ` and ${formatCount(others.length, 'other change')}`;
    return `Impact: not checked for ${getPath(first?.change ?? 0)}${more}: ${reason}`;
  });
  const leases =
    report.lease_count > 0 ? [`Impact: ${formatCount(report.lease_count, 'lease')} would be revoked.`] : [];
  if (report.caller_count + report.dependents.total === 0) {
    if (report.unevaluated.length >= changes.length) return formatLines(unknown);
    const uses = report.is_restricted ? 'recorded use that you may see' : 'recorded use';
    const scope = unknown.length === 0 ? '' : ' by the other changes';
    const answer = `Impact: no ${uses} would be denied${scope} (${formatPeriod(report.evidence)}).`;
    return formatLines([...unknown, answer, ...leases, ...report.notes.map((note) => `Note: ${note}`)]);
  }
  const isCertain = report.impacted.items.every(({ outcome }) => outcome !== 'may-be-denied');
  const answer =
    report.caller_count === 0
      ? `${formatCount(report.dependents.total, 'dependent')} could fail`
      : `${formatCount(report.caller_count, 'caller')} ${isCertain ? 'would' : 'could'} be denied`;
  return [
    formatLines([`Impact: ${answer}.`, ...leases, ...unknown]),
    formatSection('Affected dependents', report.dependents, {
      Kind: ({ kind }) => kind.replace('-', ' '),
      Name: ({ namespace, name }) => namespace + name,
      Needs: ({ needs }) => needs,
      Outcome: (one) => `${one.is_certain ? 'fails' : 'may fail'}: ${one.reason}`,
      Change: ({ change }) => (changes.length === 1 ? '' : getPath(change)),
    }),
    formatSection('Affected uses', report.impacted, {
      ...callerColumns,
      Access: (use) => `${formatCapability(use)} ${formatUsedPath(use)}`,
      'Last used': ({ last_used: time }) => formatTime(time),
      Outcome: ({ outcome, reason }) =>
        outcome === 'may-be-denied' ? `may be denied: ${reason}` : outcome.replaceAll('-', ' '),
      Revokes: ({ lease_count: count }) => (count > 0 ? formatCount(count, 'lease') : ''),
      Change: ({ change }) => (changes.length === 1 ? '' : getPath(change)),
    }),
    `\n${formatEvidence(report)}`,
  ].join('');
}
