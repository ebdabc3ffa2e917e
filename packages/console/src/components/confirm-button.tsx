import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ActionForm, Dialog, TextField } from './forms.tsx';

interface ConfirmButtonProps {
  readonly label: string;
  readonly question: string;
  /** Text that the user must type to confirm, for an action that destroys data. */
  readonly confirmation?: string;
  readonly isDangerous?: boolean;
  readonly onConfirm: () => Promise<void>;
  readonly children?: ComponentChildren;
}

/** Button that asks before it acts. The dialog stays open and shows the error if the action fails. */
export function ConfirmButton(props: ConfirmButtonProps): JSX.Element {
  const { label, confirmation, isDangerous = true } = props;
  const [isOpen, setOpen] = useState(false);
  const close = (): void => setOpen(false);
  return (
    <>
      <button type="button" class="quiet" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen ? (
        <Dialog title={props.question} onClose={close}>
          {props.children === undefined ? null : <p>{props.children}</p>}
          <ActionForm
            submitLabel={label}
            isDangerous={isDangerous}
            onCancel={close}
            onSubmit={async (field) => {
              if (confirmation !== undefined && field('confirmation').trim() !== confirmation)
                throw new Error(`Type ${confirmation} to confirm.`);
              await props.onConfirm();
              close();
            }}
          >
            {confirmation === undefined ? null : (
              <TextField name="confirmation" label={`Type ${confirmation} to confirm`} isMono required />
            )}
          </ActionForm>
        </Dialog>
      ) : null}
    </>
  );
}
