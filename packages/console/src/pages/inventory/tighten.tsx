import type { TightenedRule } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { formatCount } from '../../components/count.ts';
import { QueryResult } from '../../components/query-result.tsx';
import { EvidenceNote, PeriodTabs } from '../../reports/evidence.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { useReport } from '../../reports/use-report.ts';
import { buildLink } from '../../router.ts';
import { PolicyEditor, PolicyHeader, usePolicy } from '../policy.tsx';
import type { Seen } from '../../api/precondition.ts';
import type { QueryState } from '../../api/use-query.ts';
import type { JsonObject } from '../../api/fields.ts';

const columns: Columns<TightenedRule> = {
  Rule: ({ rule }) => <code>{rule}</code>,
  Proposal: ({ action }) => <span class={action === 'kept' ? undefined : 'caution'}>{action}</span>,
  Reason: ({ reason }) => reason,
};

/** Page that proposes a policy without its unused grants. An empty `since` selects the whole record. */
export function TightenPage({ name, since }: { readonly name: string; readonly since: string }): JSX.Element {
  const [policy, onDiscard] = usePolicy(name);
  return (
    <>
      <PolicyHeader name={name} policy={policy} current="tighten" />
      <h2>The smallest policy for the recorded uses</h2>
      {policy.kind === 'loading' ? null : <Proposal name={name} since={since} policy={policy} onDiscard={onDiscard} />}
    </>
  );
}

interface ProposalProps {
  readonly name: string;
  readonly since: string;
  /** It is read before the report, so that its state is never newer than the rules of the proposal. */
  readonly policy: QueryState<Seen<JsonObject>>;
  readonly onDiscard: (latest: Seen<JsonObject>) => void;
}

function Proposal({ name, since, policy, onDiscard }: ProposalProps): JSX.Element {
  const query = useReport('tighten', { policy: name, ...(since === '' ? {} : { since }) });
  const within = query.kind === 'loaded' ? query.value.report.evidence : undefined;
  return (
    <>
      {query.kind === 'loading' ? null : (
        <PeriodTabs href={buildLink('access', ['tighten', name])} since={since} within={within} />
      )}
      <QueryResult query={query} resource="the tightened policy">
        {({ report, select }) => (
          <>
            <p>
              The record has {formatCount(report.caller_count, 'caller')} with this policy.{' '}
              {report.is_changed ? 'Nothing changes until you save the text below.' : 'No grant can be removed.'}
            </p>
            <EvidenceNote {...report} />
            <PagedTable title="Current rules" source={select(({ rules }) => rules)} columns={columns} />
            {report.is_changed ? (
              <QueryResult query={policy} resource="this policy">
                {(seen) => <PolicyEditor name={name} seen={seen} proposal={report.policy} onDiscard={onDiscard} />}
              </QueryResult>
            ) : null}
          </>
        )}
      </QueryResult>
    </>
  );
}
