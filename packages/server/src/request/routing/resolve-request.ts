import { getTokenNamespace } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { NamespaceId, TimeMs } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { mountsKey } from '@lockstep/engine-system/keys';
import { parseLeaseIdSuffix } from '@lockstep/engine-system/leases/keys';
import { namespaceCountKey } from '@lockstep/engine-system/namespaces/keys';
import { responseWrappingPolicyName } from '@lockstep/policy/built-in';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { ApiRequest } from '../api-request.ts';
import { findAnyToken, findValidToken } from '../authorize/authenticate.ts';
import { canonicalizeRequestTarget } from './canonicalize.ts';
import type { Authorizer, MountRouter, TokenVerifier } from '../runtime-interfaces.ts';
import { isPublicWrappingToken } from '../wrapping/public-wrapping.ts';
import { resolveMount } from './resolve-mount.ts';
import { resolveRequestScope } from './resolve-scope.ts';
import { type Scope, type ScopedRequest, findScope, getRoutingState, isWithin } from '../scope.ts';
import type { Resolution, ResolvedRoute, ParseResult, CanonicalRequestTarget } from '../resolution.ts';
import { expectMountUnchanged } from '@lockstep/engine-system/mount-expectation';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { TransactionExpectation } from '../../apply/transaction.ts';

/**
 * Resolves a request's namespace and route. Call it after `confirmRead`.
 *
 * A request about a token or lease moves to the namespace of that token or lease. As in OpenBao, it is authorized,
 * audited and handled there, so no handler has to cross a namespace.
 *
 * @throws {LockstepError} `not-found` if the namespace header names no namespace.
 */
export function resolveRequest(
  runtime: Authorizer,
  received: ApiRequest,
  now: TimeMs,
): { readonly request: ScopedRequest; readonly resolution: Resolution } {
  const request = resolveRequestScope(runtime, received);
  const resolution = resolveRoute(runtime, request);
  const owner = resolution.kind === 'route' ? findOwnerScope(runtime, request, resolution, now) : undefined;
  if (owner === undefined) return { request, resolution };
  const moved = { ...request, scope: owner };
  return { request: moved, resolution: resolveRoute(runtime, moved) };
}

/** Resolves a request within its namespace. A retry calls it again, because the mount table may have changed. */
export function resolveRoute(runtime: MountRouter, request: ScopedRequest): Resolution {
  // Capture this before reading any state, so that a concurrent restore invalidates the request.
  const { restoredIndex } = runtime;
  const { scope, operation } = request;
  const mount = resolveMount(runtime, scope, operation, request.path);
  if (mount === undefined) return { kind: 'no-mount' };
  const found = mount.routes.find(operation, mount.relativePath);
  if (found.kind !== 'found') return { kind: found.kind === 'none' ? 'no-path' : 'no-operation', mount };
  const { route } = found.match;
  const target = canonicalizeRequestTarget(request, mount.view.path, found.match);
  let parsed: ParseResult | undefined;
  return {
    kind: 'route',
    mount,
    route,
    target,
    parse: () => (parsed ??= tryParseFields(request, target)),
    restoredIndex,
    mountsUnchanged: expectSameMount(runtime, scope, mount.view.path),
  };
}

/** A built-in mount has no entry in the table, so its requests depend on all of them. */
function expectSameMount(
  runtime: MountRouter,
  { mounts }: ScopedRequest['scope'],
  path: string,
): TransactionExpectation {
  const state = getRoutingState(runtime, mounts);
  if (readMountTable(state).byPath.has(path)) return { ...expectMountUnchanged({ state }, path), mount: mounts.system };
  return { kind: 'unchanged', mount: mounts.system, key: mountsKey, version: state.version(mountsKey) };
}

function tryParseFields({ data, readExactData }: ApiRequest, target: CanonicalRequestTarget): ParseResult {
  try {
    return { kind: 'ok', ...parseFields(target.fields, data, target.pathParameters, readExactData) };
  } catch (error) {
    if (error instanceof LockstepError) return { kind: 'refused', error };
    throw error;
  }
}

/** Ignores a namespace that the caller's token cannot reach. The token or lease then looks unknown. */
function findOwnerScope(
  runtime: TokenVerifier,
  request: ScopedRequest,
  resolved: ResolvedRoute,
  now: TimeMs,
): Scope | undefined {
  const { token } = request;
  if (token === undefined || resolved.route.findSubject === undefined) return undefined;
  if (runtime.state(clusterMounts.namespace).get(namespaceCountKey) === undefined) return undefined;
  const namespace = findOwnerNamespace(runtime, token, resolved, now);
  const owner = namespace === undefined || namespace === request.scope.id ? undefined : findScope(runtime, namespace);
  if (owner === undefined) return undefined;
  const caller = findValidToken(runtime, token, now);
  return caller !== undefined && isWithin(owner, getTokenNamespace(caller)) ? owner : undefined;
}

function findOwnerNamespace(
  runtime: TokenVerifier,
  callerToken: Secret,
  { route, parse }: ResolvedRoute,
  now: TimeMs,
): NamespaceId | undefined {
  const parsed = parse();
  const subject = parsed.kind === 'ok' ? route.findSubject?.(parsed.values as never) : undefined;
  if (subject === undefined) return undefined;
  if (subject.kind === 'lease') return parseLeaseIdSuffix(subject.id);
  const named = subject.kind === 'token' && subject.value !== '' ? Secret.fromText(subject.value) : callerToken;
  // The caller's credential may be a session cookie, which only findValidToken opens.
  const token = named === callerToken ? findValidToken(runtime, named, now) : findAnyToken(runtime, named, now);
  if (subject.kind === 'wrapping-token' && token?.policies.includes(responseWrappingPolicyName) !== true)
    return undefined;
  // A public wrapping token has its cubbyhole in the root namespace, whichever namespace issued it.
  if (subject.kind === 'public-wrapping-token' && !isPublicWrappingToken(token)) return undefined;
  return token === undefined ? undefined : getTokenNamespace(token);
}
