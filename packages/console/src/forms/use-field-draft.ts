import { useState } from 'preact/hooks';
import { useDraft } from './use-draft.ts';

type Values = { readonly [name: string]: string };

export interface FieldDraft {
  readonly isUnsent: boolean;
  /** Returns the properties of a text field. */
  readonly text: (
    name: string,
    initial?: string,
  ) => { readonly value: string; readonly onInput: (value: string) => void };
  /**
   * Returns the properties of a selection. It is kept with the text, and is no unsaved input by itself. `initial` is
   * kept too, so that the text does not move to another choice when the default changes.
   */
  readonly choice: (
    name: string,
    initial?: string,
  ) => { readonly value: string; readonly onChange: (value: string) => void };
  /** Stops keeping the input, as after it was sent. The fields still show it. */
  readonly release: () => void;
  /** Also resets the values, for a dialog that can open again. */
  readonly discard: () => void;
}

/** Keeps the unsent input of a form that edits no stored object. For `key`, see {@link useDraft}. */
export function useFieldDraft(key: string): FieldDraft {
  const draft = useDraft<Values>(key);
  const [values, setValues] = useState(draft.value ?? {});
  const initialChoices = new Map<string, string>();
  const change = (name: string, value: string, isKept: boolean): void => {
    const changed = { ...Object.fromEntries(initialChoices), ...values, ...draft.get(), [name]: value };
    setValues(changed);
    const hasText = Object.entries(changed).some(([key, text]) => text !== '' && !initialChoices.has(key));
    if (isKept) draft.set(hasText ? changed : undefined);
  };
  return {
    isUnsent: draft.value !== undefined,
    text: (name, initial = '') => ({ value: values[name] ?? initial, onInput: (value) => change(name, value, true) }),
    choice: (name, initial = '') => {
      initialChoices.set(name, initial);
      return { value: values[name] ?? initial, onChange: (value) => change(name, value, draft.get() !== undefined) };
    },
    release: () => draft.set(undefined),
    discard: () => {
      draft.set(undefined);
      setValues({});
    },
  };
}
