import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { formatValue } from '../api/kv.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { formatLoginNames, listEntries } from './resources.ts';
import { type Field, formatLabel } from './schema.ts';

export interface Choice {
  readonly key: string;
  readonly label: string;
}

/** Lists the possible values of a field. Returns undefined while loading, and no values if they cannot be listed. */
export function useChoices({ choicesPath }: Field): readonly Choice[] | undefined {
  const { request } = useSession();
  const [entries] = useQuery(choicesPath, (signal) => listEntries(request, choicesPath, signal));
  if (entries.kind !== 'loaded') return entries.kind === 'loading' ? undefined : [];
  return entries.value
    .filter(({ key }) => choicesPath !== 'sys/policies/acl' || key !== 'root')
    .map((entry) => {
      const logins = formatLoginNames(entry);
      return { key: entry.key, label: logins === '' ? entry.label : `${entry.label} (${logins})` };
    });
}

/** Shows a field's stored value with names in place of its IDs. An ID that cannot be listed stays. */
export function ChoiceLabels({ field, value }: { readonly field: Field; readonly value: unknown }): JSX.Element {
  const labels = new Map<unknown, string>(useChoices(field)?.map(({ key, label }) => [key, label]));
  const getLabel = (key: unknown): unknown => labels.get(key) ?? key;
  return <>{formatValue(Array.isArray(value) ? value.map(getLabel) : getLabel(value))}</>;
}

interface ChoicePickerProps {
  readonly field: Field;
  readonly items: readonly string[];
  /** The text of the search box. The form keeps it with its other input. */
  readonly text: string;
  readonly onChange: (items: readonly string[]) => void;
  readonly onType: (text: string) => void;
}

const suggestionsMax = 6;

/**
 * Edits a list of members or policies. Enter adds the text as it is, so that a partial name never selects another one.
 */
export function ChoicePicker({ field, items, text, onChange, onType }: ChoicePickerProps): JSX.Element {
  const choices = useChoices(field) ?? [];
  const [hasBeenFocused, setFocused] = useState(false);
  const box = useRef<HTMLInputElement>(null);
  // Saving must not silently drop a name that was typed but not added.
  useLayoutEffect(() => {
    box.current?.setCustomValidity(text.trim() === '' ? '' : 'Select a match, press Enter to add this, or clear it.');
  }, [text]);
  const change = (keys: readonly string[]): void => {
    onChange([...new Set(keys)].filter((key) => key !== ''));
    onType('');
    box.current?.focus();
  };
  const addTyped = (typed: string): void => {
    const names = typed.split(',').map((name) => name.trim());
    change([...items, ...names.map((name) => choices.find(({ label }) => label === name)?.key ?? name)]);
  };
  const labels = new Map(choices.map(({ key, label }) => [key, label]));
  const needle = text.trim().toLowerCase();
  const selected = new Set(items);
  const matching = choices.filter(
    ({ key, label }) => hasBeenFocused && !selected.has(key) && label.toLowerCase().includes(needle),
  );
  return (
    <>
      <div class="chips">
        {items.map((key) => (
          <button
            key={key}
            type="button"
            aria-label={`Remove ${labels.get(key) ?? key}`}
            onClick={() => change(items.filter((item) => item !== key))}
          >
            {labels.get(key) ?? key} ×
          </button>
        ))}
      </div>
      <input
        ref={box}
        type="search"
        class="mono"
        aria-label={`Add to ${formatLabel(field.name)}`}
        placeholder={choices.length === 0 ? 'Type a value and press Enter' : 'Search by name'}
        value={text}
        onFocus={() => setFocused(true)}
        onInput={(event) => onType(event.currentTarget.value)}
        onKeyDown={(event) => {
          if (event.key !== 'Enter') return;
          event.preventDefault();
          addTyped(event.currentTarget.value);
        }}
      />
      <Matches matching={matching} onSelect={(key) => change([...items, key])} />
    </>
  );
}

function Matches({
  matching,
  onSelect,
}: {
  readonly matching: readonly Choice[];
  readonly onSelect: (key: string) => void;
}): JSX.Element {
  return (
    <>
      <ul class="rows" aria-label="Matches">
        {matching.slice(0, suggestionsMax).map(({ key, label }) => (
          <li key={key}>
            <button type="button" class="row link" onClick={() => onSelect(key)}>
              <span class="name">{label}</span>
            </button>
          </li>
        ))}
      </ul>
      {matching.length > suggestionsMax ? (
        <small>And {(matching.length - suggestionsMax).toLocaleString()} more.</small>
      ) : null}
    </>
  );
}
