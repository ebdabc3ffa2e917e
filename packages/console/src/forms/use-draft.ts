// Keeps unsaved input across navigation and a new login. It can hold secrets, so it stays in the page's memory.
import { type Context, createContext } from 'preact';
import { useContext, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { identifyOwner, type Login } from '../api/login.ts';
import { isWithinNamespace } from '../api/namespace-path.ts';
import { useSession } from '../api/session.ts';
import { useUnloadPrompt } from '../components/use-unload-prompt.ts';
import { parseHashRoute } from '../router.ts';

interface StoredDraft {
  readonly value: unknown;
  /** Returns the input as text that the user can paste. */
  readonly format: () => string;
  readonly namespace: string;
  /** The page on which it was entered. */
  readonly link: string;
  /** See {@link PageStateContext}. */
  readonly pageState: unknown;
}

export interface DraftStore {
  readonly drafts: Map<string, StoredDraft>;
  /** Renders the components that list the drafts. Call it after adding or removing one. */
  readonly notify: () => void;
  /** Drops the user's drafts in all tabs. */
  readonly dropAll: () => void;
  /** Reports whether the user has a draft in any tab. */
  readonly hasAny: () => Promise<boolean>;
}

export const DraftContext: Context<DraftStore> = createContext<DraftStore>({
  drafts: new Map(),
  notify: () => undefined,
  dropAll: () => undefined,
  hasAny: async () => false,
});

/** The state that a page needs to show a form again, such as a guide's step. It is kept with that form's draft. */
export const PageStateContext: Context<unknown> = createContext<unknown>(undefined);

/** Like `useState`, but starts with the state that this page provided to its latest draft, if it has one. */
export function usePageState<T>(initial: T): readonly [T, (value: T) => void] {
  const { drafts } = useContext(DraftContext);
  const { namespace } = useSession();
  return useState(() => {
    const draft = [...drafts.values()].findLast(
      (one) => one.namespace === namespace && one.link === location.hash && one.pageState !== undefined,
    );
    // Only the page with this link provides the state.
    return (draft?.pageState as T | undefined) ?? initial;
  });
}

interface DraftControls<T> {
  /** Undefined while there is no unsaved input. */
  readonly value: T | undefined;
  /** Returns the current value, which may be newer than that of this render. */
  readonly get: () => T | undefined;
  /** Undefined discards the draft, as after a save. */
  readonly set: (value: T | undefined) => void;
}

/** Holds a form's unsaved input. `key` names the form and its object, and is unique within a namespace. */
export function useDraft<T>(key: string, format: (value: T) => string = formatDraft): DraftControls<T> {
  const { drafts, notify } = useContext(DraftContext);
  const { namespace } = useSession();
  const pageState = useContext(PageStateContext);
  const [, setRevision] = useState(0);
  const id = JSON.stringify([namespace, key]);
  // Only the form with this key writes the entry.
  const get = (): T | undefined => drafts.get(id)?.value as T | undefined;
  const set = (value: T | undefined): void => {
    if (value === undefined) drafts.delete(id);
    else
      drafts.set(id, {
        link: location.hash,
        pageState,
        ...drafts.get(id),
        value,
        namespace,
        format: () => format(value),
      });
    setRevision((revision) => revision + 1);
    notify();
  };
  return { value: get(), get, set };
}

export function formatDraft(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value, undefined, 2);
}

/** Returns a function that discards the input on some pages, and on those below them, once their object is deleted. */
export function useDiscardDrafts(): (...links: readonly string[]) => void {
  const { drafts, notify } = useContext(DraftContext);
  const { namespace } = useSession();
  return (...links) => {
    for (const [id, draft] of drafts)
      if (draft.namespace === namespace && links.some((link) => isAtOrBelow(draft.link, link))) drafts.delete(id);
    notify();
  };
}

/** Returns a function that discards the input in a deleted namespace, and in those below it. */
export function useDiscardNamespaceDrafts(): (namespace: string) => void {
  const { drafts, notify } = useContext(DraftContext);
  return (namespace) => {
    for (const [id, draft] of drafts) if (isWithinNamespace(draft.namespace, namespace)) drafts.delete(id);
    notify();
  };
}

function isAtOrBelow(link: string, parentLink: string): boolean {
  const route = parseHashRoute(link);
  const parent = parseHashRoute(parentLink);
  return route.section === parent.section && parent.parts.every((part, index) => route.parts[index] === part);
}

/** Holds the drafts of the last user who logged in. Another user's login replaces them with none. */
export function useDraftStore(login: Login | undefined): DraftStore {
  const [last] = useState<{ owner?: unknown }>({});
  const [otherTabs] = useState(() => new BroadcastChannel('lockstep-drafts'));
  if (login !== undefined) last.owner = identifyOwner(login);
  const { owner } = last;
  const [, setCount] = useState(0);
  // A tab holds this shared lock while it has a draft. Like the session cookie, it needs HTTPS or loopback.
  const lockName = typeof owner === 'string' && 'locks' in navigator ? `lockstep-drafts ${owner}` : undefined;
  const store = useMemo((): DraftStore => {
    const drafts = new Map<string, StoredDraft>();
    const notify = (): void => setCount(drafts.size);
    const dropAll = (): void => {
      drafts.clear();
      notify();
      if (typeof owner === 'string') otherTabs.postMessage(owner);
    };
    const hasAny = async (): Promise<boolean> => {
      if (drafts.size > 0 || lockName === undefined) return drafts.size > 0;
      const { held = [] } = await navigator.locks.query().catch((): LockManagerSnapshot => ({}));
      return held.some(({ name }) => name === lockName);
    };
    return { drafts, dropAll, notify, hasAny };
  }, [owner]);
  otherTabs.onmessage = ({ data }) => {
    if (data !== owner) return;
    store.drafts.clear();
    store.notify();
  };
  // The count may be that of the previous user's drafts.
  useLayoutEffect(store.notify, [store]);
  useSharedLock(store.drafts.size > 0 ? lockName : undefined);
  useUnloadPrompt(() => store.drafts.size > 0);
  return store;
}

/** Holds a Web Lock, which the other tabs can see, while `name` is defined. */
function useSharedLock(name: string | undefined): void {
  useLayoutEffect(() => {
    if (name === undefined) return undefined;
    const { promise, resolve } = Promise.withResolvers<void>();
    // A browser that blocks site data refuses locks. Its tabs share no session either.
    navigator.locks.request(name, { mode: 'shared' }, () => promise).catch(() => undefined);
    return resolve;
  }, [name]);
}
