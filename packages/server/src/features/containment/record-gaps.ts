import { useRetentionMs } from '../../apply/inventory/limits.ts';
import type { Runtime } from '../../request/runtime.ts';
import { type MemberFlush, readEvidence } from '../inventory/uses/evidence.ts';
import type { CredentialTally } from './credential-tally.ts';
import { gapsListedMax } from './limits.ts';
import type { UnlinkedCredentials } from './unlinked-credentials.ts';

export interface RecordSearch {
  readonly runtime: Runtime;
  readonly tally: CredentialTally;
  readonly flush: MemberFlush;
  readonly unlinked: UnlinkedCredentials;
}

const rollbackProblem =
  'A restore, recovery or promotion lost the certificates and leases that were issued during its gap. Such a certificate cannot log in, but is on no CRL. Find them in the audit log; replace their CA or wait until they expire, and drop their database users.';

/**
 * Describes the uses that may be missing between two cluster times.
 *
 * @returns The problems, and the end of the last restore or promotion in that period, or 0.
 */
export function checkRecord(
  { runtime, tally, flush, unlinked }: RecordSearch,
  startMs: number,
  untilMs: number,
): { readonly problems: readonly string[]; readonly rollbackMs: number } {
  const problems: string[] = [];
  const evidence = readEvidence(runtime, tally.scope, flush, { withDescendants: true });
  const format = (ms: number): string => new Date(ms).toISOString();
  if (startMs < evidence.startMs && evidence.startMs <= flush.nowMs - useRetentionMs)
    problems.push(`Uses before ${format(evidence.startMs).slice(0, 10)} have expired.`);
  const gaps = evidence.gaps.filter(({ fromMs, toMs }) => toMs >= startMs && fromMs <= untilMs);
  for (const { fromMs, toMs, reason, node } of gaps.slice(-gapsListedMax)) {
    const period = `${fromMs === 0 ? '' : `from ${format(fromMs)} `}until ${format(Math.min(toMs, untilMs))}`;
    problems.push(`Uses may be missing ${period} (${node === '' ? reason : `${reason}, ${node}`}).`);
  }
  if (gaps.length > gapsListedMax) problems.push(`The record has ${gaps.length - gapsListedMax} earlier gaps.`);
  const rollbackMs = Math.max(
    0,
    ...gaps.filter(({ reason }) => ['rollback', 'several'].includes(reason)).map(({ toMs }) => toMs),
  );
  if (gaps.some(({ reason }) => reason === 'rollback')) problems.push(rollbackProblem);
  const count = unlinked.count(tally.scope);
  if (count > 0 && problems.length > 0 && startMs < evidence.startMs)
    problems.push(
      `Orphan tokens, leases, secret IDs and certificates that record no origin were not revoked: ${count}.`,
    );
  return { problems, rollbackMs };
}
