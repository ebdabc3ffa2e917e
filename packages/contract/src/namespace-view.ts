import { type NamespaceId, rootNamespace } from './ids.ts';

/** A namespace's position in the tree of namespaces. It never changes. */
export interface NamespaceView {
  readonly id: NamespaceId;
  /** Path from the root namespace with a trailing slash, such as `team/dev/`. Empty for the root namespace. */
  readonly path: string;
  /** Ids of the enclosing namespaces, starting with the root namespace and ending with the parent. */
  readonly ancestors: readonly NamespaceId[];
}

export const rootNamespaceView: NamespaceView = { id: rootNamespace, path: '', ancestors: [] };
