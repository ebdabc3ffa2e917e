import type { JSX } from 'preact';
import { type JsonObject, asObject, asString } from '../api/fields.ts';
import { ActionForm, TextField } from '../components/forms.tsx';

interface LoginCodeFormProps {
  /** The `mfa_requirement` of the login response. */
  readonly requirement: JsonObject;
  /** Receives the body for `sys/mfa/validate`. */
  readonly onSubmit: (body: JsonObject) => Promise<void>;
  readonly onCancel: () => void;
}

/** The second step of a login with MFA. Has one field for each method that an enforcement accepts. */
export function LoginCodeForm({ requirement, onSubmit, onCancel }: LoginCodeFormProps): JSX.Element {
  const constraints = Object.values(asObject(requirement['mfa_constraints'])).map((constraint) =>
    [asObject(constraint)['any']].flat().map(asObject),
  );
  const methods = new Map(constraints.flat().map(({ id, name }) => [asString(id), asString(name) || asString(id)]));
  const isRequired = (id: string): boolean => constraints.some((any) => any.every((method) => method['id'] === id));
  const submit = (field: (name: string) => string): Promise<void> => {
    // Authenticator apps show a code in groups of digits.
    const codes = [...methods.keys()].map((id) => [id, [field(id).replaceAll(/\s/g, '')]] as const);
    const payload = Object.fromEntries(codes.filter(([, [code]]) => code !== ''));
    return onSubmit({ mfa_request_id: requirement['mfa_request_id'], mfa_payload: payload });
  };
  return (
    <ActionForm submitLabel="Verify" onSubmit={submit} onCancel={onCancel}>
      <p role="status">Enter the code from your authenticator app.</p>
      {[...methods].map(([id, name], index) => (
        <TextField
          key={id}
          name={id}
          label={methods.size === 1 ? 'One-time code' : `One-time code for ${name}`}
          {...(isRequired(id) ? { required: true } : { hint: 'Leave empty if you use another method' })}
          autoFocus={index === 0}
          isMono
        />
      ))}
    </ActionForm>
  );
}
