import { isJsonObject, parseExactJson } from '@lockstep/contract/json';
import { describeStaleCopies, findStaleCopies, followStaleCopies } from '@lockstep/contract/stale-copies';
import {
  isReference,
  listEditFollowers,
  resolveEditableSecret,
  toEditableSecret,
} from '@lockstep/service/editable-secret';
import { listChangedFields, mergeEdit } from '@lockstep/service/field-changes';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { JsonObject } from '../api/fields.ts';
import { type KvMount, formatValue, readLatestSecret, writeSecret } from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { toApiError } from '../api/use-query.ts';
import { ActionForm } from '../components/forms.tsx';
import { ErrorMessage } from '../components/notices.tsx';
import { ImportEnvDialog, mergeEnvFile } from './import-env.tsx';
import { Warnings } from '../components/response-fields.tsx';
import { SecretDiff } from './secret-diff.tsx';

interface EditProps {
  readonly mount: KvMount;
  readonly name: string;
  /** The current value in the form of `toEditableSecret`, or undefined if the user may not read it. */
  readonly initialValue: JsonObject | undefined;
  /** The version being edited, used for check-and-set. */
  readonly cas: number;
  readonly onDone: () => void;
  readonly onCancel: () => void;
}

interface Row {
  readonly id: number;
  readonly key: string;
  readonly text: string;
  /** A value that is not a string is edited as JSON, to preserve its type. A reference is edited as its template. */
  readonly kind: 'text' | 'json' | 'reference';
}

/** Edits a secret as key-value rows or as one JSON document. */
export function SecretEditor(props: EditProps): JSX.Element {
  const { mount, name, initialValue } = props;
  const [rows, setRows] = useState<readonly Row[]>(() => secretToRows(initialValue ?? {}));
  const [json, setJson] = useState<string>();
  const [errorMessage, setErrorMessage] = useState('');
  /** Switches between rows and JSON. If the input is invalid, shows the error and stays in the current mode. */
  const toggleMode = (): void => {
    try {
      if (json === undefined) setJson(JSON.stringify(rowsToSecret(rows), undefined, 2));
      else {
        setRows(secretToRows(parseSecret(json)));
        setJson(undefined);
      }
      setErrorMessage('');
    } catch (error) {
      setErrorMessage(toApiError(error).message);
    }
  };
  return (
    <>
      <header class="title">
        <h1 class="mono">{name.split('/').at(-1)}</h1>
        <span class="buttons">
          {json === undefined ? <ImportEnvButton mount={mount} rows={rows} onChange={setRows} /> : null}
          <button type="button" class="quiet" onClick={toggleMode}>
            {json === undefined ? 'Edit as JSON' : 'Edit as rows'}
          </button>
        </span>
      </header>
      {initialValue === undefined ? (
        <p class="verdict no">You cannot read the current value. Saving replaces all of its fields.</p>
      ) : null}
      <ErrorMessage text={errorMessage} />
      <SaveForm
        {...props}
        getValue={() => (json === undefined ? rowsToSecret(rows) : parseSecret(json))}
        onMerge={(value) => {
          setRows(secretToRows(value));
          setJson(undefined);
        }}
      >
        {json === undefined ? (
          <SecretRows mount={mount} rows={rows} onChange={setRows} />
        ) : (
          <JsonBox json={json} onChange={setJson} />
        )}
      </SaveForm>
    </>
  );
}

interface SaveFormProps extends EditProps {
  /** Throws if the input is invalid. */
  readonly getValue: () => JsonObject;
  /** Replaces the input after a concurrent write. */
  readonly onMerge: (value: JsonObject) => void;
  readonly children: JSX.Element;
}

