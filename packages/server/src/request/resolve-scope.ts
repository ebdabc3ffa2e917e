import { LockstepError } from '@lockstep/contract/errors';
import { NamespaceId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { type Token, getTokenNamespace } from '@lockstep/auth/token/lookup';
import { clusterMounts } from '@lockstep/storage/mounts';
import { findChildNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { namespaceCountKey } from '@lockstep/engine-system/namespaces/keys';
import { parseLeaseIdSuffix } from '@lockstep/engine-system/leases/keys';
import { responseWrappingPolicyName } from '@lockstep/policy/built-in';
import type { ApiRequest } from './api-request.ts';
import type { Host } from './host.ts';
import { type Scope, type ScopedRequest, findScope, getRecordScope, isWithin, rootScope } from './scope.ts';
import { findAnyToken, findValidToken } from './authenticate.ts';
import { isPublicWrappingToken } from './public-wrapping.ts';

/** The listener rewrites `PATH?help=1` to this prefix followed by `PATH`, which may start with a namespace. */
const helpPrefix = 'sys/internal/help/';
const legacyUnwrapPath = 'cubbyhole/response';
const callerTokenPaths = /^auth\/token\/(?:lookup|renew|revoke)-self$/;
const tokenValuePaths = /^auth\/token\/(?:lookup|renew|revoke|revoke-orphan)$/;
/** The prefix of a revocation may be a complete lease id. */
const leaseIdPaths = /^sys\/(?:leases\/)?(?:lookup|renew|revoke|revoke-prefix|revoke-force)(?:\/(.+))?$/;

/**
 * Resolves the namespace of a request from its header and the first segments of its path. Call it after `confirmRead`.
 * Does not check whether the namespace is locked or being deleted; see `requireAvailableScope`.
 *
 * @throws {LockstepError} `not-found` if the header names no namespace.
 */
export function resolveRequestScope(host: Host, request: ApiRequest, nowMs: number): ScopedRequest {
  const selected = resolveHeader(host, request.namespace);
  if (host.state(clusterMounts.namespace).get(namespaceCountKey) === undefined) return { ...request, scope: selected };
  const kept = request.path.startsWith(helpPrefix) ? helpPrefix : '';
  const { scope, path } = descendByPath(host, selected, request.path.slice(kept.length));
  const scoped = {
    ...request,
    ...relocateExpectedMount(request, scope.path.slice(selected.path.length)),
    scope,
    path: kept + path,
  };
  const owner = findOwnerScope(host, scoped, nowMs);
  return owner === undefined ? scoped : { ...scoped, scope: owner };
}

/** Reports whether an `X-Vault-Namespace` value selects the root namespace. */
export function isRootNamespaceHeader(header: string | undefined): boolean {
  return header === undefined || /^\/*(?:root\/*)?$/.test(header);
}

/** Follows the first segments of `path` for as long as they name child namespaces. Returns the rest of the path. */
export function descendByPath(
  host: Pick<Host, 'state'>,
  from: Scope,
  path: string,
): { readonly scope: Scope; readonly path: string } {
  const [name = ''] = path.split('/', 1);
  const child = findChildNamespace(host.state(clusterMounts.namespace), from.id, name);
  return child === undefined
    ? { scope: from, path }
    : descendByPath(host, getRecordScope(child), path.slice(name.length + 1));
}

function resolveHeader(host: Host, header = ''): Scope {
  if (isRootNamespaceHeader(header)) return rootScope;
  const { scope, path } = descendByPath(
    host,
    rootScope,
    header
      .split('/')
      .filter((name) => name !== '')
      .join('/'),
  );
  if (path !== '')
    throw new LockstepError('not-found', 'namespace not found', { hint: `namespace "${header}" does not exist` });
  return scope;
}

/** Removes the namespace's path from the `mount` field of a typed RPC. A mount that ends inside that path matches none. */
function relocateExpectedMount({ expectedMount }: ApiRequest, prefix: string): Pick<ApiRequest, 'expectedMount'> {
  return expectedMount === undefined
    ? {}
    : { expectedMount: { ...expectedMount, path: expectedMount.path.slice(prefix.length) } };
}

/**
 * Returns the namespace of the token or lease that a request acts on. As in OpenBao, the request is authorized, audited
 * and handled there, so no handler has to cross a namespace. A namespace that the caller's token cannot reach is
 * ignored, and the token or lease then looks unknown.
 */
function findOwnerScope(host: Host, request: ScopedRequest, nowMs: number): Scope | undefined {
  if (request.token === undefined) return undefined;
  const namespace = findOwnerNamespace(request, (token) => findAnyToken(host, token, nowMs));
  const owner = namespace === undefined || namespace === request.scope.id ? undefined : findScope(host, namespace);
  if (owner === undefined) return undefined;
  const caller = findValidToken(host, request.token, nowMs);
  return caller !== undefined && isWithin(owner, getTokenNamespace(caller)) ? owner : undefined;
}

function findOwnerNamespace(
  request: ApiRequest,
  findToken: (token: Secret) => Token | undefined,
): NamespaceId | undefined {
  const lease = request.operation === 'write' ? leaseIdPaths.exec(request.path) : null;
  if (lease !== null) return parseLeaseIdSuffix(lease[1] ?? getText(request, 'lease_id'));
  const named = findNamedToken(request);
  const token = named === undefined ? undefined : findToken(named);
  // An unwrap moves only if the caller's own token is the wrapping token.
  if (request.path === 'sys/wrapping/unwrap' && token?.policies.includes(responseWrappingPolicyName) !== true)
    return undefined;
  // A public wrapping token has its cubbyhole in the root namespace, whichever namespace issued it.
  if (request.path === legacyUnwrapPath && !isPublicWrappingToken(token)) return undefined;
  return token === undefined ? undefined : getTokenNamespace(token);
}

function findNamedToken(request: ApiRequest): Secret | undefined {
  if (callerTokenPaths.test(request.path) || ['sys/wrapping/unwrap', legacyUnwrapPath].includes(request.path))
    return request.token;
  if (!tokenValuePaths.test(request.path)) return undefined;
  const value = getText(request, 'token');
  return value === '' ? request.token : Secret.fromText(value);
}

function getText({ data }: ApiRequest, name: string): string {
  const value = data[name];
  return typeof value === 'string' ? value : '';
}
