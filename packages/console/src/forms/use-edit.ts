import { useLayoutEffect, useState } from 'preact/hooks';
import type { Seen, SeenState } from '../api/precondition.ts';
import { isAlreadyCreated, isStale, hasStatus } from '../api/request.ts';
import type { QueryState } from '../api/use-query.ts';
import { formatDraft, useDraft } from './use-draft.ts';

/** A stored object as the page showed it, and the means to read it again. */
export interface EditSource<Stored> {
  readonly seen: Seen<Stored>;
  readonly read: () => Promise<Seen<Stored>>;
  /** Receives the state that the form shows once its input is discarded. See {@link useShownState}. */
  readonly onDiscard?: ((latest: Seen<Stored>) => void) | undefined;
}

export interface Merged<Input> {
  readonly input: Input;
  /** Names of the parts that the other person changed. */
  readonly theirs: readonly string[];
  /** Those of them that saving `input` would undo. */
  readonly conflicts: readonly string[];
  /** True if a conflict has no visible cause, so that the object may have been deleted and created again. */
  readonly mayBeReplaced?: boolean;
}

interface EditOptions<Stored, Input> extends EditSource<Stored> {
  /** See `useDraft`. */
  readonly draftKey: string;
  readonly toInput: (stored: Stored) => Input;
  /** Formats the input for "Copy unfinished input". The default is JSON. */
  readonly formatInput?: (input: Input) => string;
  /** Applies the changes from `base` to `input` to `latest`. */
  readonly merge: (base: Stored, input: Input, latest: Stored) => Merged<Input>;
  /** Whether a creation that finds the object present is merged like a stale edit. */
  readonly mergesCreation?: boolean;
  /** For a form that is still shown after a save: returns the input that was entered after `sent`. */
  readonly keepNewer?: ((sent: Input, input: Input) => Input) | undefined;
}

export interface Edit<Stored, Input> {
  /** The stored object on which the input is based. */
  readonly base: Stored;
  readonly input: Input;
  readonly isDirty: boolean;
  /** Present once a refused save, or the return to unsaved input, has shown that `before` has changed into `after`. */
  readonly conflict:
    | ({ readonly before: Stored; readonly after: Stored } & Pick<Merged<Input>, 'conflicts' | 'mayBeReplaced'>)
    | undefined;
  readonly update: (change: (input: Input) => Input) => void;
  readonly discard: () => void;
  /** Calls `write`, which must send the state as its precondition. After a conflict, merges the input and throws. */
  readonly save: (write: (base: Seen<Stored>) => Promise<unknown>) => Promise<void>;
}

interface Pending<Stored, Input> extends Pick<Edit<Stored, Input>, 'input' | 'conflict'> {
  readonly base: Seen<Stored>;
  /** The page's own read at the time of the last merge. It is not newer than `base`. */
  readonly outdated?: SeenState;
}

/**
 * Edits a stored object. The input is kept together with the state on which it is based, and that state changes only
 * when the user is shown the new one. A later value of `seen` is therefore ignored. Restored input is merged with the
 * first one, because the page's other buttons name its state.
 */
