import type { JSX } from 'preact';
import { decodeBase64Text, encodeBase64 } from '../../api/base64.ts';
import { asString, asStringArray, type JsonObject } from '../../api/fields.ts';
import { ignoreStatus } from '../../api/issuers.ts';
import type { SeenState } from '../../api/precondition.ts';
import { listMounts } from '../../api/mounts.ts';
import { encodePath, hasStatus, isStale, type Requester } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { SelectField, TextAreaField, TextField } from '../../components/forms.tsx';
import { EmptyState, NoItems } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { ResponseFields } from '../../components/response-fields.tsx';
import { buildLink } from '../../router.ts';
import { IfAllowed } from '../../components/if-allowed.tsx';
import { QuestionForm } from '../../components/question-form.tsx';
import { useFieldDraft } from '../../forms/use-field-draft.ts';

interface TransitOperation {
  readonly label: string;
  readonly path: string;
  /** The request field that takes the user's text. All but `ciphertext` are base64-encoded. */
  readonly input: 'plaintext' | 'ciphertext' | 'input';
}

const encrypt: TransitOperation = { label: 'Encrypt', path: 'encrypt', input: 'plaintext' };
const operations: readonly TransitOperation[] = [
  encrypt,
  { label: 'Decrypt', path: 'decrypt', input: 'ciphertext' },
  { label: 'Rewrap', path: 'rewrap', input: 'ciphertext' },
  { label: 'Sign', path: 'sign', input: 'input' },
  { label: 'Verify', path: 'verify', input: 'input' },
  { label: 'Compute an HMAC', path: 'hmac', input: 'input' },
];
const inputLabels = { plaintext: 'Plaintext', ciphertext: 'Ciphertext', input: 'Input' };

/** Maps `MOUNT/KEY` to the state of the list that has the key. */
type ListedKeys = ReadonlyMap<string, SeenState>;

/** Lists every transit key. Returns undefined if the token may use a mount but not list its keys. */
async function listTransitKeys(request: Requester, signal: AbortSignal): Promise<ListedKeys | undefined> {
  const mounts = (await listMounts(request, 'secret', signal)).filter(({ type }) => type === 'transit');
  try {
    const lists = mounts.map(async ({ path }) => {
      const list = await request(encodePath(`${path}/keys`), { query: { list: 'true' }, signal }).catch(
        ignoreStatus(404),
      );
      if (list === undefined) return [];
      return asStringArray(list.data['keys']).map((key) => [`${path}/${key}`, list.state] as const);
    });
    return new Map((await Promise.all(lists)).flat());
  } catch (error) {
    if (hasStatus(error, 403)) return undefined;
    throw error;
  }
}

/** Encrypts, decrypts, signs and verifies with a transit key. */
export function TransitTool(): JSX.Element {
  const { request } = useSession();
  const [keys, refresh] = useQuery('transit keys', (signal) => listTransitKeys(request, signal));
  return (
    <QueryResult query={keys} resource="the transit keys">
      {(found) =>
        found?.size === 0 ? (
          <NoItems noun="accessible transit keys" reason="none">
            <IfAllowed path="sys/mounts/">
              <p>
                Create one in a transit mount under <a href={buildLink('engines')}>Engines</a>.
              </p>
            </IfAllowed>
          </NoItems>
        ) : (
          <TransitForm keys={found} onStale={refresh} />
        )
      }
    </QueryResult>
  );
}

