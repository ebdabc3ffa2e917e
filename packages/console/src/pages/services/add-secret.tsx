import type { ServiceCheckStep } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { buildKvPolicyPath, type KvMount, findSecret, type SecretValue, writeSecret } from '../../api/kv.ts';
import { useSession } from '../../api/session.ts';
import { ActionForm, Dialog } from '../../components/forms.tsx';
import { DeletedVersionNotice, SecretRows, renderSecretChanges, toSeen } from '../edit-secret.tsx';
import { formatRows, type Row, rowsToSecret, secretToRows } from '../secret-rows.ts';
import type { JsonObject } from '../../api/fields.ts';
import type { Seen } from '../../api/precondition.ts';
import { EditStatus } from '../../forms/edit-status.tsx';
import { PageStateContext, usePageState } from '../../forms/use-draft.ts';
import { useEdit } from '../../forms/use-edit.ts';
import { useQuery } from '../../api/use-query.ts';
import { QueryResult } from '../../components/query-result.tsx';
import { toEditableSecret } from '@lockstep/service/editable-secret';
import { listChangedFields } from '@lockstep/service/field-changes';

interface AddSecretProps {
  readonly missing: NonNullable<ServiceCheckStep['missing_secret']>;
  readonly exists: boolean;
  readonly onAdd: (missing: MissingFields) => void;
}

/**
 * Returns a function that opens the dialog for missing fields, and that dialog. It opens again for its unsaved input,
 * even if someone has added the fields, so render it outside the part of the page that shows them as missing.
 */
export function useAddSecretDialog(
  onDone: () => void,
): readonly [(missing: MissingFields) => void, JSX.Element | null] {
  const [missing, setMissing] = usePageState<MissingFields | undefined>(undefined);
  if (missing === undefined) return [setMissing, null];
  return [
    setMissing,
    <PageStateContext.Provider key={missing.draftKey} value={missing}>
      <AddSecretDialog {...missing} onDone={onDone} onClose={() => setMissing(undefined)} />
    </PageStateContext.Provider>,
  ];
}

/**
 * Button that adds a secret or the fields that a service lacks.
 * It renders nothing if the token may not write the secret.
 */
export function AddSecretButton({ missing, exists, onAdd }: AddSecretProps): JSX.Element | null {
  const { mounts, permissions } = useSession();
  const type = mounts.find(({ path }) => path === missing.mount)?.type;
  const mount = { path: missing.mount, description: '', isVersioned: type === 'kv-v2' };
  if (type === undefined || !permissions.can(buildKvPolicyPath(mount, 'data', missing.path), 'create', 'update'))
    return null;
  const label = exists ? `Add the field${missing.fields.length === 1 ? '' : 's'}` : 'Add the secret';
  const path = `${missing.mount}/${missing.path}`;
  return (
    <button
      type="button"
      aria-label={`${label}: ${path}`}
      onClick={() => onAdd({ ...missing, mount, draftKey: `add to ${path}` })}
    >
      {label}
    </button>
  );
}

export interface MissingFields {
  readonly mount: KvMount;
  readonly path: string;
  readonly fields: readonly string[];
  /** See `useDraft`. */
  readonly draftKey: string;
  /** An empty value does not satisfy a service, so it is refused by default. */
  readonly allowsEmpty?: true;
  /** Renders controls that fill in fields. */
  readonly renderSources?: (rows: readonly Row[], fill: (fields: Promise<JsonObject>) => Promise<void>) => JSX.Element;
}

type AddSecretDialogProps = MissingFields & { readonly onDone: () => void; readonly onClose: () => void };