export function useEdit<Stored, Input>(options: EditOptions<Stored, Input>): Edit<Stored, Input> {
  const { read, toInput, merge, keepNewer, formatInput = formatDraft } = options;
  const [opened, setOpened] = useState(options.seen);
  const draft = useDraft<Pending<Stored, Input>>(options.draftKey, ({ input }) => formatInput(input));
  const getPending = (): Pending<Stored, Input> =>
    draft.get() ?? { base: opened, input: toInput(opened.value), conflict: undefined };
  const mergeWith = (latest: Seen<Stored>): Merged<Input> => {
    const { base, input: entered, conflict } = getPending();
    const { input, theirs, ...merged } = merge(base.value, entered, latest.value);
    // The input still replaces what it replaced after an earlier refusal.
    const conflicts = [...new Set([...(conflict?.conflicts ?? []), ...merged.conflicts])];
    const mayBeReplaced = conflict?.mayBeReplaced === true || merged.mayBeReplaced === true;
    draft.set({
      base: latest,
      input,
      conflict: { before: conflict?.before ?? base.value, after: latest.value, conflicts, mayBeReplaced },
      outdated: options.seen.state,
    });
    setOpened(latest);
    return { ...merged, input, theirs, conflicts };
  };
  const mergeRestoredInput = (): void => {
    const restored = draft.get();
    if (restored === undefined || opened.state.tokens.length === 0 || opened.state === restored.outdated) return;
    const { base, conflict } = restored;
    try {
      // Two tokens for the same state differ, so the values are compared.
      if (merge(base.value, toInput(base.value), opened.value).theirs.length > 0) mergeWith(opened);
    } catch {
      // Invalid input cannot be merged. It keeps its state, so the save of the corrected input is refused and merged.
      draft.set({ ...restored, conflict: { before: base.value, conflicts: [], ...conflict, after: opened.value } });
    }
  };
  useLayoutEffect(mergeRestoredInput, []);
  const rebase = (latest: Seen<Stored>): never => {
    const { theirs, conflicts, mayBeReplaced } = mergeWith(latest);
    if (mayBeReplaced === true)
      throw new Error(
        'Not saved: there is a newer change to this, which the form cannot show. ' +
          'It may have a new password or other secret, or may have been deleted and created again.',
      );
    const outcome =
      conflicts.length === 0
        ? 'The form now has that change and your input'
        : `Saving again replaces the newer change to ${conflicts.join(', ')}`;
    // The author is unknown. It may be this user, in another tab or with one of the page's buttons.
    throw new Error(
      `Not saved: there is a newer change to ${theirs.join(', ') || 'this'}. ${outcome}. Review the changes before you save.`,
    );
  };
  /** Stands in for the server's check where a read has no state, as for a plugin. It can miss a concurrent write. */
  const compareWithLatest = async (): Promise<void> => {
    const latest = await read().catch((error: unknown) => (hasStatus(error, 403) ? undefined : Promise.reject(error)));
    const { base, input } = getPending();
    if (latest !== undefined && merge(base.value, input, latest.value).theirs.length > 0) rebase(latest);
  };
  const save: Edit<Stored, Input>['save'] = async (write) => {
    const sent = draft.get();
    const { base, input } = getPending();
    if (base.state.tokens.length === 0) await compareWithLatest();
    try {
      await write(base);
    } catch (error) {
      if (isStale(error) || (options.mergesCreation === true && isAlreadyCreated(error))) rebase(await read());
      throw error;
    }
    if (keepNewer === undefined) return draft.set(undefined);
    const latest = await read().catch((cause: unknown) => {
      throw new Error('The changes are saved, but they could not be read back. Reload the page.', { cause });
    });
    setOpened(latest);
    if (draft.get() === sent) draft.set(undefined);
    else draft.set({ base: latest, input: keepNewer(input, getPending().input), conflict: undefined });
  };
  const { base, input, conflict } = getPending();
  return {
    base: base.value,
    input,
    isDirty: draft.value !== undefined,
    conflict,
    update: (change) => draft.set({ ...getPending(), input: change(getPending().input) }),
    discard: () => {
      draft.set(undefined);
      if (conflict !== undefined) options.onDiscard?.(opened);
    },
    save,
  };
}

/** Returns a page's query with the newer state that its form shows, so that the page's buttons name that state. */
export function useShownState<T>(query: QueryState<T>): readonly [QueryState<T>, (latest: T) => void] {
  const [newer, setNewer] = useState<{ readonly replaced: T; readonly latest: T }>();
  if (query.kind !== 'loaded') return [query, () => undefined];
  const isReplaced = newer !== undefined && newer.replaced === query.value;
  return [
    isReplaced ? { ...query, value: newer.latest } : query,
    (latest) => setNewer({ replaced: query.value, latest }),
  ];
}
