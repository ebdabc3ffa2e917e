import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type JsonObject, asObject, asString } from '../api/fields.ts';
import { ApiError } from '../api/request.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, SelectField, TextField } from '../components/forms.tsx';
import { MaskedValue } from '../components/masked-value.tsx';
import { EmptyState, LoadingIndicator } from '../components/notices.tsx';

const path = 'identity/mfa/method/totp';

/** Enrolls the user's entity in a TOTP method for login MFA. */
export function TwoFactorPage(): JSX.Element {
  const [secret, setSecret] = useState<JsonObject>();
  return (
    <>
      <h1>Two-factor login</h1>
      {secret === undefined ? <EnrollmentForm onGenerated={setSecret} /> : <GeneratedSecret secret={secret} />}
    </>
  );
}

function EnrollmentForm({ onGenerated }: { readonly onGenerated: (secret: JsonObject) => void }): JSX.Element {
  // The user's entity is in the namespace of the token.
  const { request, tokenNamespace: namespace } = useSession();
  const [methods] = useQuery('mfa methods', async (signal) =>
    asObject((await request(path, { query: { list: 'true' }, signal, namespace })).data['key_info']),
  );
  const generate = async (field: (name: string) => string): Promise<void> => {
    const { data } = await request(`${path}/generate`, {
      method: 'POST',
      precondition: { exempt: 'login' },
      body: { method_id: field('method').trim() },
      namespace,
    });
    if (data['url'] === undefined)
      throw new ApiError(
        0,
        'You are already enrolled. To replace your device, ask an administrator to destroy your secret.',
      );
    onGenerated(data);
  };
  if (methods.kind === 'loading') return <LoadingIndicator resource="methods" />;
  if (methods.kind === 'failed' && methods.error.status === 404)
    return (
      <EmptyState title="No MFA method is configured">
        <p>
          An administrator can create one at <code>{path}</code>.
        </p>
      </EmptyState>
    );
  return (
    <ActionForm submitLabel="Show QR code" onSubmit={generate}>
      <p>Have your authenticator app ready. The QR code is shown only once.</p>
      {methods.kind === 'loaded' ? (
        <SelectField name="method" label="Method" choices={listChoices(methods.value)} />
      ) : (
        <TextField name="method" label="Method ID" hint="Your administrator has this ID" isMono required />
      )}
    </ActionForm>
  );
}

function listChoices(methods: JsonObject): readonly { readonly value: string; readonly label: string }[] {
  return Object.entries(methods).map(([value, method]) => {
    const { name, issuer } = asObject(method);
    return { value, label: asString(name) || asString(issuer) };
  });
}

function GeneratedSecret({ secret }: { readonly secret: JsonObject }): JSX.Element {
  const barcode = asString(secret['barcode']);
  const url = asString(secret['url']);
  return (
    <>
      <p role="status">
        Add this account to your authenticator app before you leave the page. It cannot be shown again.
      </p>
      {barcode === '' ? null : (
        <img src={`data:image/png;base64,${barcode}`} alt="QR code for your authenticator app" />
      )}
      <p>
        Setup key: <MaskedValue name="setup key" text={new URLSearchParams(url.split('?')[1]).get('secret') ?? ''} />
      </p>
      <p>
        Setup URL: <MaskedValue name="setup URL" text={url} />
      </p>
    </>
  );
}
