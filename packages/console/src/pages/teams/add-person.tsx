import { type AddedPerson, formatMembership, type TeamPerson } from '@lockstep/reports/team-people';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { asString } from '../../api/fields.ts';
import { type ApiResponse, isStale } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { getPeoplePath } from '../../api/teams.ts';
import { buildInvitationLink } from '../../api/use-invitation.ts';
import { toApiError } from '../../api/use-query.ts';
import { ActionForm, Dialog, SelectField, TextField } from '../../components/forms.tsx';
import { MaskedValue } from '../../components/masked-value.tsx';
import { formatLocalTime } from '../../components/time.tsx';
import { OnlyCopyDialog } from '../../components/only-copy-dialog.tsx';
import { useDraft } from '../../forms/use-draft.ts';
import type { Seen } from '../../api/precondition.ts';
import { keepPageOpen } from '../../router.ts';

const roles = [
  { value: 'member', label: 'Member: uses the open environments' },
  { value: 'lead', label: 'Lead: uses all environments, and manages people' },
];

/** The fields that the dialog shows only after a refusal has asked for them. */
const followUps = [
  { subcode: 'needs-auth-mount', name: 'auth_mount', label: 'Auth mount' },
  { subcode: 'needs-invited-by', name: 'invited_by', label: 'Inviting team' },
];

interface Addition {
  readonly response: ApiResponse;
  /** The role that the user chose. An addition never takes a role away, so a lead remains one. */
  readonly role: string;
}

/** Button that adds a person to a team, and shows her invitation if she has no login. */
export function AddPersonButton(props: {
  readonly team: string;
  /** Undefined while the list of people cannot be read. */
  readonly people: Seen<readonly TeamPerson[]> | undefined;
  readonly onDone: () => void;
}): JSX.Element {
  const { request } = useSession();
  const draft = useDraft<{ readonly name: string; readonly role: string }>(`add a person to ${props.team}`);
  const input = draft.value ?? { name: '', role: 'member' };
  const [isOpen, setOpen] = useState(draft.value !== undefined);
  const [asked, setAsked] = useState<typeof followUps>([]);
  const close = (): void => {
    draft.set(undefined);
    setAsked([]);
    setOpen(false);
  };
  const [added, setAdded] = useState<Addition>();
  // A refresh behind the dialog must not change the state that it names, unless a refusal has reported the change.
  const shown = useRef({ people: props.people, isRefused: false });
  if (
    !isOpen ||
    shown.current.people === undefined ||
    (shown.current.isRefused && props.people !== shown.current.people)
  )
    shown.current = { people: props.people, isRefused: false };
  const latest = useRef(props.people);
  latest.current = props.people;
  const { people } = shown.current;
  const invitation = people?.value.find(
    ({ kind, name }) => kind === 'invitation' && name === input.name.trim().toLowerCase(),
  );
  const submit = async (field: (name: string) => string): Promise<void> => {
    if (people === undefined) {
      props.onDone();
      throw new Error('Nobody was added, because the list of people could not be read. Try again.');
    }
    const role = field('role');
    const answers = Object.fromEntries(asked.map(({ name }) => [name, field(name).trim()]));
    const body = { name: field('name').trim(), lead: role === 'lead', ...answers };
    // After a refusal, the page shows the current people before the user tries again.
    const response = await keepPageOpen(
      request(getPeoplePath(props.team, 'add'), {
        method: 'POST',
        precondition: people.state,
        body,
      }),
    )
      .catch((error: unknown) => {
        // Even the latest list may predate the change, so only the next one replaces it.
        if (isStale(error)) shown.current = { people: latest.current, isRefused: true };
        setAsked(followUps.filter((one) => asked.includes(one) || one.subcode === toApiError(error).subcode));
        throw error;
      })
      .finally(props.onDone);
    setAdded({ response, role });
    close();
  };
  return (
    <div>
      <button type="button" onClick={() => setOpen(true)}>
        Add a person
      </button>
      {isOpen ? (
        <Dialog title={`Add a person to ${props.team}`} onClose={close} hasInput={input.name !== ''}>
          <ActionForm submitLabel="Add" onSubmit={submit} onCancel={close}>
            <TextField
              name="name"
              label="Name"
              hint="If nobody has this name, you get an invitation"
              value={input.name}
              onInput={(name) => {
                draft.set({ ...input, name });
                // The answers concern one person.
                setAsked([]);
              }}
              required
            />
            <SelectField
              name="role"
              label="Role"
              value={input.role}
              onChange={(role) => draft.set({ ...input, role })}
              choices={roles}
            />
            {asked.map(({ name, label }) => (
              <TextField key={name} name={name} label={label} isMono required />
            ))}
            {invitation === undefined ? null : (
              <label key={invitation.name} class="option">
                <input type="checkbox" required />
                Replace the invitation of {invitation.name}. The earlier link stops working
              </label>
            )}
          </ActionForm>
        </Dialog>
      ) : null}
      {added === undefined ? null : <AddedDialog {...added} team={props.team} onClose={() => setAdded(undefined)} />}
    </div>
  );
}

function AddedDialog(props: Addition & { readonly team: string; readonly onClose: () => void }): JSX.Element {
  const { namespace } = useSession();
  const { data } = props.response;
  const added = data as AddedPerson;
  const { name, state } = added;
  const membership = formatMembership(added, props.team);
  const remainsLead = added.role === 'lead' && props.role !== 'lead';
  const outcome = state === 'added' ? `Added ${name}` : `${name} already has this role`;
  if (state !== 'invited')
    return (
      <Dialog title={remainsLead ? `${name} remains a lead` : outcome} onClose={props.onClose} isResult>
        <p>
          <bdi>{name}</bdi> is {membership}.
        </p>
        {remainsLead ? (
          <p>
            To make a lead a member, run <code>lockstep team remove {props.team} NAME --lead</code>.
          </p>
        ) : null}
        <button type="button" onClick={props.onClose}>
          Done
        </button>
      </Dialog>
    );
  const link = buildInvitationLink({ namespace, username: name, secret: asString(data['secret']) });
  return (
    <OnlyCopyDialog title={`Invited ${name}`} fileName={`${name}-invitation.txt`} text={link} onClose={props.onClose}>
      <p>
        With this invitation, {name} will be {membership}.
      </p>
      <p>
        Send this link privately to {name}, who opens it in a browser. It is shown only now. It works once, until{' '}
        {formatLocalTime(Date.parse(asString(data['expire_time'])))}, and <strong>only while you stay logged in</strong>
        .
      </p>
      <MaskedValue name="the invitation" text={link} />
    </OnlyCopyDialog>
  );
}
