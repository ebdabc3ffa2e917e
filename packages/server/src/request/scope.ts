import type { Call } from '@lockstep/contract/engine';
import type { NamespaceId } from '@lockstep/contract/ids';
import { type NamespaceView, rootNamespaceView } from '@lockstep/contract/namespace-view';
import { getNamespaceMounts, type NamespaceMounts } from '@lockstep/storage/mounts';

/** The namespace in which a request or job runs. A scope is plain data and holds no resources. */
export interface Scope extends NamespaceView {
  readonly mounts: NamespaceMounts;
}

export const rootScope: Scope = createScope(rootNamespaceView);

/** Returns the scope in which a handler runs. */
export function getCallScope({ namespace }: Pick<Call, 'namespace'>): Scope {
  return createScope(namespace);
}

/** Reports whether `scope` is the namespace `ancestor` or one of its descendants. */
export function isWithin(scope: NamespaceView, ancestor: NamespaceId): boolean {
  return scope.id === ancestor || scope.ancestors.includes(ancestor);
}

function createScope({ id, path, ancestors }: NamespaceView): Scope {
  return { id, path, ancestors, mounts: getNamespaceMounts(id) };
}