/** Shows the changes and saves them. Offers to force a write only after a service's required field has refused it. */
function SaveForm(props: SaveFormProps): JSX.Element {
  const { mount, name, initialValue, onDone, onCancel, getValue, children } = props;
  const session = useSession();
  const [base, setBase] = useState({ fields: initialValue ?? {}, version: props.cas });
  const [force, setForce] = useState<boolean>();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const [stale, setStale] = useState<{ readonly summary: string; readonly action?: 'follow' | 'keep' }>();
  /** Throws if a field would keep the old value of another, until the user has decided on exactly those fields. */
  const resolveCopies = (edited: JsonObject): JsonObject => {
    const secret = resolveEditableSecret(edited, base.fields);
    const copies = findStaleCopies(resolveEditableSecret(base.fields).fields, secret);
    if (copies.length === 0) return edited;
    const summary = describeStaleCopies(copies);
    if (stale?.summary === summary && stale.action !== undefined)
      return stale.action === 'keep' ? edited : toEditableSecret(followStaleCopies(secret, copies));
    setStale({ summary });
    throw new Error(`Not saved: ${summary}. Choose what to do with it, and save again.`);
  };
  const rejectIfOutdated = async (): Promise<void> => {
    if (initialValue === undefined) return;
    const latest = await readLatestSecret(session, mount, name);
    const fields = toEditableSecret(latest);
    if (latest.version === base.version && listChangedFields(base.fields, fields).length === 0) return;
    const { value, message } = mergeChanges(base.fields, getValue(), fields);
    setBase({ fields, version: latest.version });
    props.onMerge(value);
    throw new Error(message);
  };
  const save = async (): Promise<void> => {
    // KV version 1 has no check-and-set, so a write between this read and the save goes unnoticed.
    if (!mount.isVersioned) await rejectIfOutdated();
    try {
      const found = await writeSecret(session, mount, name, {
        value: resolveCopies(getValue()),
        before: base.fields,
        cas: base.version,
        ...(force ? { force } : {}),
      });
      if (force || found.length === 0) onDone();
      else setWarnings(found.map((warning) => `Saved, but ${warning}.`));
    } catch (error) {
      if (toApiError(error).subcode === 'required-field') setForce(false);
      else if (toApiError(error).code === 'failed-precondition') await rejectIfOutdated();
      throw error;
    }
  };
  return warnings.length > 0 ? (
    <>
      <Warnings warnings={warnings} />
      <button type="button" onClick={onDone}>
        Continue
      </button>
    </>
  ) : (
    <ActionForm
      submitLabel={base.version > 0 ? `Save as version ${base.version + 1}` : 'Save'}
      onCancel={onCancel}
      onSubmit={save}
    >
      {children}
      <UnsavedChanges before={base.fields} getValue={getValue} />
      {stale === undefined
        ? null
        : (['follow', 'keep'] as const).map((action) => (
            <label key={action} class="option">
              <input
                type="radio"
                name="copies"
                checked={stale.action === action}
                onChange={() => setStale({ ...stale, action })}
              />
              {action === 'follow' ? 'Replace the old value with the new one' : 'Keep the old value there'}
            </label>
          ))}
      {force === undefined ? null : (
        <label class="option">
          <input type="checkbox" checked={force} onChange={() => setForce(!force)} />
          Save although this breaks a service
        </label>
      )}
    </ActionForm>
  );
}

/** Applies the user's changes to a newer value, and returns a message that names the other writer's changes. */
function mergeChanges(
  base: JsonObject,
  edited: JsonObject,
  latest: JsonObject,
): { readonly value: JsonObject; readonly message: string } {
  const { fields: value, theirs, conflicts } = mergeEdit(base, edited, latest);
  const outcome =
    conflicts.length === 0
      ? 'The table now has their changes and yours'
      : `Saving again replaces their change to ${conflicts.join(', ')}`;
  return {
    value,
    message: `Not saved: someone else has changed ${theirs.join(', ') || 'this secret'}. ${outcome}. Review the changes before you save.`,
  };
}

function UnsavedChanges({
  before,
  getValue,
}: Pick<SaveFormProps, 'getValue'> & { readonly before: JsonObject }): JSX.Element {
  try {
    const edited = getValue();
    const after = resolveEditableSecret(edited, before).fields;
    const followers = listEditFollowers(before, edited);
    return (
      <>
        <SecretDiff
          title="Unsaved changes"
          headings={['Now', 'After saving']}
          before={resolveEditableSecret(before).fields}
          after={after}
        />
        {followers.length === 0 ? null : <p class="muted">These fields follow the change: {followers.join(', ')}</p>}
      </>
    );
  } catch (error) {
    return <p class="muted">Cannot show the changes: {toApiError(error).message}</p>;
  }
}

function JsonBox({
  json,
  onChange,
}: {
  readonly json: string;
  readonly onChange: (json: string) => void;
}): JSX.Element {
  return (
    <textarea
      class="mono code masked"
      aria-label="The secret as JSON"
      rows={16}
      spellcheck={false}
      value={json}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  );
}

interface RowsProps {
  readonly mount: KvMount;
  readonly rows: readonly Row[];
  readonly onChange: (rows: readonly Row[]) => void;
}

function ImportEnvButton({ mount, rows, onChange }: RowsProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const [notes, setNotes] = useState<readonly string[]>([]);
  const importText = (text: string): void => {
    const merged = mergeEnvFile(rowsToSecret(rows), text, mount.isVersioned);
    onChange(secretToRows(merged.fields));
    setNotes(merged.notes);
  };
  return (
    <>
      <Warnings warnings={notes} />
      <button type="button" class="quiet" onClick={() => setOpen(true)}>
        Paste .env
      </button>
      {isOpen ? <ImportEnvDialog onImport={importText} onClose={() => setOpen(false)} /> : null}
    </>
  );
}

