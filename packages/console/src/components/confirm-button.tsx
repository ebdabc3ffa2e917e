import type { ProposedChange } from '@lockstep/reports/access-reports';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ImpactCheck } from '../reports/impact.tsx';
import { ActionForm, Dialog, TextField } from './forms.tsx';
import { isStale } from '../api/request.ts';
import { toApiError } from '../api/use-query.ts';
import { reloadPage } from '../router.ts';

interface ConfirmProps {
  readonly label: string;
  /** Names the object, such as `Delete web?`. */
  readonly question: string;
  /** The person or service that has the object, such as the holder of a lease. */
  readonly holder?: string;
  /** The object's name, which the user must type before a permanent deletion. */
  readonly confirmation?: string;
  /** The request that `onConfirm` sends. The dialog shows whom it would deny before the user can confirm. */
  readonly change?: ProposedChange;
  readonly isDangerous?: boolean;
  /** Further inputs, whose values `onConfirm` can read. */
  readonly fields?: ComponentChildren;
  readonly onConfirm: (field: (name: string) => string) => Promise<void>;
  readonly children?: ComponentChildren;
}

/** Button that asks before it acts. `name` tells screen readers what it acts on. */
export function ConfirmButton({ name, ...props }: ConfirmProps & { readonly name?: string }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="quiet" aria-label={name && `${props.label} ${name}`} onClick={() => setOpen(true)}>
        {props.label}
      </button>
      {isOpen ? <ConfirmDialog {...props} onClose={() => setOpen(false)} /> : null}
    </>
  );
}

/**
 * Asks for confirmation. The dialog stays open and shows the error if the action fails. It keeps the properties with
 * which it opened, so that a refresh of the page changes neither the question nor the state that `onConfirm` names.
 */
export function ConfirmDialog(
  current: ConfirmProps & { readonly onClose: () => void; readonly hasInput?: boolean },
): JSX.Element {
  const [props] = useState(current);
  const { label, holder = '', confirmation, change, isDangerous = true } = props;
  const [isReady, setReady] = useState(change === undefined);
  const [isOutdated, setOutdated] = useState(false);
  const onClose = (): void => {
    current.onClose();
    if (isOutdated) reloadPage();
  };
  return (
    <Dialog title={props.question} onClose={onClose} hasInput={current.hasInput === true}>
      {holder === '' ? null : (
        <p>
          It is held by <bdi>{holder}</bdi>.
        </p>
      )}
      {props.children === undefined ? null : <p>{props.children}</p>}
      {change === undefined ? null : <ImpactCheck change={change} onSettled={() => setReady(true)} />}
      <ActionForm
        submitLabel={label}
        isDangerous={isDangerous}
        isReady={isReady && !isOutdated}
        onCancel={onClose}
        onSubmit={async (field) => {
          if (confirmation !== undefined && field('confirmation').trim() !== confirmation.trim())
            throw new Error(`Type ${confirmation} to confirm.`);
          await props.onConfirm(field).catch((cause: unknown) => {
            if (!isStale(cause)) throw cause;
            setOutdated(true);
            throw new Error(`${toApiError(cause).message} Cancel to see the current state.`, { cause });
          });
          onClose();
        }}
      >
        {props.fields}
        {confirmation === undefined ? null : (
          <TextField name="confirmation" label={`Type ${confirmation} to confirm`} isMono required />
        )}
      </ActionForm>
    </Dialog>
  );
}
