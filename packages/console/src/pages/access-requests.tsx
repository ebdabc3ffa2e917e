import type { AccessRequestList, ReportedAccessRequest, RequestableGroup } from '@lockstep/reports/access-requests';
import type { JSX } from 'preact';
import { useContext, useEffect, useRef, useState } from 'preact/hooks';
import type { Requester } from '../api/request.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { WarningContext } from '../api/use-warnings.ts';
import { ConfirmDialog } from '../components/confirm-button.tsx';
import { formatCount } from '../components/count.ts';
import { ActionForm, Dialog, SelectField, TextField } from '../components/forms.tsx';
import { QueryResult } from '../components/query-result.tsx';
import { formatLocalTime } from '../components/time.tsx';
import { type Columns, PagedTable } from '../reports/paged-list.tsx';
import { useDraft } from '../forms/use-draft.ts';
import { useFieldDraft } from '../forms/use-field-draft.ts';

const path = 'sys/access-requests';
const pollIntervalMs = 5_000;

/** Renders `#/requests`, where one person asks for temporary membership of a group and another decides. */
export function AccessRequestsPage(): JSX.Element {
  const { request } = useSession();
  const [query, refresh] = useQuery('requests', (signal) => listAccessRequests(request, {}, signal), pollIntervalMs);
  // Keep the last groups during an outage, so that an open dialog stays open.
  const latest = useRef<readonly RequestableGroup[]>(undefined);
  if (query.kind === 'loaded') latest.current = query.value.groups;
  const groups = latest.current ?? [];
  const [columns, decisionDialog] = useRequestColumns(
    query.kind === 'loaded' ? query.value.requests : undefined,
    refresh,
  );
  return (
    <>
      <header class="title">
        <h1>Temporary access</h1>
        {latest.current === undefined ? null : (
          <div class="buttons">
            <RequestButton
              draftKey="emergency access"
              groups={groups.filter((one) => one.emergency)}
              isEmergency
              onDone={refresh}
            />
            <RequestButton
              draftKey="access request"
              groups={groups.filter((one) => one.can_request)}
              isEmergency={false}
              onDone={refresh}
            />
          </div>
        )}
      </header>
      <p>
        An approval adds the requester to a group for a limited time. Its end revokes the credentials obtained with it.
      </p>
      <QueryResult query={query} resource="the access requests" showsCheckTime>
        {({ requests, total }) => (
          <PagedTable
            title="Requests"
            source={{ items: requests, total }}
            columns={columns}
            empty={
              groups.length === 0
                ? 'Nothing awaits your approval, and no access rule lets you ask for a group.'
                : 'There are no requests.'
            }
          />
        )}
      </QueryResult>
      {decisionDialog}
    </>
  );
}

interface Decision {
  readonly item: ReportedAccessRequest;
  readonly label: 'Approve' | 'Deny' | 'End';
  /** The typed duration of an approval, or else the typed reason. */
  readonly text: string;
}

/**
 * Returns the columns of a table of requests, and the dialog that their buttons open. Render the dialog outside the
 * table, because a refresh replaces a row that has changed.
 *
 * @param requests - Undefined while they are unknown.
 */
export function useRequestColumns(
  requests: readonly ReportedAccessRequest[] | undefined,
  refresh: () => void,
): readonly [Columns<ReportedAccessRequest>, JSX.Element | null] {
  const draft = useDraft<Decision>(`access decision ${location.hash}`);
  const [decision, setDecision] = useState(draft.value);
  // A dialog keeps its first text, so a restored one waits for the requests. It then stays open during an outage.
  const latest = useRef(requests);
  latest.current = requests ?? latest.current;
  const known = latest.current;
  const { clear } = useContext(WarningContext);
  const choose = (chosen: Decision): void => {
    // In the dialog, an earlier change's warning would seem to concern this request.
    clear('changes');
    setDecision(chosen);
  };
  const listOtherGrants = ({ id, group, requester }: ReportedAccessRequest): readonly ReportedAccessRequest[] =>
    (known ?? []).filter(
      (one) =>
        one.id !== id &&
        one.state === 'active' &&
        one.group === group &&
        one.requester.entity_id === requester.entity_id,
    );
  const dialog =
    decision === undefined || known === undefined ? null : (
      <DecisionDialog
        decision={{ ...decision, item: known.find(({ id }) => id === decision.item.id) ?? decision.item }}
        otherGrants={listOtherGrants(decision.item)}
        onInput={(text) => draft.set(text === '' ? undefined : { ...decision, text })}
        onClose={() => {
          draft.set(undefined);
          setDecision(undefined);
          refresh();
        }}
      />
    );
  const columns: Columns<ReportedAccessRequest> = {
    Requester: (one) => (
      <>
        {one.requester.name}
        <p>
          <small>{formatLocalTime(Date.parse(one.created_time))}</small>
        </p>
      </>
    ),
    Access: (one) => (
      <>
        <span class="mono">{one.group}</span> for {formatSeconds(one.ttl)}
        <p class="muted">{one.reason}</p>
      </>
    ),
    Status: (one) => <RequestState {...one} />,
    Actions: (one) => <Actions item={one} onChoose={choose} />,
  };
  return [columns, dialog];
}

