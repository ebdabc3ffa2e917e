import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import { type Choice, ChoicePicker, useChoices } from './choice-picker.tsx';
import type { Input } from './draft.ts';
import { capitalize, type Field, formatLabel } from './schema.ts';

interface FieldControlProps {
  readonly field: Field;
  readonly input: Input;
  /** True if the field had no value when the form was opened, so that the server's default applies. */
  readonly isUnset: boolean;
  /** For a sensitive field of an existing resource: what an empty input does to the stored secret. */
  readonly storedSecret: 'kept' | 'lost' | 'cleared' | undefined;
  /** For a picker, the text that was typed but not yet added. */
  readonly typed: string;
  readonly onInput: (input: Input) => void;
  readonly onType: (text: string) => void;
}

interface ControlProps extends FieldControlProps {
  readonly id: string;
}

/** Renders the label, control and description of one generated field. */
export function FieldControl(props: FieldControlProps): JSX.Element {
  const { field, input, isUnset, storedSecret, onInput } = props;
  const id = useId();
  const label = formatLabel(field.name);
  const hint = <small id={`${id}-hint`}>{describeField(props)}</small>;
  if (field.type === 'boolean' && !isUnset)
    return (
      <div class="field check">
        <input
          id={id}
          type="checkbox"
          checked={input === 'true'}
          aria-describedby={`${id}-hint`}
          onChange={(event) => onInput(String(event.currentTarget.checked))}
        />
        <label for={id}>{label}</label>
        {hint}
      </div>
    );
  if (typeof input === 'object' && input !== null)
    return (
      <fieldset class="field" aria-describedby={`${id}-hint`}>
        <legend>{label}</legend>
        {field.choicesPath === '' ? (
          <TextList {...props} items={input} />
        ) : (
          <ChoicePicker field={field} items={input} text={props.typed} onChange={onInput} onType={props.onType} />
        )}
        {hint}
      </fieldset>
    );
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {field.choicesPath === '' ? <ScalarControl {...props} id={id} /> : <ListedControl {...props} id={id} />}
      {hint}
      {storedSecret === 'lost' ? (
        <label class="option">
          <input
            type="checkbox"
            checked={input === null}
            onChange={(event) => onInput(event.currentTarget.checked ? null : '')}
          />
          Remove the stored value
        </label>
      ) : null}
    </div>
  );
}

function describeField({ field, input, storedSecret }: FieldControlProps): string {
  const description = capitalize(field.description).replace(/\.$/, '');
  const notes = [
    description === formatLabel(field.name) ? '' : description,
    field.type === 'list' && typeof input === 'string' ? 'Separate values with commas' : '',
    field.type === 'map' ? 'One key=value on each line, or a JSON object' : '',
    field.type === 'object' ? 'A JSON object' : '',
    storedSecret === 'kept' ? 'Leave empty to keep the stored value' : '',
    storedSecret === 'lost' ? 'The stored value cannot be read, so enter it again to keep it' : '',
    storedSecret === 'cleared' ? 'Saving removes the stored value' : '',
  ];
  return notes.filter((note) => note !== '').join('. ');
}

const booleanChoices: readonly Choice[] = [
  { key: 'true', label: 'Yes' },
  { key: 'false', label: 'No' },
];

function ScalarControl(props: ControlProps): JSX.Element {
  const { id, field, input, onInput } = props;
  if (field.type === 'boolean') return <Select {...props} choices={booleanChoices} />;
  if (field.allowed.length > 0 && !field.isOpen)
    return <Select {...props} choices={field.allowed.map((key) => ({ key, label: key }))} />;
  const text = typeof input === 'string' ? input : '';
  const shared = {
    id,
    value: text,
    required: field.isRequired,
    disabled: input === null,
    spellcheck: false,
    'aria-describedby': `${id}-hint`,
    onInput: (event: { readonly currentTarget: { readonly value: string } }) => onInput(event.currentTarget.value),
  };
  // A single-line input would drop the line breaks of a stored value.
  if (field.isMultiline || field.type === 'map' || field.type === 'object' || text.includes('\n'))
    return <textarea {...shared} class={field.isSensitive ? 'mono masked' : 'mono'} rows={countRows(text)} />;
  // `new-password` stops the browser from filling in the user's own password.
  if (field.isSensitive) return <input {...shared} type="password" class="mono" autocomplete="new-password" />;
  return (
    <>
      <input
        {...shared}
        type="text"
        class="mono"
        autocomplete="off"
        list={`${id}-values`}
        placeholder={field.type === 'duration' ? 'such as 30m, 24h or 90d' : ''}
      />
      {field.isOpen ? (
        <datalist id={`${id}-values`}>
          {field.allowed.map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      ) : null}
    </>
  );
}

function countRows(text: string): number {
  return Math.min(10, Math.max(2, text.split('\n').length));
}

function Select(props: ControlProps & { readonly choices: readonly Choice[] }): JSX.Element {
  const { id, field, input, isUnset, choices, onInput } = props;
  const value = typeof input === 'string' ? input : '';
  const listed = choices.filter(({ key }) => key !== '');
  const unlisted = value === '' || listed.some(({ key }) => key === value) ? [] : [{ key: value, label: value }];
  const none = field.choicesPath !== '' || field.isRequired ? 'Select …' : 'Default';
  return (
    <select
      id={id}
      value={value}
      required={field.isRequired}
      aria-describedby={`${id}-hint`}
      onChange={(event) => onInput(event.currentTarget.value)}
    >
      {isUnset || listed.length < choices.length ? <option value="">{none}</option> : null}
      {[...unlisted, ...listed].map(({ key, label }) => (
        <option key={key} value={key}>
          {label}
        </option>
      ))}
    </select>
  );
}

/** Maximum number of values offered for selection. Above it, the user enters an ID. */
const choicesMax = 500;

function ListedControl(props: ControlProps): JSX.Element {
  const choices = useChoices(props.field);
  return choices?.length === 0 || (choices?.length ?? 0) > choicesMax ? (
    <ScalarControl {...props} />
  ) : (
    <Select {...props} choices={choices ?? []} />
  );
}

type ListProps = FieldControlProps & { readonly items: readonly string[] };

/** Edits a list whose elements may contain commas and line breaks, such as SQL statements. */
function TextList({ field, items, onInput }: ListProps): JSX.Element {
  const shown = items.length === 0 ? [''] : items;
  return (
    <>
      {shown.map((item, index) => (
        <textarea
          key={index}
          class="mono"
          aria-label={`${formatLabel(field.name)} ${index + 1}`}
          rows={countRows(item)}
          spellcheck={false}
          value={item}
          onInput={(event) => onInput(shown.with(index, event.currentTarget.value))}
        />
      ))}
      {shown.at(-1) === '' ? null : (
        <button type="button" class="quiet" onClick={() => onInput([...shown, ''])}>
          Add another
        </button>
      )}
    </>
  );
}
