import type { ComponentChildren, JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { ClearErrorContext } from '../components/forms.tsx';
import type { Edit } from './use-edit.ts';

interface EditStatusProps<Stored, Input> {
  readonly edit: Edit<Stored, Input>;
  /** Shows another person's changes, with secret values masked. */
  readonly renderChanges: (before: Stored, after: Stored) => ComponentChildren;
}

/**
 * Reports restored input and a conflict. It belongs inside the form, which then cannot be submitted until the user has
 * agreed to undo the other person's change.
 */
export function EditStatus<Stored, Input>({ edit, renderChanges }: EditStatusProps<Stored, Input>): JSX.Element {
  const { conflict, isDirty } = edit;
  const [isRestored, setRestored] = useState(isDirty);
  if (isRestored && !isDirty) setRestored(false);
  const clearError = useContext(ClearErrorContext);
  const discard = (): void => {
    edit.discard();
    clearError();
  };
  return (
    <>
      {isRestored ? <p class="waiting">This form has the input that you left unsaved.</p> : null}
      {conflict === undefined ? null : (
        <section class="conflict" aria-label="Conflict">
          {renderChanges(conflict.before, conflict.after)}
          {conflict.conflicts.length === 0 ? null : (
            <label key={conflict} class="option">
              <input type="checkbox" required />
              Replace the newer change
            </label>
          )}
          {conflict.mayBeReplaced === true ? (
            <label key={conflict.after} class="option">
              <input type="checkbox" required />
              Save to the object that now has this name
            </label>
          ) : null}
        </section>
      )}
      {isRestored || conflict !== undefined ? (
        <button type="button" class="quiet" onClick={discard}>
          Discard my input
        </button>
      ) : null}
    </>
  );
}