export const isOpenRequest = (one: ReportedAccessRequest): boolean =>
  one.needs_review || ['pending', 'active'].includes(one.state);

/** Lists the first requests that the caller may see, open ones first, and the groups that it may ask for. */
export async function listAccessRequests(
  request: Requester,
  page: { readonly limit?: number },
  signal?: AbortSignal,
): Promise<AccessRequestList> {
  return (await request(path, { query: { list: 'true', ...page }, signal })).data as AccessRequestList;
}

/** Reports whether the caller may ask for temporary access, or can see a request for it. */
export const hasGroupsOrRequests = ({ groups, total }: AccessRequestList): boolean => groups.length + total > 0;

/** Reads the user's access again when a list is the first to concern her, which sets `usesAccessRequests`. */
export function useFirstAccessRequest(list: AccessRequestList | undefined): void {
  const { usesAccessRequests, refreshAccess } = useSession();
  useEffect(() => {
    if (!usesAccessRequests && list !== undefined && hasGroupsOrRequests(list)) refreshAccess();
  }, [list]);
}

/** Never rounds, because an approver decides on this duration. */
function formatSeconds(seconds: number): string {
  if (seconds % 3_600 === 0) return formatCount(seconds / 3_600, 'hour');
  return seconds % 60 === 0 ? formatCount(seconds / 60, 'minute') : formatCount(seconds, 'second');
}

const stateLabels = {
  pending: ['warning', 'Awaits approval'],
  active: ['ok', 'Active'],
  denied: ['failed', 'Denied'],
  ended: ['', 'Ended'],
} as const;

function RequestState(item: ReportedAccessRequest): JSX.Element {
  const { state, reviewer, emergency } = item;
  const [style, label] = stateLabels[state];
  const decision = emergency ? 'Emergency, reviewed' : state === 'denied' ? 'Decided' : 'Approved';
  return (
    <>
      <span class={`result ${style}`}>{label}</span>{' '}
      {state === 'active' ? <small>until {formatLocalTime(Date.parse(item.end_time))}</small> : null}
      {item.end_reason === '' ? null : <small>because {item.end_reason}</small>}
      {item.needs_review ? <p class="result failed">Emergency, not reviewed</p> : null}
      {reviewer === null ? null : (
        <p>
          <small>
            {decision} by {reviewer.name}
          </small>
        </p>
      )}
    </>
  );
}

function describeAccess({ requester, emergency, group }: ReportedAccessRequest): string {
  return `${requester.name}'s ${emergency ? 'emergency ' : ''}access to ${group}`;
}

function Actions({
  item,
  onChoose,
}: {
  readonly item: ReportedAccessRequest;
  readonly onChoose: (decision: Decision) => void;
}): JSX.Element {
  const renderButton = (label: Decision['label']): JSX.Element => (
    <button
      type="button"
      class="quiet"
      aria-label={`${label} ${describeAccess(item)}`}
      onClick={() => onChoose({ item, label, text: '' })}
    >
      {label}
    </button>
  );
  return (
    <span class="buttons spaced">
      {item.can_approve ? renderButton('Approve') : null}
      {item.can_approve ? renderButton('Deny') : null}
      {item.can_end && !(item.can_approve && item.state === 'pending') ? renderButton('End') : null}
    </span>
  );
}

function describeEffect({ item, label }: Decision, otherGrants: readonly ReportedAccessRequest[]): string {
  if (label === 'Approve')
    return item.emergency
      ? 'This completes the review, and does not extend the access.'
      : `The access starts now, and lasts ${formatSeconds(item.ttl)} unless you shorten it.`;
  if (otherGrants.length > 0) {
    const until = formatLocalTime(Math.max(...otherGrants.map((one) => Date.parse(one.end_time))));
    const others = formatCount(otherGrants.length, 'other active request');
    const effect =
      item.state === 'active' ? 'This ends only this request, with the credentials obtained with it. ' : '';
    return `${effect}${item.requester.name} keeps the access until ${until}, through ${others}.`;
  }
  if (item.state === 'active') return 'The access ends now, with the credentials obtained with it.';
  return label === 'End' && item.state === 'pending'
    ? 'This withdraws the request. If it has just been approved, the access ends, with the credentials obtained with it.'
    : '';
}

