import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asString, type JsonObject } from '../../api/fields.ts';
import { formatValue } from '../../api/kv.ts';
import { useSession } from '../../api/session.ts';
import { ActionForm, SelectField, TextAreaField, TextField } from '../../components/forms.tsx';
import { MaskedValue } from '../../components/masked-value.tsx';
import { ResponseFields } from '../../components/response-fields.tsx';
import { OnlyCopyDialog } from '../../components/only-copy-dialog.tsx';
import { QuestionForm } from '../../components/question-form.tsx';
import { useFieldDraft } from '../../forms/use-field-draft.ts';
import { keepPageOpen } from '../../router.ts';

/** Wraps a secret in a single-use token. */
export function WrapTool(): JSX.Element {
  const { request } = useSession();
  const draft = useFieldDraft('wrap');
  const [wrapped, setWrapped] = useState<JsonObject>();
  const wrap = async (field: (name: string) => string): Promise<void> => {
    const { wrapInfo = {} } = await keepPageOpen(
      request('sys/wrapping/wrap', {
        method: 'POST',
        precondition: { exempt: 'issuance' },
        body: toWrappedData(field('data')),
        wrapTtl: field('ttl').trim(),
      }),
    );
    draft.release();
    setWrapped(wrapInfo);
  };
  return (
    <>
      <p>Share a secret through a token that can be unwrapped once.</p>
      <div class="generated">
        <ActionForm submitLabel="Wrap" onSubmit={wrap}>
          <TextAreaField name="data" label="Secret" hint="Text, or a JSON object" required {...draft.text('data')} />
          <TextField
            name="ttl"
            label="TTL"
            hint="The token expires after this time"
            isMono
            required
            {...draft.text('ttl', '30m')}
          />
        </ActionForm>
      </div>
      {wrapped === undefined ? null : (
        <OnlyCopyDialog
          title="Wrapping token"
          fileName="wrapped.json"
          text={JSON.stringify(wrapped, undefined, 2)}
          onClose={() => setWrapped(undefined)}
        >
          <WrappingFields data={wrapped} />
        </OnlyCopyDialog>
      )}
    </>
  );
}

function WrappingFields({ data }: { readonly data: JsonObject }): JSX.Element {
  return <ResponseFields data={data} isMasked={(name) => name === 'token'} />;
}

function toWrappedData(text: string): JsonObject {
  try {
    const value = parseExactJson(text);
    return isJsonObject(value) ? value : { value: text };
  } catch {
    return { value: text };
  }
}

const operations = [
  { value: 'lookup', label: 'Look up' },
  { value: 'unwrap', label: 'Unwrap' },
  { value: 'rewrap', label: 'Rewrap' },
];

/** Looks up, unwraps or rewraps a wrapping token. */
export function UnwrapTool(): JSX.Element {
  const { request, permissions } = useSession();
  const draft = useFieldDraft('unwrap');
  // A lookup needs no permission.
  const offered = operations.filter(
    ({ value }) => value === 'lookup' || permissions.can(`sys/wrapping/${value}`, 'update'),
  );
  const selection = draft.choice('operation', 'lookup');
  const operation = selection.value;
  const [result, setResult] = useState<{ readonly operation: string; readonly data: JsonObject }>();
  const submit = async (field: (name: string) => string): Promise<JSX.Element | null> => {
    const body = { token: field('token').trim() };
    const { data, auth, wrapInfo } = await keepPageOpen(
      request(`sys/wrapping/${operation}`, {
        method: 'POST',
        precondition: { exempt: operation === 'lookup' ? 'query' : 'unique-id' },
        body,
      }),
    );
    if (operation === 'lookup') return <WrappingFields data={data} />;
    draft.release();
    setResult({ operation, data: { ...data, ...auth, ...wrapInfo } });
    return null;
  };
  return (
    <>
      <p>Look up a token to check its origin without using it. Unwrapping and rewrapping use it up.</p>
      <QuestionForm
        class="generated"
        submitLabel={asString(operations.find(({ value }) => value === operation)?.label)}
        onAsk={submit}
      >
        <TextField name="token" label="Wrapping token" type="password" isMono required {...draft.text('token')} />
        <SelectField name="operation" label="Operation" choices={offered} {...selection} />
      </QuestionForm>
      {result === undefined ? null : (
        <OnlyCopyDialog
          title={result.operation === 'unwrap' ? 'Unwrapped secret' : 'New wrapping token'}
          fileName={`${result.operation}ped.json`}
          text={JSON.stringify(result.data, undefined, 2)}
          onClose={() => setResult(undefined)}
        >
          {result.operation === 'unwrap' ? <SecretFields data={result.data} /> : <WrappingFields data={result.data} />}
        </OnlyCopyDialog>
      )}
    </>
  );
}

/** Shows every field under its exact name, because the names and empty values are part of the secret. */
function SecretFields({ data }: { readonly data: JsonObject }): JSX.Element {
  return (
    <dl class="fields">
      {Object.entries(data).map(([name, value]) => (
        <div key={name}>
          <dt class="mono">{name}</dt>
          <dd>
            <MaskedValue text={formatValue(value)} name={name} />
          </dd>
        </div>
      ))}
    </dl>
  );
}