export function SecretRows({ mount, rows, onChange }: RowsProps): JSX.Element {
  const set = (id: number, change: Partial<Row>): void =>
    onChange(rows.map((row) => (row.id === id ? { ...row, ...change } : row)));
  const [errorMessage, setErrorMessage] = useState('');
  const [notes, setNotes] = useState<readonly string[]>([]);
  const pasteEnvFile = (event: ClipboardEvent): void => {
    const text = event.clipboardData?.getData('text') ?? '';
    if (!text.includes('=')) return;
    event.preventDefault();
    try {
      const merged = mergeEnvFile(rowsToSecret(rows), text, mount.isVersioned);
      onChange(secretToRows(merged.fields));
      setNotes(merged.notes);
      setErrorMessage('');
    } catch (error) {
      setErrorMessage(`Nothing was pasted: ${toApiError(error).message}`);
    }
  };
  return (
    <div class="edited">
      <div class="edited-row muted" aria-hidden>
        <span>Field</span>
        <span>Value</span>
      </div>
      {rows.map(({ id, key, text, kind }) => (
        <div key={id} class="edited-row">
          <input
            class="mono"
            aria-label="Field"
            placeholder="name, or paste .env"
            value={key}
            onPaste={key === '' ? pasteEnvFile : undefined}
            spellcheck={false}
            onInput={(event) => set(id, { key: event.currentTarget.value })}
          />
          <textarea
            class="mono"
            aria-label={`Value of ${key || 'the new field'}${kind === 'json' ? ', as JSON' : ''}`}
            placeholder="value"
            rows={Math.min(10, text.split('\n').length)}
            value={text}
            spellcheck={false}
            onInput={(event) => set(id, { text: event.currentTarget.value })}
          />
          <button
            type="button"
            class="quiet"
            aria-label={`Remove ${key || 'this field'}`}
            onClick={() => onChange(rows.filter((row) => row.id !== id))}
          >
            Remove
          </button>
          {kind === 'reference' || (kind === 'text' && mount.isVersioned && text.includes('${')) ? (
            <label class="option">
              <input
                type="checkbox"
                aria-label={`Expand the references in ${key || 'the new field'}`}
                checked={kind === 'reference'}
                onChange={() => set(id, { kind: kind === 'reference' ? 'text' : 'reference' })}
              />
              {'Expand the references: ${NAME} follows that field, and $$ is a dollar sign'}
            </label>
          ) : null}
        </div>
      ))}
      <button type="button" class="quiet" onClick={() => onChange([...rows, emptyRow(rows)])}>
        Add a field
      </button>
      <Warnings warnings={notes} />
      <ErrorMessage text={errorMessage} />
    </div>
  );
}

function emptyRow(rows: readonly Row[]): Row {
  return { id: Math.max(0, ...rows.map((row) => row.id)) + 1, key: '', text: '', kind: 'text' };
}

export function secretToRows(value: JsonObject): readonly Row[] {
  const rows = Object.entries(value).map(
    ([key, item], id): Row =>
      isReference(item)
        ? { id, key, text: item.$reference, kind: 'reference' }
        : { id, key, text: formatValue(item), kind: typeof item === 'string' ? 'text' : 'json' },
  );
  return rows.length > 0 ? rows : [emptyRow([])];
}

export function rowsToSecret(rows: readonly Row[]): JsonObject {
  const filled = rows.filter(({ key, text }) => key !== '' || text !== '');
  const nameless = filled.find(({ key }) => key === '');
  if (nameless !== undefined) throw new Error('a field has a value and no name');
  const duplicate = filled.find(({ key }, index) => filled.findIndex((other) => other.key === key) !== index);
  if (duplicate !== undefined) throw new Error(`duplicate field "${duplicate.key}"`);
  return Object.fromEntries(filled.map((row) => [row.key, parseRow(row)]));
}

function parseRow({ key, text, kind }: Row): unknown {
  if (kind === 'json') return parseJson(text, `"${key}" must be valid JSON because it is not a string field`);
  return kind === 'reference' ? { $reference: text } : text;
}

/** Replaces the parser's error message, which would quote a value. */
function parseJson(text: string, problem: string): unknown {
  try {
    return parseExactJson(text);
  } catch {
    throw new Error(problem);
  }
}

function parseSecret(json: string): JsonObject {
  const value = parseJson(json, 'the text is not valid JSON');
  if (!isJsonObject(value)) throw new Error('a secret must be a JSON object: { "field": "value" }');
  return value;
}
