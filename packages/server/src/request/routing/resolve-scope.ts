import { LockstepError } from '@lockstep/contract/errors';
import { clusterMounts } from '@lockstep/storage/mounts';
import { findChildNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { namespaceCountKey } from '@lockstep/engine-system/namespaces/keys';
import type { ApiRequest } from '../api-request.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import { type Scope, type ScopedRequest, getRecordScope, rootScope } from '../scope.ts';

/** The listener rewrites `PATH?help=1` to this prefix followed by `PATH`, which may start with a namespace. */
const helpPrefix = 'sys/internal/help/';

/**
 * Resolves the namespace of a request from its header and the first segments of its path. Call it after `confirmRead`.
 * Does not check whether the namespace is locked or being deleted; see `requireAvailableScope`.
 *
 * @throws {LockstepError} `not-found` if the header names no namespace.
 */
export function resolveRequestScope(runtime: StateReader, request: ApiRequest): ScopedRequest {
  const selected = resolveHeader(runtime, request.namespace);
  if (runtime.state(clusterMounts.namespace).get(namespaceCountKey) === undefined)
    return { ...request, scope: selected };
  const kept = request.path.startsWith(helpPrefix) ? helpPrefix : '';
  const { scope, path } = descendByPath(runtime, selected, request.path.slice(kept.length));
  return {
    ...request,
    ...relocateExpectedMount(request, scope.path.slice(selected.path.length)),
    scope,
    path: kept + path,
  };
}

/** Reports whether an `X-Vault-Namespace` value selects the root namespace. */
export function isRootNamespaceHeader(header: string | undefined): boolean {
  return header === undefined || /^\/*(?:root\/*)?$/.test(header);
}

/** Follows the first segments of `path` for as long as they name child namespaces. Returns the rest of the path. */
export function descendByPath(
  runtime: Pick<StateReader, 'state'>,
  from: Scope,
  path: string,
): { readonly scope: Scope; readonly path: string } {
  const [name = ''] = path.split('/', 1);
  const child = findChildNamespace(runtime.state(clusterMounts.namespace), from.id, name);
  return child === undefined
    ? { scope: from, path }
    : descendByPath(runtime, getRecordScope(child), path.slice(name.length + 1));
}

function resolveHeader(runtime: StateReader, header = ''): Scope {
  if (isRootNamespaceHeader(header)) return rootScope;
  const { scope, path } = descendByPath(
    runtime,
    rootScope,
    header
      .split('/')
      .filter((name) => name !== '')
      .join('/'),
  );
  if (path !== '')
    throw new LockstepError('not-found', 'namespace not found', {
      subcode: 'unknown-namespace',
      hint: `namespace "${header}" does not exist`,
    });
  return scope;
}

/**
 * Removes the namespace's path from the `mount` field of a typed RPC. A mount that ends inside that path matches none.
 */
function relocateExpectedMount({ expectedMount }: ApiRequest, prefix: string): Pick<ApiRequest, 'expectedMount'> {
  return expectedMount === undefined
    ? {}
    : { expectedMount: { ...expectedMount, path: expectedMount.path.slice(prefix.length) } };
}
