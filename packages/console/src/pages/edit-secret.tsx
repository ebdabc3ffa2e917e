import type { ReferringSecret } from '@lockstep/contract/field-references';
import { isJsonObject } from '@lockstep/contract/json';
import {
  describeStaleCopies,
  findStaleCopies,
  followStaleCopies,
  type StaleCopy,
} from '@lockstep/contract/stale-copies';
import { listEditFollowers, resolveEditableSecret, toEditableSecret } from '@lockstep/service/editable-secret';
import { classifyFieldChange, listChangedFields, mergeEdit } from '@lockstep/service/field-changes';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { JsonObject } from '../api/fields.ts';
import {
  type KvMount,
  writeSecret,
  buildKvPolicyPath,
  findSecret,
  readSecretHistory,
  type SecretValue,
} from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { toApiError } from '../api/use-query.ts';
import { ActionForm } from '../components/forms.tsx';
import { ErrorMessage } from '../components/notices.tsx';
import { ImportEnvDialog, mergeEnvFile } from './import-env.tsx';
import { Warnings } from '../components/response-fields.tsx';
import { FieldDiff } from '../components/field-diff.tsx';
import type { Precondition, Seen, SeenState } from '../api/precondition.ts';
import {
  createEmptyRow,
  formatRows,
  describeWhitespace,
  hasTypedLineBreak,
  parseJson,
  type Row,
  rowsToSecret,
  secretToRows,
} from './secret-rows.ts';
import { useDraft } from '../forms/use-draft.ts';
import { EditStatus } from '../forms/edit-status.tsx';
import { type Edit, useEdit } from '../forms/use-edit.ts';

interface EditProps {
  readonly mount: KvMount;
  readonly name: string;
  /** The latest version. If the user may not read it, it has no fields, and the state of the metadata. */
  readonly secret: SecretValue;
  readonly isReadable: boolean;
  /** True if the user asked for a new secret, but one with this name exists. */
  readonly isNameTaken: boolean;
  readonly onDone: () => void;
  readonly onCancel: () => void;
}

/** The input is in `json` while the user edits the secret as JSON. */
interface SecretInput {
  readonly rows: readonly Row[];
  readonly json?: string;
}

const parseInput = ({ rows, json }: SecretInput): JsonObject =>
  json === undefined ? rowsToSecret(rows) : parseSecret(json);

