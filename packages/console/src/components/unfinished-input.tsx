import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { useSession } from '../api/session.ts';
import { DraftContext } from '../forms/use-draft.ts';
import { parseHashRoute, reloadPage, selectNamespace } from '../router.ts';
import { ConfirmButton } from './confirm-button.tsx';
import { CopyButton } from './masked-value.tsx';

/**
 * Leads to the oldest unsaved input on another page, or discards it. After the return, the input can be copied or
 * discarded, because its page may no longer show the form, as when its object was deleted.
 */
export function UnfinishedInput(): JSX.Element | null {
  const { drafts, notify } = useContext(DraftContext);
  const { namespace } = useSession();
  const [returnedId, setReturnedId] = useState<string>();
  if (returnedId !== undefined && !drafts.has(returnedId)) setReturnedId(undefined);
  const isHere = (one: { readonly namespace: string; readonly link: string }): boolean =>
    one.namespace === namespace && one.link === location.hash;
  const elsewhere = [...drafts].find(([, one]) => !isHere(one));
  const returned = [...drafts].find(([id, one]) => id === returnedId && isHere(one));
  const entry = returned ?? elsewhere;
  if (entry === undefined) return null;
  const [id, draft] = entry;
  const { section, parts } = parseHashRoute(draft.link);
  const page = [section || 'home', ...parts].join('/');
  const openPage = ([otherId, other]: typeof entry): void => {
    setReturnedId(otherId);
    selectNamespace(other.namespace, other.link);
  };
  const discard = async (): Promise<void> => {
    drafts.delete(id);
    notify();
    // A form that is shown has its own copy of the input.
    if (returned !== undefined) reloadPage();
  };
  return (
    <>
      {returned === undefined ? null : (
        <CopyButton label="Copy unfinished input" text={() => drafts.get(id)?.format() ?? ''} />
      )}
      {elsewhere === undefined ? null : (
        <button type="button" class="quiet" onClick={() => openPage(elsewhere)}>
          Return to unfinished input
        </button>
      )}
      <ConfirmButton label="Discard unfinished input" question={`Discard your input at ${page}?`} onConfirm={discard}>
        What you entered on that page{draft.namespace === '' ? '' : ` of the namespace ${draft.namespace}`} is not
        saved, and cannot be restored.
      </ConfirmButton>
    </>
  );
}
