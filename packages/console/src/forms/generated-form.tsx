import { words } from '@lockstep/contract/command-line';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { formatCommand } from '../api/command-line.ts';
import type { JsonObject } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { toApiError } from '../api/use-query.ts';
import { ActionForm, SelectField, TextField } from '../components/forms.tsx';
import { downloadFile } from '../components/download.ts';
import { CopyButton } from '../components/masked-value.tsx';
import { type ClusterFileEntry, formatClusterFile } from './cluster-file.ts';
import {
  collectChanges,
  type Draft,
  getInitialInput,
  isClearedWithIndicator,
  listApplicableFields,
  needsSecretAgain,
  type Input,
  pickReadableValues,
} from './draft.ts';
import { ChoiceLabels } from './choice-picker.tsx';
import { FieldControl } from './field-control.tsx';
import { type Field, formatLabel, type FormSchema } from './schema.ts';
import { type Precondition, type Seen, type SeenState, unknownState } from '../api/precondition.ts';
import { FieldDiff } from '../components/field-diff.tsx';
import { EditStatus } from './edit-status.tsx';
import { mergeDraft, pickTheirValues } from './merge-draft.ts';
import { hasHiddenChange, isOtherObject } from './object-identity.ts';
import { type EditSource, useEdit } from './use-edit.ts';

export interface FormValues {
  /** The content of the name field, or an empty string if the form has none. */
  readonly name: string;
  /** The fields that the user has changed. */
  readonly changes: JsonObject;
}

export interface SubmittedValues extends FormValues {
  /** The values on which the changes are based, or undefined for a new resource. */
  readonly stored: JsonObject | undefined;
  /** The value of the selection, or an empty string if the form has none. */
  readonly choice: string;
  /** The precondition that the request must name. */
  readonly precondition: Precondition;
}

interface GeneratedFormProps {
  /** See `useDraft`. */
  readonly draftKey: string;
  readonly form: FormSchema;
  /** The stored values, or undefined for a new resource. */
  readonly source?: EditSource<JsonObject> | undefined;
  /** For a resource with a fixed path. If someone else creates it first, the input is merged with the result. */
  readonly readCreated?: (() => Promise<Seen<JsonObject> | undefined>) | undefined;
  /** For a form that stays open: the text that follows a successful save, until the next input. */
  readonly savedMessage?: string;
  /** Suggested inputs, which count as changes. */
  readonly presets?: Draft | undefined;
  /** Adds a first field for the name or path of a new resource. */
  readonly nameField?: { readonly label: string; readonly value?: string; readonly hint?: string } | undefined;
  readonly submitLabel: string;
  /** The path that saving writes to, if it is known. The form is read-only if the token may not update it. */
  readonly savePath?: string | undefined;
  readonly onSubmit: (values: SubmittedValues) => Promise<void>;
  readonly onCancel?: (() => void) | undefined;
  /** Returns the equivalent declaration, or undefined if a cluster file has none. */
  readonly declare?: (values: SubmittedValues) => ClusterFileEntry | undefined;
  /** Adds a selection that is no field of the route. Its first choice must have an empty value. */
  readonly selection?: {
    readonly label: string;
    readonly choices: readonly { readonly value: string; readonly label: string }[];
  };
}

interface FormInput {
  readonly name: string;
  readonly choice: string;
  readonly draft: Draft;
  /** For each picker, the text that was typed but not yet added to its list. */
  readonly typed: { readonly [field: string]: string };
}

const nothingStored: Seen<JsonObject> = { value: {}, state: unknownState };