function TransitForm({
  keys,
  onStale,
}: {
  readonly keys: ListedKeys | undefined;
  readonly onStale: () => void;
}): JSX.Element {
  const { request, permissions, mounts } = useSession();
  const draft = useFieldDraft('transit');
  const mountPaths =
    keys === undefined
      ? mounts.filter(({ type }) => type === 'transit').map(({ path }) => path)
      : [...new Set([...keys.keys()].map((key) => key.slice(0, key.lastIndexOf('/'))))];
  const offered = operations.filter(({ path }) =>
    mountPaths.some((mount) => permissions.canBelow(`${mount}/${path}/`, 'create', 'update')),
  );
  const selection = draft.choice('operation', offered[0]?.path);
  const operation = operations.find(({ path }) => path === selection.value);
  if (operation === undefined) return <EmptyState title="Your policies allow no operation with a transit key" />;
  const base64 = draft.choice('base64');
  const submit = async (field: (name: string) => string): Promise<JSX.Element> => {
    const path = field('key')
      .trim()
      .replace(/[^/]*$/, (name) => `${operation.path}/${name}`);
    // As in Vault, an encryption creates a key that does not exist.
    const listed = operation === encrypt ? keys?.get(field('key')) : undefined;
    // An empty type prevents that for a typed name. It is sent only if needed, because a policy may forbid the field.
    const mayCreate = operation === encrypt && listed === undefined && permissions.can(path, 'create');
    const { data } = await request(encodePath(path), {
      method: 'POST',
      precondition: listed === undefined ? { exempt: 'query' } : { ...listed, isQuery: true },
      body: { ...buildBody(operation, field), ...(mayCreate && { type: '' }) },
    }).catch((cause: unknown) => {
      if (!isStale(cause)) throw cause;
      onStale();
      throw new Error('Nothing was encrypted, because someone has added or deleted a key. Check the selected key.', {
        cause,
      });
    });
    draft.release();
    return <TransitResult data={data} />;
  };
  return (
    <QuestionForm class="generated" submitLabel={operation.label} onAsk={submit}>
      <div class="side-by-side">
        {keys === undefined ? (
          <TextField name="key" label="Key" hint="MOUNT/NAME" isMono required {...draft.text('key')} />
        ) : (
          <SelectField
            name="key"
            label="Key"
            choices={[...keys.keys()].map((key) => ({ value: key, label: key }))}
            {...draft.choice('key', [...keys.keys()][0])}
          />
        )}
        <SelectField
          name="operation"
          label="Operation"
          choices={offered.map(({ path, label }) => ({ value: path, label }))}
          {...selection}
        />
      </div>
      <TextAreaField
        key={operation.input}
        name="text"
        label={inputLabels[operation.input]}
        {...draft.text(operation.input)}
      />
      {operation.input === 'ciphertext' ? null : (
        <label class="option">
          <input
            type="checkbox"
            name="base64"
            checked={base64.value !== ''}
            onInput={(event) => base64.onChange(event.currentTarget.checked ? 'on' : '')}
          />
          Already encoded in base64
        </label>
      )}
      {operation.path === 'verify' ? (
        <TextField name="signature" label="Signature" isMono required {...draft.text('signature')} />
      ) : null}
      {operation.path === 'hmac' ? null : (
        <TextField
          name="context"
          label="Context"
          hint="As text; only for derived keys"
          isMono
          {...draft.text('context')}
        />
      )}
    </QuestionForm>
  );
}

function buildBody({ input, path }: TransitOperation, field: (name: string) => string): JsonObject {
  const isEncoded = input === 'ciphertext' || field('base64') !== '';
  return {
    [input]: isEncoded ? field('text').trim() : encodeBase64(field('text')),
    ...(field('context') === '' ? {} : { context: encodeBase64(field('context')) }),
    ...(path === 'verify' ? { signature: field('signature').trim() } : {}),
  };
}

function TransitResult({ data }: { readonly data: JsonObject }): JSX.Element {
  if ('valid' in data)
    return (
      <p class={data['valid'] === true ? 'verdict' : 'verdict no'} role="status">
        The signature is {data['valid'] === true ? 'valid' : 'not valid'}.
      </p>
    );
  const { plaintext } = data;
  const text = plaintext === undefined ? undefined : decodeBase64Text(asString(plaintext));
  const decoded = text === undefined ? { plaintext_in_base64: plaintext } : { plaintext: text };
  return <ResponseFields data={plaintext === undefined ? data : decoded} isMasked={() => plaintext !== undefined} />;
}
