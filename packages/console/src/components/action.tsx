import type { ComponentChildren, JSX } from 'preact';
import { useContext, useRef, useState } from 'preact/hooks';
import { toApiError } from '../api/use-query.ts';
import { WarningContext } from '../api/use-warnings.ts';
import { useErrorFallback } from './action-errors.tsx';
import { ErrorMessage } from './notices.tsx';

interface ActionButtonProps {
  /** If it throws, the error appears beside the button. */
  readonly onAction: () => Promise<unknown>;
  /** The name for screen readers, if the text does not say what the button acts on. */
  readonly label?: string;
  readonly isPrimary?: boolean;
  readonly isReady?: boolean;
  readonly children: ComponentChildren;
}

/** Button outside a form that sends a request. */
export function ActionButton({ onAction, label, isPrimary, isReady = true, children }: ActionButtonProps): JSX.Element {
  const { run, isBusy, errorMessage } = useAction();
  return (
    <>
      <button
        type="button"
        class={isPrimary === true ? undefined : 'quiet'}
        data-action
        aria-label={label}
        aria-disabled={isBusy}
        disabled={!isReady}
        onClick={() => void run(onAction)}
      >
        {children}
      </button>
      <ErrorMessage text={errorMessage} />
    </>
  );
}

interface Action {
  /** Does nothing while an earlier call is running. Never rejects. */
  readonly run: (act: () => Promise<unknown>) => Promise<void>;
  readonly isBusy: boolean;
  readonly errorMessage: string;
  readonly clearError: () => void;
}

/** Runs one action at a time, and keeps its error. */
export function useAction(): Action {
  const { clear } = useContext(WarningContext);
  const [errorMessage, setErrorMessage] = useState('');
  const setFallback = useErrorFallback();
  const [isBusy, setBusy] = useState(false);
  // A second click can arrive before the button is rendered as disabled.
  const isRunning = useRef(false);
  const run: Action['run'] = async (act) => {
    if (isRunning.current) return;
    isRunning.current = true;
    setBusy(true);
    setErrorMessage('');
    setFallback('');
    clear('changes');
    try {
      await act();
    } catch (error) {
      const { message } = toApiError(error);
      setErrorMessage(message);
      setFallback(message);
    }
    isRunning.current = false;
    setBusy(false);
  };
  return { run, isBusy, errorMessage, clearError: () => setErrorMessage('') };
}