/** Form for the fields of one route, with the common fields first and a preview of the equivalent cluster file. */
export function GeneratedForm(props: GeneratedFormProps): JSX.Element {
  const { form, source, presets = {}, nameField, declare, onCancel, savePath, savedMessage } = props;
  const { can } = useSession().permissions;
  const edit = useEdit({
    ...(source ?? { seen: nothingStored, read: async () => (await props.readCreated?.()) ?? nothingStored }),
    mergesCreation: props.readCreated !== undefined,
    draftKey: props.draftKey,
    keepNewer: savedMessage === undefined ? undefined : keepNewer,
    toInput: (): FormInput => ({ name: nameField?.value ?? '', choice: '', draft: presets, typed: {} }),
    merge: (base, input, latest) => {
      if (isOtherObject(form, base, latest))
        throw new Error('Not saved: another object now has this name. The one that you edited was renamed or deleted.');
      const merged = mergeDraft(form, base, input.draft, latest);
      return { ...merged, input: { ...input, draft: merged.input }, mayBeReplaced: hasHiddenChange(base, latest) };
    },
  });
  const { name, choice, draft, typed } = edit.input;
  const stored = edit.base === nothingStored.value ? undefined : edit.base;
  const fields = listApplicableFields(form, stored, draft);
  const [isSaved, setSaved] = useState(false);
  const getValues = (state: SeenState): SubmittedValues => ({
    name: name.trim(),
    choice,
    changes: collectChanges(form, stored, draft),
    stored,
    precondition: stored === undefined ? 'create' : state,
  });
  const submit = async (): Promise<void> => {
    setSaved(false);
    // The browser checks only the pickers that are shown.
    const unfinished = fields.find((field) => (typed[field.name] ?? '').trim() !== '');
    if (unfinished !== undefined)
      throw new Error(`Not saved: add the text that you typed in ${formatLabel(unfinished.name)}, or clear it.`);
    await edit.save(async ({ state }) => {
      await props.onSubmit(getValues(state));
      setSaved(true);
    });
  };
  const cancel = (): void => {
    edit.discard();
    onCancel?.();
  };
  const setInput = (field: Field, value: Input): void => {
    setSaved(false);
    edit.update((before) => ({ ...before, draft: { ...before.draft, [field.name]: value } }));
  };
  const renderField = (field: Field): JSX.Element => {
    const initial = getInitialInput(field, stored);
    const input = draft[field.name];
    const isKept = field.isSensitive && stored !== undefined && form.update === 'merge';
    const storedSecret = needsSecretAgain(form, field, stored) ? 'lost' : isKept ? 'kept' : undefined;
    return (
      <FieldControl
        key={field.name}
        field={field}
        input={input === undefined ? initial : input}
        isUnset={initial === ''}
        storedSecret={isClearedWithIndicator(field, stored, draft) ? 'cleared' : storedSecret}
        typed={typed[field.name] ?? ''}
        onInput={(value) => setInput(field, value)}
        onType={(text) => edit.update((before) => ({ ...before, typed: { ...before.typed, [field.name]: text } }))}
      />
    );
  };
  const renderValue = (key: string, value: unknown): JSX.Element | undefined => {
    const field = form.fields.find((one) => one.name === key && one.choicesPath !== '');
    return field && <ChoiceLabels field={field} value={value} />;
  };
  const isFirst = (field: Field): boolean =>
    field.isCommon || field.name in presets || needsSecretAgain(form, field, stored);
  const others = fields.filter((field) => !isFirst(field));
  return (
    <div class="generated">
      <ActionForm
        submitLabel={props.submitLabel}
        isAllowed={savePath === undefined || can(savePath, 'update')}
        onSubmit={submit}
        {...(onCancel === undefined ? {} : { onCancel: cancel })}
      >
        {nameField === undefined ? null : (
          <TextField
            {...nameField}
            name="resource-name"
            value={name}
            isMono
            required
            autoFocus
            onInput={(text) => edit.update((before) => ({ ...before, name: text }))}
          />
        )}
        {props.selection === undefined ? null : (
          <SelectField
            {...props.selection}
            name="choice"
            value={choice}
            onChange={(value) => edit.update((before) => ({ ...before, choice: value }))}
          />
        )}
        {fields.filter(isFirst).map(renderField)}
        {others.length === 0 ? null : (
          <Disclosure title={`More settings (${others.length})`} render={() => others.map(renderField)} />
        )}
        {declare === undefined ? null : (
          <Disclosure
            title="Cluster file"
            render={() => <Preview declare={() => declare(getValues(unknownState))} />}
          />
        )}
        <EditStatus
          edit={edit}
          renderChanges={(before, after) => (
            <FieldDiff
              title="Newer changes to these fields"
              headings={['Before', 'Now']}
              before={pickReadableValues(form, before)}
              after={pickTheirValues(form, before, after)}
              renderValue={renderValue}
              isPublic
            />
          )}
        />
      </ActionForm>
      {isSaved && savedMessage !== undefined ? (
        <p class="verdict" role="status">
          {savedMessage}
        </p>
      ) : null}
    </div>
  );
}

function keepNewer(sent: FormInput, { draft, ...rest }: FormInput): FormInput {
  return {
    ...rest,
    draft: Object.fromEntries(Object.entries(draft).filter(([key, input]) => input !== sent.draft[key])),
  };
}

/** Collapsed section whose content is rendered only while it is open. */
export function Disclosure(props: { readonly title: string; readonly render: () => ComponentChildren }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{props.title}</summary>
      {isOpen ? <div>{props.render()}</div> : null}
    </details>
  );
}

function Preview({ declare }: { readonly declare: () => ClusterFileEntry | undefined }): JSX.Element {
  try {
    const entry = declare();
    if (entry !== undefined) return <ClusterFile entries={[entry]} />;
    return <p class="muted">A cluster file cannot declare this resource by itself, because its ID is generated.</p>;
  } catch (error) {
    return <p class="error">{toApiError(error).message}</p>;
  }
}

interface ClusterFileProps {
  readonly entries: readonly ClusterFileEntry[];
  readonly fileName?: string;
}

export function ClusterFile({ entries, fileName = 'cluster.yaml' }: ClusterFileProps): JSX.Element {
  const command = formatCommand('apply', useSession().namespace, words`-f ${fileName}`);
  const yaml = formatClusterFile(entries);
  const omitted = [...new Set(entries.flatMap(({ omittedSecrets = [] }) => omittedSecrets))];
  return (
    <figure class="cluster-file">
      <pre tabIndex={0} aria-label="Cluster file YAML">
        {yaml}
      </pre>
      {omitted.length === 0 ? null : (
        <p class="muted">
          The file omits these secrets, because no read tells whether they are set: {omitted.join(', ')}. To declare
          one, add it as <code>{'{ env: VARIABLE }'}</code>.
        </p>
      )}
      <figcaption class="title">
        <small>
          For <code>{command}</code>
        </small>
        <span class="buttons">
          <CopyButton text={yaml} name="the cluster file" />
          <button type="button" class="quiet" onClick={() => downloadFile(fileName, new Blob([yaml]))}>
            Download
          </button>
        </span>
      </figcaption>
    </figure>
  );
}
