import type { Caller } from './engine.ts';

/** The first fact version that stores an author's `name`. */
const authorNameFactVersion = 15;

export interface AuthorNames {
  /** The token's display name. */
  readonly actor: string;
  readonly entityId: string;
  /** `Caller.holderName`, or empty if it says no more than `actor`. */
  readonly name: string;
}

/** Names the caller for the readers of what it writes, who must not learn the principals of an ancestor namespace. */
export function nameAuthor(caller: Caller, factVersion: number): AuthorNames {
  if (caller.isFromOtherNamespace === true) return { actor: '(ancestor namespace)', entityId: '', name: '' };
  const { displayName: actor, entityId, holderName = actor } = caller;
  return { actor, entityId, name: factVersion < authorNameFactVersion || holderName === actor ? '' : holderName };
}
