import type { Containment, ContainmentStatus } from '@lockstep/contract/containment-reports';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { callContainment, readStatusPage, readWholeStatus } from '../../api/containment.ts';
import { useSession } from '../../api/session.ts';
import { toApiError, useQuery } from '../../api/use-query.ts';
import { ConfirmButton } from '../../components/confirm-button.tsx';
import { formatCount } from '../../components/count.ts';
import { downloadFile } from '../../components/download.ts';
import { ActionForm, Dialog, TextField } from '../../components/forms.tsx';
import { IfAllowed } from '../../components/if-allowed.tsx';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { ApiErrorNotice, ErrorMessage } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { Warnings } from '../../components/response-fields.tsx';
import { formatLocalTime, RelativeTime } from '../../components/time.tsx';
import { getEntityPath, PrincipalLink } from '../../reports/links.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { containmentBreadcrumbs } from './containments.tsx';
import {
  CredentialTable,
  formatCredentialCounts,
  ItemSummary,
  Limits,
  RemainingLists,
  summarizeStatus,
} from './lists.tsx';

const [endingPollIntervalMs, idlePollIntervalMs] = [2_000, 60_000];

/** Page that shows the progress of a containment, and what remains to do. */
export function ContainmentPage({ id }: { readonly id: string }): JSX.Element {
  const { request } = useSession();
  // Keep the last status during an election, so that an open dialog stays open.
  const latest = useRef<ContainmentStatus>(undefined);
  const [query, refresh] = useQuery(
    id,
    async () => (latest.current = (await callContainment(request, 'status', { principal: id })).data),
    (latest.current?.containment.state ?? 'ending') === 'ending' ? endingPollIntervalMs : idlePollIntervalMs,
  );
  const status = query.kind === 'loaded' ? query.value : latest.current;
  if (status === undefined)
    return (
      <QueryResult query={query} resource="the containment">
        {() => null}
      </QueryResult>
    );
  return (
    <>
      <Breadcrumbs links={containmentBreadcrumbs} current="Status" />
      <Header status={status} onChange={refresh} />
      <History {...status.containment} />
      {query.kind === 'failed' ? (
        <ApiErrorNotice error={query.error} resource="the current status" />
      ) : (
        <Progress {...status} />
      )}
      <Lists status={status} onChange={refresh} />
    </>
  );
}

interface StatusProps {
  readonly status: ContainmentStatus;
  readonly onChange: () => void;
}

function Header({ status: { containment, replace }, onChange }: StatusProps): JSX.Element {
  const { request, permissions } = useSession();
  const { id: principal, name, state } = containment;
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const rotate = async (): Promise<void> => {
    const { data, warnings: others } = await callContainment(request, 'rotate', { principal });
    const untried =
      data.remaining === 0 ? [] : [`Rotate again for the other ${formatCount(data.remaining, 'account')}.`];
    setWarnings([...others, ...data.failed.map(({ path, error }) => `${path} was not rotated: ${error}`), ...untried]);
    onChange();
  };
  const release = async (): Promise<void> => {
    setWarnings((await callContainment(request, 'release', { principal })).warnings);
    onChange();
  };
  const mayHaveAccounts =
    replace.total > replace.items.length || replace.items.some(({ kind }) => kind === 'static-account');
  return (
    <>
      <header class="title">
        <h1 class="mono">{name}</h1>
        <span class="buttons">
          {mayHaveAccounts && permissions.can('sys/containment/rotate', 'sudo') ? (
            <ConfirmButton
              label="Rotate static accounts"
              question="Rotate the listed static accounts?"
              onConfirm={rotate}
            >
              Other clients of these accounts must read the new passwords.
            </ConfirmButton>
          ) : null}
          {state === 'contained' && permissions.can('sys/containment/release', 'sudo') ? (
            <ConfirmButton label="Release" question={`Release ${name}?`} onConfirm={release}>
              The principal can log in again. Its earlier credentials stay refused.
            </ConfirmButton>
          ) : null}
          <ExportButton {...containment} />
        </span>
      </header>
      <Warnings warnings={warnings} />
    </>
  );
}

