import type { Dependent, ImpactedUse, ImpactReport, ProposedChange } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { canReadReport } from '../api/access-reports.ts';
import { useSession } from '../api/session.ts';
import { formatCount } from '../components/count.ts';
import { EvidenceNote } from './evidence.tsx';
import { type Columns, PagedTable } from './paged-list.tsx';
import { recordedUseColumns } from './recorded-uses.tsx';
import { useReport } from './use-report.ts';

interface ImpactCheckProps {
  readonly change: ProposedChange;
  /** Called when the check has succeeded or failed, or cannot be made. */
  readonly onSettled: () => void;
}

/** Shows the callers that a change would deny. */
export function ImpactCheck(props: ImpactCheckProps): JSX.Element {
  return canReadReport(useSession().permissions, 'impact') ? <Impact {...props} /> : <NotAllowed {...props} />;
}

function NotAllowed({ onSettled }: ImpactCheckProps): JSX.Element {
  useLayoutEffect(onSettled, []);
  return <p class="muted">Your policies do not allow checking who depends on this.</p>;
}

const outcomeTexts = {
  denied: 'Denied',
  'denied-at-next-login': 'Denied at its next login',
  'may-be-denied': 'May be denied',
};

const columns: Columns<ImpactedUse> = {
  ...recordedUseColumns,
  Effect: ({ outcome, reason, lease_count: leaseCount }) => (
    <>
      <span class={outcome === 'may-be-denied' ? 'caution' : 'gone'}>{outcomeTexts[outcome]}</span>
      <p class="muted">{reason}</p>
      {leaseCount > 0 && <p class="muted">{formatCount(leaseCount, 'lease')} would be revoked</p>}
    </>
  ),
};

const dependentColumns: Columns<Dependent> = {
  Name: ({ namespace, name }) => namespace + name,
  Kind: ({ kind }) => kind.replace('-', ' '),
  Needs: ({ needs }) => needs,
  Effect: ({ is_certain: isCertain, reason }) => `${isCertain ? 'Fails' : 'May fail'}: ${reason}`,
};

function Impact(props: ImpactCheckProps): JSX.Element {
  const query = useReport('impact', { changes: [props.change] });
  useLayoutEffect(() => {
    if (query.kind !== 'loading') props.onSettled();
  }, [query.kind]);
  if (query.kind === 'loading')
    return (
      <p class="muted" role="status">
        Checking who depends on this …
      </p>
    );
  if (query.kind === 'failed')
    return query.error.status === 403 ? (
      <NotAllowed {...props} />
    ) : (
      <UnknownEffect title="The check failed" reason={query.error.message} />
    );
  const { report, select } = query.value;
  const [unevaluated] = report.unevaluated;
  return (
    <>
      {unevaluated === undefined ? (
        <Verdict {...report} />
      ) : (
        <UnknownEffect title="The effect is not evaluated" reason={unevaluated.reason} />
      )}
      <PagedTable title="Affected uses" source={select(({ impacted }) => impacted)} columns={columns} />
      <PagedTable
        title="Affected dependents"
        source={select(({ dependents }) => dependents)}
        columns={dependentColumns}
      />
      <EvidenceNote {...report} />
    </>
  );
}

function Verdict({
  caller_count: callerCount,
  dependents,
  is_restricted: isRestricted,
  evidence,
}: ImpactReport): JSX.Element {
  if (callerCount + dependents.total > 0)
    return (
      <p class="verdict no" role="status">
        This change affects{' '}
        {callerCount > 0 ? formatCount(callerCount, 'caller') : formatCount(dependents.total, 'dependent')}.
      </p>
    );
  return (
    <p class={evidence.is_complete && !isRestricted ? 'verdict' : 'verdict late'} role="status">
      No recorded use {isRestricted ? 'that you may see ' : ''}would be denied.
    </p>
  );
}

function UnknownEffect({ title, reason }: { readonly title: string; readonly reason: string }): JSX.Element {
  return (
    <div class="notice refused" role="alert">
      <strong>{title}, so this change may deny callers</strong>
      <p>{reason}</p>
    </div>
  );
}
