import { type ComponentChildren, type Context, createContext, type JSX } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ErrorMessage } from './notices.tsx';
import { useAction } from './action.tsx';
import { ServerWarnings } from './server-warnings.tsx';

interface TextFieldProps {
  readonly name: string;
  readonly label: string;
  readonly type?: 'text' | 'password';
  readonly value?: string;
  readonly hint?: string;
  readonly autocomplete?: 'current-password' | 'new-password';
  readonly isMono?: boolean;
  readonly required?: boolean;
  readonly autoFocus?: boolean;
  readonly onInput?: (value: string) => void;
}

export function TextField({
  name,
  label,
  hint,
  value,
  isMono = false,
  type = 'text',
  onInput,
  ...input
}: TextFieldProps): JSX.Element {
  const id = useId();
  const inputRef = useRef<HTMLInputElement>(null);
  // Browsers honor `autofocus` only once per page load. A deferred effect could take the focus while the user types.
  useLayoutEffect(() => {
    if (input.autoFocus === true) inputRef.current?.focus();
  }, []);
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <input
        {...input}
        ref={inputRef}
        {...(type === 'password' ? { type } : { type: 'text' })}
        id={id}
        name={name}
        defaultValue={value ?? ''}
        class={isMono ? 'mono' : ''}
        autocomplete={input.autocomplete ?? 'off'}
        spellcheck={false}
        onInput={(event) => onInput?.(event.currentTarget.value)}
        {...(hint === undefined ? {} : { 'aria-describedby': `${id}-hint` })}
      />
      {hint === undefined ? null : <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface TextAreaFieldProps
  extends Pick<TextFieldProps, 'name' | 'label' | 'hint' | 'required' | 'value' | 'onInput'> {
  /** Masks the text unless the field has the focus. */
  readonly isMasked?: boolean;
}

export function TextAreaField({ label, hint, isMasked = false, onInput, ...input }: TextAreaFieldProps): JSX.Element {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <textarea
        {...input}
        id={id}
        class={isMasked ? 'mono masked' : 'mono'}
        rows={5}
        onInput={(event) => onInput?.(event.currentTarget.value)}
        spellcheck={false}
        {...(hint === undefined ? {} : { 'aria-describedby': `${id}-hint` })}
      />
      {hint === undefined ? null : <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface SelectFieldProps {
  readonly name: string;
  readonly label: string;
  readonly value?: string;
  readonly choices: readonly { readonly value: string; readonly label: string }[];
  readonly onChange?: (value: string) => void;
}

/** A value that is not among the choices stays selected, because the browser would silently select another. */
export function SelectField({ name, label, value = '', choices, onChange }: SelectFieldProps): JSX.Element {
  const id = useId();
  const isOffered = value === '' || choices.some((choice) => choice.value === value);
  const options = isOffered ? choices : [...choices, { value, label: `${value} (no longer offered)` }];
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select id={id} name={name} onChange={(event) => onChange?.(event.currentTarget.value)}>
        {options.map((choice) => (
          <option key={choice.value} value={choice.value} selected={choice.value === value || undefined}>
            {choice.label}
          </option>
        ))}
      </select>
    </div>
  );
}

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  readonly isWide?: boolean;
  /** True if it shows the result of the latest action. Other dialogs omit the warnings of earlier changes. */
  readonly isResult?: boolean;
  /** True if `onClose` would discard input. Escape then leaves the dialog open. */
  readonly hasInput?: boolean;
}

/** Native modal dialog, which traps focus, closes on Escape and hides the page from screen readers. */
export function Dialog({
  title,
  onClose,
  children,
  isWide = false,
  isResult = false,
  hasInput = false,
}: DialogProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  const [isCloseRefused, setCloseRefused] = useState(false);
  useLayoutEffect(() => {
    markOpener();
    // Browsers do not restore the focus when a dialog is removed from the DOM.
    return () => queueMicrotask(restoreFocus);
  }, []);
  // Escape closes the native dialog. It opens again if `onClose` keeps it rendered.
  useLayoutEffect(() => {
    if (dialog.current?.open === false) dialog.current.showModal();
  });
  const close = (): void => {
    // Closing would not stop a request that has been sent, and would hide its result.
    if (dialog.current?.querySelector('form[data-busy]')) return dialog.current.showModal();
    if (!hasInput) return onClose();
    dialog.current?.showModal();
    setCloseRefused(true);
  };
  return (
    <dialog ref={dialog} class={isWide ? 'wide' : undefined} aria-labelledby={id} onClose={close}>
      <h2 id={id}>{title}</h2>
      <ServerWarnings omitsEarlierChanges={!isResult} />
      {children}
      {isCloseRefused && hasInput ? <p role="status">To discard your input, select "Cancel".</p> : null}
    </dialog>
  );
}

/** Marks the focused control. A dialog that follows another one finds none, and so keeps the first one's opener. */
function markOpener(): void {
  const focused = document.activeElement;
  if (focused === null || focused.matches('body, dialog, dialog *')) return;
  document.querySelector('[data-opener]')?.removeAttribute('data-opener');
  focused.setAttribute('data-opener', '');
}

function restoreFocus(): void {
  if (document.querySelector('dialog[open]') !== null) return;
  const opener = document.querySelector<HTMLElement>('[data-opener]');
  opener?.removeAttribute('data-opener');
  (opener ?? document.querySelector('main'))?.focus({ preventScroll: true });
}

interface ActionFormProps {
  readonly submitLabel: string;
  /** Receives a getter for field values. If it throws, the form shows the error and keeps its input. */
  readonly onSubmit: (field: (name: string) => string) => Promise<void>;
  readonly onCancel?: () => void;
  readonly isDangerous?: boolean;
  /** False if the token's policies do not allow the action. The form then only shows its values. */
  readonly isAllowed?: boolean | undefined;
  /** False while the user must wait for something before submitting. */
  readonly isReady?: boolean;
  readonly children?: ComponentChildren;
}

/** Removes the error of the enclosing form, for a control that makes it obsolete. */
export const ClearErrorContext: Context<() => void> = createContext<() => void>(() => undefined);

export function ActionForm({
  submitLabel,
  onSubmit,
  onCancel,
  isDangerous = false,
  isAllowed = true,
  isReady = true,
  children,
}: ActionFormProps): JSX.Element {
  const { run, isBusy, errorMessage, clearError } = useAction();
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (!isAllowed || !(event.target instanceof HTMLFormElement)) return;
    const form = new FormData(event.target);
    const getField = (name: string): string => {
      const value = form.get(name);
      return typeof value === 'string' ? value : '';
    };
    void run(() => onSubmit(getField));
  };
  // A form that can be cancelled also closes after its request, and would discard the text typed in the meantime.
  const refuseLateText = (event: Event): void => {
    const isOwn = event.target instanceof Element && event.target.closest('form') === event.currentTarget;
    if (isBusy && isOwn && onCancel !== undefined) event.preventDefault();
  };
  return (
    <form onSubmit={submit} onBeforeInput={refuseLateText} data-busy={isBusy || undefined} autocomplete="off">
      <ClearErrorContext.Provider value={clearError}>{children}</ClearErrorContext.Provider>
      <ErrorMessage text={errorMessage} />
      <div class="buttons">
        {isAllowed ? (
          <button type="submit" class={isDangerous ? 'danger' : undefined} disabled={isBusy || !isReady}>
            {submitLabel}
          </button>
        ) : (
          <span class="muted">Your policies do not allow changing this.</span>
        )}
        {onCancel === undefined ? null : (
          <button type="button" class="quiet" disabled={isBusy} onClick={onCancel}>
            Cancel
          </button>
        )}
      </div>
    </form>
  );
}