function ExportButton({ id: principal, name }: Containment): JSX.Element {
  const { request, namespace } = useSession();
  const [errorMessage, setErrorMessage] = useState('');
  const exportRecord = async (): Promise<void> => {
    setErrorMessage('');
    const record = {
      exported_time: new Date().toISOString(),
      namespace,
      ...(await readWholeStatus(request, principal)),
    };
    downloadFile(
      `incident-${name}.json`,
      new Blob([JSON.stringify(record, undefined, 2)], { type: 'application/json' }),
    );
  };
  return (
    <>
      <button
        type="button"
        onClick={() => void exportRecord().catch((error: unknown) => setErrorMessage(toApiError(error).message))}
      >
        Export incident record
      </button>
      <ErrorMessage text={errorMessage} />
    </>
  );
}

function History(containment: Containment): JSX.Element {
  const { reason, entity_id: entityId, released_time: releasedTime, spared_until: sparedUntil } = containment;
  const format = (time: string): string => formatLocalTime(Date.parse(time));
  return (
    <p class="notes">
      <span>
        Contained {format(containment.contained_time)} by <b>{containment.contained_by}</b>
      </span>
      {releasedTime === null ? null : (
        <span>
          Released {format(releasedTime)} by <b>{containment.released_by}</b>
        </span>
      )}
      {reason === '' ? null : (
        <span>
          Reason <b>{reason}</b>
        </span>
      )}
      {sparedUntil === null ? null : (
        <span>Spares the secret IDs, orphan tokens and certificates issued until {format(sparedUntil)}</span>
      )}
      {entityId === '' ? null : (
        <span>
          Entity <PrincipalLink path={getEntityPath(entityId)} name={containment.entity_name} />
        </span>
      )}
    </p>
  );
}

function Progress(status: ContainmentStatus): JSX.Element {
  const { state } = status.containment;
  return (
    <div class={status.is_resolved ? 'verdict' : 'verdict late'} role="status">
      <strong>
        {state === 'released' ? 'Released' : 'Contained'}: {summarizeStatus(status)}
      </strong>
      <p>
        Revoked{state === 'ending' ? ' or being revoked' : ''}: {formatCredentialCounts(status.revoked)}.
      </p>
    </div>
  );
}

function Lists({ status, onChange }: StatusProps): JSX.Element {
  const { request } = useSession();
  const { containment, evidence, dismissed } = status;
  const [selected, setSelected] = useState<{ readonly id: string; readonly name: string }>();
  const close = (): void => setSelected(undefined);
  const readFrom = (offset: number): Promise<ContainmentStatus> => readStatusPage(request, containment.id, offset);
  const renderDismiss = (id: string, name: string): JSX.Element => (
    <IfAllowed path="sys/containment/dismiss" to="sudo">
      <button type="button" class="quiet" aria-label={`Dismiss ${name}`} onClick={() => setSelected({ id, name })}>
        Dismiss
      </button>
    </IfAllowed>
  );
  return (
    <>
      {status.suspended_services.length === 0 ? null : (
        <p class="caution">Suspended services: {status.suspended_services.join(', ')}</p>
      )}
      <Limits lists={status}>
        {evidence.is_complete || evidence.is_dismissed || status.scan_time === null
          ? null
          : renderDismiss('evidence', 'the incomplete evidence')}
      </Limits>
      <CredentialTable title="To revoke" list={status.ending} />
      <RemainingLists
        lists={status}
        readFrom={readFrom}
        actions={{
          Action: ({ id, kind, namespace, path }) => (kind === 'service' ? null : renderDismiss(id, namespace + path)),
        }}
      />
      <CredentialTable title="Spared" list={status.spared} />
      <PagedTable
        key={dismissed.total}
        title="Dismissed"
        source={{ ...dismissed, readFrom: async (offset) => (await readFrom(offset)).dismissed.items }}
        columns={dismissedColumns}
      />
      {selected === undefined ? null : (
        <Dialog title={`Dismiss ${selected.name}?`} onClose={close}>
          <p>This changes nothing except the list of what remains.</p>
          <ActionForm
            submitLabel="Dismiss"
            onCancel={close}
            onSubmit={async (field) => {
              const reason = field('reason').trim();
              await callContainment(request, 'dismiss', { principal: containment.id, items: [selected.id], reason });
              close();
              onChange();
            }}
          >
            <TextField name="reason" label="Reason" />
          </ActionForm>
        </Dialog>
      )}
    </>
  );
}

const dismissedColumns: Columns<ContainmentStatus['dismissed']['items'][number]> = {
  Item: (item) => <ItemSummary {...item} />,
  Reason: ({ reason, dismissed_by: author, dismissed_time: time }) => (
    <>
      {reason}
      <p class="muted">
        {author}, <RelativeTime time={time} />
      </p>
    </>
  ),
};
