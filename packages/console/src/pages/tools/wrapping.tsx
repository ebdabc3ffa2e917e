import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asString, type JsonObject } from '../../api/fields.ts';
import { formatValue } from '../../api/kv.ts';
import { useSession } from '../../api/session.ts';
import { ActionForm, SelectField, TextAreaField, TextField } from '../../components/forms.tsx';
import { MaskedValue } from '../../components/masked-value.tsx';
import { ResponseFields } from '../../components/response-fields.tsx';

/** Wraps a secret in a single-use token. */
export function WrapTool(): JSX.Element {
  const { request } = useSession();
  const [wrapInfo, setWrapInfo] = useState<JsonObject>();
  const wrap = async (field: (name: string) => string): Promise<void> => {
    setWrapInfo(undefined);
    const body = toWrappedData(field('data'));
    setWrapInfo(
      (
        await request('sys/wrapping/wrap', {
          method: 'POST',
          precondition: { exempt: 'issuance' },
          body,
          wrapTtl: field('ttl').trim(),
        })
      ).wrapInfo,
    );
  };
  return (
    <>
      <p>Share a secret through a token that can be unwrapped once.</p>
      <div class="generated">
        <ActionForm submitLabel="Wrap" onSubmit={wrap}>
          <TextAreaField name="data" label="Secret" hint="Text, or a JSON object" required />
          <TextField name="ttl" label="TTL" value="30m" hint="The token expires after this time" isMono required />
        </ActionForm>
      </div>
      {wrapInfo === undefined ? null : <ResponseFields data={wrapInfo} isMasked={(name) => name === 'token'} />}
    </>
  );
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
  const { request } = useSession();
  const [operation, setOperation] = useState('lookup');
  const [result, setResult] = useState<{ readonly operation: string; readonly data: JsonObject }>();
  const submit = async (field: (name: string) => string): Promise<void> => {
    const body = { token: field('token').trim() };
    // The previous result stays if this fails, because an unwrapped secret cannot be read again.
    const { data, auth, wrapInfo } = await request(`sys/wrapping/${operation}`, {
      method: 'POST',
      precondition: { exempt: 'unique-id' },
      body,
    });
    setResult({ operation, data: { ...data, ...auth, ...wrapInfo } });
  };
  return (
    <>
      <p>Look up a token to check its origin without using it. Unwrapping and rewrapping use it up.</p>
      <div class="generated">
        <ActionForm
          submitLabel={asString(operations.find(({ value }) => value === operation)?.label)}
          onSubmit={submit}
        >
          <TextField name="token" label="Wrapping token" type="password" isMono required />
          <SelectField name="operation" label="Operation" choices={operations} onChange={setOperation} />
        </ActionForm>
      </div>
      {result === undefined ? null : result.operation === 'unwrap' ? (
        <SecretFields data={result.data} />
      ) : (
        <ResponseFields data={result.data} isMasked={(name) => name === 'token'} />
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
