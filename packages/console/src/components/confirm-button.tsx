import type { ProposedChange } from '@lockstep/reports/access-reports';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ImpactCheck } from '../reports/impact.tsx';
import { ActionForm, Dialog, TextField } from './forms.tsx';

interface ConfirmProps {
  readonly label: string;
  readonly question: string;
  /** Text that the user must type to confirm, for an action that destroys data. */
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

/** Asks for confirmation. The dialog stays open and shows the error if the action fails. */
export function ConfirmDialog(props: ConfirmProps & { readonly onClose: () => void }): JSX.Element {
  const { label, confirmation, change, isDangerous = true, onClose } = props;
  const [isReady, setReady] = useState(change === undefined);
  return (
    <Dialog title={props.question} onClose={onClose}>
      {props.children === undefined ? null : <p>{props.children}</p>}
      {change === undefined ? null : <ImpactCheck change={change} onSettled={() => setReady(true)} />}
      <ActionForm
        submitLabel={label}
        isDangerous={isDangerous}
        isReady={isReady}
        onCancel={onClose}
        onSubmit={async (field) => {
          if (confirmation !== undefined && field('confirmation').trim() !== confirmation)
            throw new Error(`Type ${confirmation} to confirm.`);
          await props.onConfirm(field);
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