interface DecisionDialogProps {
  readonly decision: Decision;
  /** The requester's other active requests for the same group. */
  readonly otherGrants: readonly ReportedAccessRequest[];
  readonly onInput: (text: string) => void;
  readonly onClose: () => void;
}

function DecisionDialog({ decision, otherGrants, onInput, onClose }: DecisionDialogProps): JSX.Element {
  const { request } = useSession();
  const { item, label, text } = decision;
  const input = { name: label === 'Approve' ? 'ttl' : 'reason', value: text, onInput };
  const ttlField = item.emergency ? null : <TextField {...input} label="Shorter duration" hint="Such as 30m" />;
  const reasonField = <TextField {...input} label="Your reason" hint="Optional. The requester sees it" />;
  return (
    <ConfirmDialog
      label={label}
      question={`${label} ${describeAccess(item)}?`}
      isDangerous={label !== 'Approve'}
      fields={label === 'Approve' ? ttlField : reasonField}
      onConfirm={async (field) => {
        const typed = field(input.name).trim();
        await request(`${path}/${encodeURIComponent(item.id)}/${label.toLowerCase()}`, {
          method: 'POST',
          precondition: { exempt: 'unique-id' },
          body: typed === '' ? {} : { [input.name]: typed },
        });
      }}
      hasInput={text !== ''}
      onClose={onClose}
    >
      {describeEffect(decision, otherGrants)} The reason given is{' '}
      <q>
        <bdi>{item.reason}</bdi>
      </q>
      .
    </ConfirmDialog>
  );
}

export function RequestButton({
  groups: latestGroups,
  draftKey,
  isEmergency,
  onDone,
}: {
  /** See `useDraft`. It must not depend on `groups`, which can change while the input is kept. */
  readonly draftKey: string;
  readonly groups: readonly RequestableGroup[];
  readonly isEmergency: boolean;
  readonly onDone: () => void;
}): JSX.Element | null {
  const { request } = useSession();
  // An open dialog keeps its groups. A refresh that removes the chosen one would otherwise select another.
  const [openGroups, setOpenGroups] = useState<readonly RequestableGroup[]>();
  const groups = openGroups ?? latestGroups;
  const draft = useFieldDraft(draftKey);
  if (draft.isUnsent && openGroups === undefined && groups.length > 0) setOpenGroups(groups);
  const selection = draft.choice('group', groups[0]?.name);
  const chosen = groups.find(({ name }) => name === selection.value);
  if (groups.length === 0) return null;
  const label = isEmergency ? 'Take emergency access' : 'Request access';
  const close = (): void => {
    draft.discard();
    setOpenGroups(undefined);
  };
  const submit = async (field: (name: string) => string): Promise<void> => {
    const body = { group: field('group'), reason: field('reason'), ttl: field('ttl').trim(), emergency: isEmergency };
    await request(path, { method: 'POST', precondition: { exempt: 'issuance' }, body });
    close();
    onDone();
  };
  return (
    <>
      <button type="button" class={isEmergency ? 'quiet' : undefined} onClick={() => setOpenGroups(groups)}>
        {label}
      </button>
      {openGroups === undefined ? null : (
        <Dialog title={label} onClose={close} hasInput={draft.isUnsent}>
          <p class="muted">
            {isEmergency
              ? 'The access starts at once, and an approver reviews it afterwards.'
              : 'The access starts when a colleague approves it.'}
          </p>
          <ActionForm
            submitLabel={isEmergency ? 'Take access' : 'Send request'}
            isDangerous={isEmergency}
            onCancel={close}
            onSubmit={submit}
          >
            <SelectField
              name="group"
              label="Group"
              choices={groups.map(({ name }) => ({ value: name, label: name }))}
              {...selection}
            />
            <TextField
              key={selection.value}
              name="ttl"
              label="Duration"
              {...draft.text(
                `ttl ${selection.value}`,
                chosen !== undefined && chosen.max_ttl < 3_600 ? `${chosen.max_ttl}s` : '1h',
              )}
              hint={chosen === undefined ? '' : `At most ${formatSeconds(chosen.max_ttl)}`}
              required
            />
            <TextField name="reason" label="Reason" required {...draft.text('reason')} />
          </ActionForm>
        </Dialog>
      )}
    </>
  );
}
