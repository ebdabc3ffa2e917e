import type { Caller } from './engine.ts';

/** Names the caller for the readers of what it writes, who must not learn the principals of an ancestor namespace. */
export function nameAuthor(caller: Caller): { readonly actor: string; readonly entityId: string } {
  if (caller.isFromOtherNamespace === true) return { actor: '(ancestor namespace)', entityId: '' };
  return { actor: caller.displayName, entityId: caller.entityId };
}
