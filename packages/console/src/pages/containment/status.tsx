import type { Containment, ContainmentStatus, ExposedItem } from '@lockstep/reports/containment-reports';
import { isRotatable } from '@lockstep/reports/exposed-rotation';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { callContainment, readStatusPage, readWholeStatus, rotateAccounts } from '../../api/containment.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { ConfirmButton, ConfirmDialog } from '../../components/confirm-button.tsx';
import { downloadFile } from '../../components/download.ts';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { ApiErrorNotice } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { Warnings } from '../../components/response-fields.tsx';
import { formatLocalTime } from '../../components/time.tsx';
import { getEntityPath, PrincipalLink } from '../../reports/links.tsx';
import { containmentBreadcrumbs, formatPrincipal, stateLabels } from './containments.tsx';
import { CredentialTable, ExposedLists, formatCredentialCounts, Limits } from './lists.tsx';
import { ActionButton } from '../../components/action.tsx';
import { TextWithCommands } from '../../components/text-with-commands.tsx';
import { CheckTime } from '../../components/check-time.tsx';

const endingPollIntervalMs = 2_000;
const idlePollIntervalMs = 60_000;

/** Page that shows the progress of a containment, and its lists. */
export function ContainmentPage({ id }: { readonly id: string }): JSX.Element {
  const { request } = useSession();
  // Keep the last status during an election, so that an open dialog stays open.
  const latest = useRef<ContainmentStatus>(undefined);
  const [query, refresh] = useQuery(
    id,
    async () => (latest.current = await callContainment(request, 'status', { principal: id })),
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
      <CheckTime query={query} />
      <History {...status.containment} />
      {query.kind === 'failed' ? (
        <ApiErrorNotice error={query.error} resource="the current status" />
      ) : (
        <Progress {...status} />
      )}
      <Limits lists={status} />
      <CredentialTable title="To revoke" list={status.ending} />
      <ExposedLists lists={status} readFrom={(offset) => readStatusPage(request, id, offset)} />
      <CredentialTable title="Spared" list={status.spared} />
    </>
  );
}

interface HeaderProps {
  readonly status: ContainmentStatus;
  readonly onChange: () => void;
}

function Header({ status: { containment, revision, replace, logins }, onChange }: HeaderProps): JSX.Element {
  const { request, permissions } = useSession();
  const { id: principal, state } = containment;
  const name = formatPrincipal(containment);
  const [outcomes, setOutcomes] = useState<readonly string[]>([]);
  const release = async (): Promise<void> => {
    await callContainment(request, 'release', { principal, if_revision: revision });
    onChange();
  };
  const isPartial = replace.total > replace.items.length;
  const mayHaveAccounts = isPartial || replace.items.some(isRotatable);
  const mayHaveKeys = isPartial || replace.items.some(({ kind }) => kind === 'certificate-key');
  return (
    <>
      <header class="title">
        <h1 class="mono">{name}</h1>
        <span class="buttons">
          {mayHaveAccounts ? (
            <RotateButton
              principal={principal}
              label={mayHaveKeys ? 'Rotate accounts and keys' : 'Rotate static accounts'}
              onDone={setOutcomes}
            />
          ) : null}
          {state === 'contained' && permissions.can('sys/containment/release', 'sudo') ? (
            <ConfirmButton label="Release" question={`Release ${name}?`} onConfirm={release}>
              The principal can log in again. Its earlier credentials stay refused.
              {logins.length === 0
                ? ''
                : ` A stolen password or key works again at these logins, unless you have replaced it: ${logins.join(', ')}.`}
            </ConfirmButton>
          ) : null}
          <ExportButton {...containment} />
        </span>
      </header>
      <Warnings warnings={outcomes} />
    </>
  );
}

interface RotateButtonProps {
  readonly principal: string;
  readonly label: string;
  readonly onDone: (outcomes: readonly string[]) => void;
}

/** Reads all pages of the list before it asks, and rotates only what the question names. */
function RotateButton({ principal, label, onDone }: RotateButtonProps): JSX.Element {
  const { request } = useSession();
  const [items, setItems] = useState<readonly ExposedItem[]>([]);
  const ask = async (): Promise<void> => {
    const found = (await readWholeStatus(request, principal)).replace.items.filter(isRotatable);
    onDone(found.length === 0 ? ['The list has no static account or certificate key.'] : []);
    setItems(found);
  };
  const keys = items.filter(({ kind, rotation }) => kind === 'certificate-key' && rotation !== null);
  return (
    <>
      <ActionButton onAction={ask}>{label}</ActionButton>
      {items.length === 0 ? null : (
        <ConfirmDialog
          label={label}
          question={`${label}?`}
          onConfirm={async () => onDone(await rotateAccounts(request, items))}
          onClose={() => setItems([])}
        >
          This rotates <code>{formatPaths(items)}</code>, and cannot be undone. Their other clients must read the new
          credentials.
          {keys.length === 0 ? null : (
            <>
              {' '}
              It revokes the public certificates of <code>{formatPaths(keys)}</code> at their CA within five minutes,
              even if the order of a new certificate fails.
            </>
          )}
        </ConfirmDialog>
      )}
    </>
  );
}

function formatPaths(items: readonly ExposedItem[]): string {
  return items.map(({ namespace, path }) => namespace + path).join(', ');
}

function ExportButton({ id: principal, name }: Containment): JSX.Element {
  const { request, namespace } = useSession();
  const exportRecord = async (): Promise<void> => {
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
    <ActionButton isPrimary onAction={exportRecord}>
      Export incident record
    </ActionButton>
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
          Entity{' '}
          <PrincipalLink path={getEntityPath(entityId)} name={containment.holder_name || containment.entity_name} />
        </span>
      )}
    </p>
  );
}

function Progress(status: ContainmentStatus): JSX.Element {
  const { state } = status.containment;
  return (
    <div class={state === 'ending' ? 'verdict late' : 'verdict unknown'} role="status">
      <strong>{stateLabels[state]}</strong>
      <p>
        Revoked{state === 'ending' ? ' so far' : ''}: {formatCredentialCounts(status.revoked)}.
      </p>
      {status.waiting.map((text) => (
        <p key={text}>
          <TextWithCommands text={text} />
        </p>
      ))}
    </div>
  );
}