/** Edits a secret as key-value rows or as one JSON document. */
export function SecretEditor(props: EditProps): JSX.Element {
  const { mount, name, secret, isReadable } = props;
  const session = useSession();
  const read = async (): Promise<SecretValue> => {
    if (isReadable) return await findSecret(session, mount, name);
    if (secret.state.tokens.length === 0) return secret;
    const { current, state } = await readSecretHistory(session, mount, name);
    return { ...secret, version: current, state };
  };
  const edit = useEdit<SecretValue, SecretInput>({
    draftKey: buildKvPolicyPath(mount, 'data', name),
    seen: toSeen(secret),
    read: async () => toSeen(await read()),
    toInput: (stored) => ({ rows: secretToRows(toEditableSecret(stored)) }),
    formatInput: ({ rows, json }) => json ?? formatRows(rows),
    merge: (base, input, latest) => {
      const { fields, theirs, conflicts } = mergeEdit(
        toEditableSecret(base),
        parseInput(input),
        toEditableSecret(latest),
      );
      const replacesAll = !isReadable || (base.isLive && !latest.isLive);
      return { input: { rows: secretToRows(fields) }, theirs, conflicts: replacesAll ? ['this secret'] : conflicts };
    },
  });
  const { rows, json } = edit.input;
  const setRows = (changed: readonly Row[]): void => edit.update(() => ({ rows: changed }));
  const setJson = (changed: string): void => edit.update(() => ({ rows, json: changed }));
  const [errorMessage, setErrorMessage] = useState('');
  /** Switches between rows and JSON. If the input is invalid, shows the error and stays in the current mode. */
  const toggleMode = (): void => {
    try {
      if (json === undefined) setJson(JSON.stringify(rowsToSecret(rows), undefined, 2));
      else setRows(secretToRows(parseSecret(json)));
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
          {json === undefined ? <ImportEnvButton mount={mount} name={name} rows={rows} onChange={setRows} /> : null}
          <button type="button" class="quiet" onClick={toggleMode}>
            {json === undefined ? 'Edit as JSON' : 'Edit as rows'}
          </button>
        </span>
      </header>
      {props.isNameTaken ? <p class="verdict late">This secret already exists. Saving changes it.</p> : null}
      <DeletedVersionNotice secret={edit.base} />
      {!isReadable ? (
        <p class="verdict no">
          You may not read this secret. If it exists, saving replaces all of its fields, including those that you do not
          enter.
        </p>
      ) : null}
      <ErrorMessage text={errorMessage} />
      <SaveForm {...props} edit={edit}>
        {json === undefined ? (
          <SecretRows mount={mount} rows={rows} onChange={setRows} />
        ) : (
          <JsonBox json={json} onChange={setJson} />
        )}
      </SaveForm>
    </>
  );
}

/** Warns that a save follows a deleted version. Renders nothing if the secret is live or has no version. */
export function DeletedVersionNotice({ secret }: { readonly secret: SecretValue }): JSX.Element | null {
  if (secret.isLive || secret.version === 0) return null;
  return (
    <p class="waiting">
      The latest version is {secret.isDestroyed === true ? 'destroyed' : 'deleted'}. The new one has only these fields.
    </p>
  );
}

interface SaveFormProps extends EditProps {
  readonly edit: Edit<SecretValue, SecretInput>;
  readonly children: JSX.Element;
}

/** Shows the changes and saves them. Offers to force a write only after a service's required field has refused it. */
function SaveForm(props: SaveFormProps): JSX.Element {
  const { mount, name, isReadable, edit, onDone, onCancel, children } = props;
  const session = useSession();
  const base = { fields: toEditableSecret(edit.base), version: edit.base.version };
  // The consent to break a service covers only the write that the server has refused.
  const attempt = JSON.stringify([base.version, edit.input]);
  const [refusal, setRefusal] = useState<{ readonly attempt: string; readonly force: boolean }>();
  const force = refusal?.attempt === attempt ? refusal.force : undefined;
  const [stale, setStale] = useState<{ readonly summary: string; readonly action?: 'follow' | 'keep' }>();
  const findCopies = (secret: ReferringSecret<unknown>): readonly StaleCopy[] =>
    findStaleCopies(resolveEditableSecret(base.fields).fields, secret);
  /** Returns the choices for the copies that stopped a save, while the input still has them. */
  const listCopyActions = (): readonly ('follow' | 'keep')[] => {
    if (stale === undefined) return [];
    try {
      const copies = findCopies(resolveEditableSecret(parseInput(edit.input), base.fields));
      if (describeStaleCopies(copies) !== stale.summary) return [];
      return copies.every(({ template }) => template !== undefined) ? ['follow', 'keep'] : ['keep'];
    } catch {
      // `UnsavedChanges` reports invalid input.
      return [];
    }
  };
  /** Returns what a save would write. `undecided` describes the stale copies on which the user has not decided. */
  const planWrite = (): { readonly value: JsonObject; readonly undecided?: string } => {
    const edited = parseInput(edit.input);
    const secret = resolveEditableSecret(edited, base.fields);
    const copies = findCopies(secret);
    if (copies.length === 0) return { value: edited };
    const summary = describeStaleCopies(copies);
    if (stale?.summary !== summary || stale.action === undefined) return { value: edited, undecided: summary };
    return { value: stale.action === 'keep' ? edited : toEditableSecret(followStaleCopies(secret, copies)) };
  };
  // The server's refusal to create it is the only way to learn that a secret without readable metadata exists.
  const [isKnownToExist, setKnownToExist] = useState(false);
  const replacesUnseen = !isReadable && (isKnownToExist || base.version > 0);
  const getCondition = (state: SeenState): { cas: number | undefined; precondition: Precondition } => {
    if (isReadable || state.tokens.length > 0) return { cas: base.version, precondition: state };
    return isKnownToExist
      ? { cas: undefined, precondition: { exempt: 'unreadable' } }
      : { cas: 0, precondition: 'create' };
  };
  const write = async ({ state }: Seen<SecretValue>): Promise<void> => {
    const { value, undecided } = planWrite();
    if (undecided !== undefined) {
      setStale({ summary: undecided });
      throw new Error(`Not saved: ${undecided}. Correct it or select an option, and save again.`);
    }
    try {
      await writeSecret(session, mount, name, {
        value,
        before: base.fields,
        ...getCondition(state),
        ...(force ? { force } : {}),
      });
    } catch (error) {
      if (toApiError(error).subcode === 'required-field') setRefusal({ attempt, force: false });
      if (toApiError(error).subcode !== 'exists') throw error;
      setKnownToExist(true);
      throw new Error('Not saved: the secret exists. To replace it, select the option and save again.', {
        cause: error,
      });
    }
    onDone();
  };
  const cancel = (): void => {
    edit.discard();
    onCancel();
  };
  return (
    <ActionForm
      submitLabel={base.version > 0 ? `Save as version ${base.version + 1}` : 'Save'}
      onCancel={cancel}
      onSubmit={() => edit.save(write)}
    >
      {children}
      <EditStatus edit={edit} renderChanges={isReadable ? renderSecretChanges : renderUnreadableChanges} />
      {isReadable ? <UnsavedChanges before={base.fields} getValue={() => planWrite().value} /> : null}
      {replacesUnseen ? (
        <label class="option">
          <input type="checkbox" required />
          Replace the fields that I cannot see
        </label>
      ) : null}
      {stale === undefined
        ? null
        : listCopyActions().map((action) => (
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
          <input type="checkbox" checked={force} onChange={() => setRefusal({ attempt, force: !force })} />
          Save although this breaks a service
        </label>
      )}
    </ActionForm>
  );
}

export const toSeen = (secret: SecretValue): Seen<SecretValue> => ({ value: secret, state: secret.state });

/** Shows what another person has done to a secret. */
export function renderSecretChanges(before: SecretValue, after: SecretValue): JSX.Element {
  const isDeleted = before.isLive && !after.isLive;
  const isSame = listChangedFields(toEditableSecret(before), toEditableSecret(after)).length === 0;
  if (isSame && !isDeleted) return <p>{describeOtherChange(before, after)}</p>;
  return (
    <>
      {isDeleted ? <p>The secret has been deleted. Saving makes it readable again, with only your fields.</p> : null}
      <SecretDiff title="Newer changes" headings={['Before', 'Now']} before={before} after={after} />
    </>
  );
}

/** Describes a change that affects no field. */
function describeOtherChange(before: SecretValue, after: SecretValue): string {
  if (after.version > before.version)
    return `Version ${after.version} was written ${after.isLive ? 'with the same fields' : 'and deleted'}.`;
  return "The secret's metadata has changed. Its fields are the same.";
}

function renderUnreadableChanges(before: SecretValue, after: SecretValue): JSX.Element {
  if (after.version > before.version) return <p>Version {after.version} was written. You may not read it.</p>;
  return <p>The secret or its metadata has changed. You may not read its fields.</p>;
}

interface SecretDiffProps {
  readonly title: string;
  readonly headings: readonly [before: string, after: string];
  readonly before: ReferringSecret<unknown>;
  readonly after: ReferringSecret<unknown>;
}

/** Shows the values that differ, and names the fields whose references differ, which a value does not show. */
function SecretDiff({ title, headings, before, after }: SecretDiffProps): JSX.Element {
  const names = listChangedFields(before.references, after.references).filter(
    (name) => Object.hasOwn(before.fields, name) && Object.hasOwn(after.fields, name),
  );
  const hasOnlyReferences = names.length > 0 && listChangedFields(before.fields, after.fields).length === 0;
  return (
    <>
      {hasOnlyReferences ? null : (
        <FieldDiff title={title} headings={headings} before={before.fields} after={after.fields} />
      )}
      {names.map((name) => (
        <p key={name} class="muted">
          {title}: the reference in {name} is {classifyFieldChange(before.references, after.references, name)}
        </p>
      ))}
    </>
  );
}

function UnsavedChanges({
  before,
  getValue,
}: {
  readonly before: JsonObject;
  readonly getValue: () => JsonObject;
}): JSX.Element {
  try {
    const edited = getValue();
    const after = resolveEditableSecret(edited, before);
    const followers = listEditFollowers(before, edited);
    return (
      <>
        <SecretDiff
          title="Unsaved changes"
          headings={['Now', 'After saving']}
          before={resolveEditableSecret(before)}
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

function ImportEnvButton({ mount, name, rows, onChange }: RowsProps & { readonly name: string }): JSX.Element {
  const draft = useDraft<string>(`import ${mount.path}/${name}`);
  const [isOpen, setOpen] = useState(draft.value !== undefined);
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
      {isOpen ? (
        <ImportEnvDialog
          text={draft.value ?? ''}
          onInput={(text) => draft.set(text || undefined)}
          onImport={importText}
          onClose={() => {
            draft.set(undefined);
            setOpen(false);
          }}
        />
      ) : null}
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
      {rows.map(({ id, key, text, kind }, at) => (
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
            class="mono masked"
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
          <Whitespace row={rows[at]} onChange={(change) => set(id, change)} />
        </div>
      ))}
      <button type="button" class="quiet" onClick={() => onChange([...rows, createEmptyRow(rows)])}>
        Add a field
      </button>
      <Warnings warnings={notes} />
      <ErrorMessage text={errorMessage} />
    </div>
  );
}

/** Shows the invisible characters of a row, and offers to keep a line break that would not be stored. */
function Whitespace(props: {
  readonly row: Row | undefined;
  readonly onChange: (change: Partial<Row>) => void;
}): JSX.Element | null {
  const { row, onChange } = props;
  if (row === undefined) return null;
  const notes = describeWhitespace(row);
  return (
    <>
      {hasTypedLineBreak(row) ? (
        <label class="option">
          <input
            type="checkbox"
            checked={row.keepsLineBreak}
            onChange={() => onChange({ keepsLineBreak: !row.keepsLineBreak })}
          />
          Store the line break at the end
        </label>
      ) : null}
      {notes.length === 0 ? null : <small class="option">{notes.join(' ')}</small>}
    </>
  );
}

function parseSecret(json: string): JsonObject {
  const value = parseJson(json, 'the text is not valid JSON');
  if (!isJsonObject(value)) throw new Error('a secret must be a JSON object: { "field": "value" }');
  return value;
}