/** Asks for the values of missing fields, and adds them to the secret. It replaces a field only after a conflict. */
function AddSecretDialog(props: AddSecretDialogProps): JSX.Element {
  const { mount, path, onClose } = props;
  const session = useSession();
  const [query] = useQuery(path, (signal) => findSecret(session, mount, path, { signal }));
  return (
    <Dialog title={`Add to ${mount.path}/${path}`} onClose={onClose}>
      <QueryResult query={query} resource="the secret">
        {(secret) => <AddFieldsForm {...props} secret={secret} />}
      </QueryResult>
    </Dialog>
  );
}

function AddFieldsForm(props: AddSecretDialogProps & { readonly secret: SecretValue }): JSX.Element {
  const { mount, path, fields: missing, onDone, onClose } = props;
  const session = useSession();
  const edit = useEdit({
    draftKey: props.draftKey,
    seen: toSeen(props.secret),
    read: async () => toSeen(await findSecret(session, mount, path)),
    toInput: () => secretToRows(Object.fromEntries(missing.map((name) => [name, '']))),
    formatInput: formatRows,
    merge: (base, input, latest) => {
      const theirs = listChangedFields(base.fields, latest.fields);
      if (base.isLive && !latest.isLive) return { input, theirs, conflicts: ['this secret'] };
      const entered = rowsToSecret(input);
      return { input, theirs, conflicts: theirs.filter((name) => Object.hasOwn(entered, name)) };
    },
  });
  // In the name of the first field, a pasted value would be visible.
  useLayoutEffect(() => {
    document.querySelector<HTMLElement>(`dialog[open] ${missing.length > 0 ? 'textarea' : 'input'}`)?.focus();
  }, []);
  // A save must wait for a field that is being read, and a closed form must not get a draft from it.
  const [readCount, setReadCount] = useState(0);
  const isClosed = useRef(false);
  useLayoutEffect(
    () => () => {
      isClosed.current = true;
    },
    [],
  );
  const fill = async (read: Promise<JsonObject>): Promise<void> => {
    setReadCount((count) => count + 1);
    try {
      const fields = await read;
      if (!isClosed.current) edit.update((rows) => secretToRows({ ...rowsToSecret(rows), ...fields }));
    } finally {
      setReadCount((count) => count - 1);
    }
  };
  // Unlike a patch, a write needs no `patch` capability.
  const write = async ({ value: stored, state }: Seen<SecretValue>): Promise<void> => {
    const added = rowsToSecret(edit.input);
    const names = Object.keys(added);
    if (names.length === 0) throw new Error('Enter a field and its value.');
    const empty = names.find((name) => added[name] === '');
    if (empty !== undefined && props.allowsEmpty !== true)
      throw new Error(`Enter a value for "${empty}", or remove the field.`);
    const before = toEditableSecret(stored);
    // The form cannot be submitted until the user has agreed to replace these.
    const replaced = edit.conflict?.conflicts ?? [];
    const isFilled = (value: unknown): boolean => value !== null && (value !== '' || props.allowsEmpty === true);
    const existing = names.find(
      (name) => Object.hasOwn(before, name) && isFilled(before[name]) && !replaced.includes(name),
    );
    if (existing !== undefined)
      throw new Error(`The secret already has the field "${existing}". To change it, edit the secret.`);
    await writeSecret(session, mount, path, {
      value: { ...before, ...added },
      before,
      cas: stored.version,
      precondition: state,
    });
    onClose();
    onDone();
  };
  const cancel = (): void => {
    edit.discard();
    onClose();
  };
  return (
    <ActionForm submitLabel="Save" isReady={readCount === 0} onCancel={cancel} onSubmit={() => edit.save(write)}>
      <DeletedVersionNotice secret={edit.base} />
      {edit.base.isLive || edit.base.version === 0 ? (
        <p class="muted">If the secret exists, it keeps its other fields.</p>
      ) : null}
      <SecretRows mount={mount} rows={edit.input} onChange={(rows) => edit.update(() => rows)} />
      {props.renderSources?.(edit.input, fill)}
      <EditStatus edit={edit} renderChanges={renderSecretChanges} />
    </ActionForm>
  );
}
