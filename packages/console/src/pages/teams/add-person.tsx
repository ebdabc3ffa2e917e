import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asString } from '../../api/fields.ts';
import type { ApiResponse } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { getPeoplePath } from '../../api/teams.ts';
import { buildInvitationLink } from '../../api/use-invitation.ts';
import { ActionForm, Dialog, SelectField, TextField } from '../../components/forms.tsx';
import { MaskedValue } from '../../components/masked-value.tsx';
import { Warnings } from '../../components/response-fields.tsx';
import { formatLocalTime } from '../../components/time.tsx';

const roles = [
  { value: 'member', label: 'Member: uses the open environments' },
  { value: 'lead', label: 'Lead: uses all environments, and manages people' },
];

/** Button that adds a person to a team, and shows her invitation if she has no login. */
export function AddPersonButton(props: { readonly team: string; readonly onDone: () => void }): JSX.Element {
  const { request } = useSession();
  const [isOpen, setOpen] = useState(false);
  const [added, setAdded] = useState<ApiResponse>();
  const submit = async (field: (name: string) => string): Promise<void> => {
    const body = { name: field('name').trim(), lead: field('role') === 'lead' };
    setAdded(await request(getPeoplePath(props.team, 'add'), { method: 'POST', body }));
    setOpen(false);
    props.onDone();
  };
  return (
    <div>
      <button type="button" onClick={() => setOpen(true)}>
        Add a person
      </button>
      {isOpen ? (
        <Dialog title={`Add a person to ${props.team}`} onClose={() => setOpen(false)}>
          <ActionForm submitLabel="Add" onSubmit={submit} onCancel={() => setOpen(false)}>
            <TextField name="name" label="Name" hint="If nobody has this name, you get an invitation" required />
            <SelectField name="role" label="Role" value="member" choices={roles} />
          </ActionForm>
        </Dialog>
      ) : null}
      {added === undefined ? null : <AddedDialog response={added} onClose={() => setAdded(undefined)} />}
    </div>
  );
}

function AddedDialog(props: { readonly response: ApiResponse; readonly onClose: () => void }): JSX.Element {
  const { namespace } = useSession();
  const { data, warnings } = props.response;
  const name = asString(data['name']);
  const isInvited = data['state'] === 'invited';
  const outcome = data['state'] === 'added' ? `Added ${name}` : `${name} already has this role`;
  return (
    <Dialog title={isInvited ? `Invited ${name}` : outcome} onClose={props.onClose}>
      <Warnings warnings={warnings} />
      {isInvited ? (
        <>
          <p>
            Send this link privately to {name}, who opens it in a browser. It is shown only now. It works once, until{' '}
            {formatLocalTime(Date.parse(asString(data['expire_time'])))}, and{' '}
            <strong>only while you stay logged in</strong>.
          </p>
          <MaskedValue
            name="the invitation"
            text={buildInvitationLink({ namespace, username: name, secret: asString(data['secret']) })}
          />
        </>
      ) : null}
      <button type="button" onClick={props.onClose}>
        Done
      </button>
    </Dialog>
  );
}
