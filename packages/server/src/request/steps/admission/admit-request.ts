import type { Call, Capability, EngineRoute } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { requireKnownFields } from '@lockstep/contract/fields';
import { type TimeMs, rootNamespace } from '@lockstep/contract/ids';
import { validateUndeclaredFields } from '@lockstep/contract/vault-fields';
import { ReadSet, ignoreUpdates } from '@lockstep/contract/read-set';
import { childNameCountKey } from '@lockstep/engine-system/namespaces/keys';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { AdmittedRequest, RequestContext } from '../../admitted-request.ts';
import type { ApiRequest } from '../../api-request.ts';
import { findNodeRoute } from '../../node-route.ts';
import type { Principal } from '../../authorize/authenticate.ts';
import {
  authorizeCaller,
  type CallerContext,
  identifyCaller,
  type RequiredAccess,
} from '../../authorize/authorize-caller.ts';
import { requireOwnDerivedRole, requireUnderivedObject } from '../../services/derived-roles.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { Authorizer, MountRouter, StateReader } from '../../runtime-interfaces.ts';
import { NetworkOrigin, RequestCaller } from '../../authorize/request-caller.ts';
import { findUnlinkedKind } from '../../authorize/standing-access.ts';
import { findUnknownPolicyWarning } from './unknown-policies.ts';
import { type ScopedRequest, createRootOnlyError } from '../../scope.ts';
import { isConsoleLogout } from '../../authorize/session-cookie.ts';
import type { Resolution, ResolvedMount, ResolvedRoute } from '../../resolution.ts';
import type { UseObserver } from '../../inventory/use-recorder.ts';
import { getUnnormalizedRequestTarget } from '../../routing/canonicalize.ts';
import { ImpliedRequests } from './implied-requests.ts';
import { requireUnderivedTeamObject } from '../../teams/protect-derived.ts';

/**
 * Authenticates, authorizes and validates a resolved request. Errors are reported in the order token, namespace lock,
 * policies, route, fields, so a caller learns nothing that its policies do not allow.
 */
export function admitRequest(
  runtime: Runtime,
  request: ScopedRequest,
  resolution: Resolution,
  { now, deadline, principal }: Omit<Admission, 'reads'>,
): AdmittedRequest {
  const reads = new ReadSet();
  return runtime.trackReads(reads, () =>
    checkRequest(runtime, request, resolution, { now, deadline, principal, reads }),
  );
}

/**
 * Completes the admission of a request to a plugin. Only the plugin knows whether a write creates or updates, and only
 * a caller who may do one of them gets to ask it.
 */
export async function admitPluginRequest(
  runtime: Runtime,
  context: RequestContext & { readonly request: ScopedRequest },
  resolution: ResolvedRoute,
): Promise<AdmittedRequest> {
  const { request, admitted, deadline } = context;
  const existsInPlugin = await runtime.features.plugins.checkRequest(context);
  if (request.operation !== 'write') return admitted;
  return admitRequest(runtime, request, { ...resolution, existsInPlugin }, { now: admitted.call.now, deadline });
}

interface Admission {
  readonly now: TimeMs;
  readonly deadline: number;
  /** The result of an implied login, for a request without a token. */
  readonly principal?: Principal | undefined;
  readonly reads: ReadSet;
}

function checkRequest(
  runtime: Runtime,
  request: ScopedRequest,
  resolution: Resolution,
  admission: Admission,
): AdmittedRequest {
  const { scope } = request;
  const { reads } = admission;
  const context = buildCallerContext(request, resolution, admission);
  if (resolution.kind !== 'route') return refuseUnroutedRequest(runtime, request, resolution.kind, context);
  const { mount, route, target, restoredIndex, mountsUnchanged } = resolution;

  // As in OpenBao, no token is needed to learn that a route is available only in the root namespace.
  if (scope.id !== rootNamespace && !mount.isNamespaced && route.isNamespaced !== true) {
    identifyCaller(runtime, request, context);
    throw createRootOnlyError();
  }

  // Check the token and its policies.
  const prepare = (principal: Principal | undefined): PreparedCall =>
    prepareCall(runtime, request, resolution, { ...admission, principal });
  const { principal, caller, call, capability, implied } = route.isPublic
    ? prepare(identifyCaller(runtime, request, context))
    : authorizeCaller(runtime, request, context, prepare).described;

  // No policy gives access to the objects that the server derives from a service.
  requireOwnDerivedRole(runtime, scope, resolution, caller);
  requireUnderivedObject(runtime, scope, resolution);

  // Check the fields.
  requireMatchingRequest(request, mount, route);
  const parsed = resolution.parse();
  if (parsed.kind === 'refused') throw parsed.error;
  if (route.rejectsUnknownFields === true) requireKnownFields(route.fields, parsed.unknown);
  // The fields can name a group.
  requireUnderivedTeamObject(runtime, scope, resolution, parsed.values);

  dependOnNamespaceNames(runtime, request, mount);
  const { storedPath } = target;
  const fields = parsed.values;
  const mountExpects = mount.engine.dependsOnOptions === true ? [mountsUnchanged] : [];
  return {
    scope,
    caller,
    token: principal?.token,
    mount,
    engine: mount.engine,
    route,
    fields,
    call: implied === undefined ? call : { ...call, authorize: implied.authorize },
    implied,
    unknownFields: validateUndeclaredFields(mount.engine.vaultFields ?? [], request, parsed.unknown),
    policyWarning: findUnknownPolicyWarning(runtime, principal?.acl, { route, fields, scope, storedPath }),
    expects: [...reads.take(principal?.expects ?? []), ...mountExpects],
    reads,
    restoredIndex,
    mountsUnchanged,
    target,
    capability,
    storedPath,
  };
}

/** The public routes that would deny a request without a token. */
const callerPaths = /^sys\/(?:internal\/ui|console|wrapping)(?:\/|$)/;

function buildCallerContext(
  request: ScopedRequest,
  resolution: Resolution,
  { now, principal }: Admission,
): CallerContext {
  const route = resolution.kind === 'route' ? resolution.route : undefined;
  // Clients send their old token with a login, and it must not make the login fail.
  const needsNoToken = route?.isPublic === true && !callerPaths.test(request.path);
  return {
    scope: request.scope,
    now,
    principal,
    lockExemption: route?.lockExemption,
    ignoresExpiringToken: needsNoToken || isConsoleLogout(request),
  };
}

/** The call that a route's handler would receive, and what the caller needs for it. */
interface PreparedCall extends Pick<AdmittedRequest, 'caller' | 'call' | 'capability'> {
  readonly principal: Principal | undefined;
  readonly implied: ImpliedRequests | undefined;
  readonly needs: RequiredAccess;
}

/**
 * Asks the route what the request needs. Invalid fields are not an error yet, because only an authorized caller may
 * learn of them.
 *
 * @throws {LockstepError} `denied` if the route has `authorizedAs`, and the policies do not allow that request.
 */
function prepareCall(
  runtime: Runtime,
  request: ScopedRequest,
  resolution: ResolvedRoute,
  { principal, now, deadline, reads }: Admission,
): PreparedCall {
  const { mount, route, target } = resolution;
  const parsed = resolution.parse();
  const fields = parsed.kind === 'ok' ? parsed.values : undefined;
  const caller = principal && new RequestCaller(runtime, principal, request.scope, target);
  const call = createRequestCall(runtime, request, { mount, caller, now, deadline });
  const anyOf = getRequiredCapabilities(resolution, call, route.isPublic ? undefined : fields);
  const capability = anyOf[0];

  const authorizedAs = route.authorizedAs?.(call, (fields ?? target.pathParameters) as never);
  if (authorizedAs !== undefined && principal !== undefined) {
    // The constructor checks the policies for the implied request, which replaces the check of the route's own path.
    const implied = new ImpliedRequests(
      runtime,
      { request, resolution, acl: principal.acl, call, reads },
      authorizedAs,
    );
    return { principal, caller, call, capability, implied, needs: { policyCheck: 'none' } };
  }

  const { policyCheck, needsSudo } = route;
  const needs = { policyCheck, target, anyOf, needsSudo, canWrap: true, unlinkedKind: findUnlinkedKind(mount, route) };
  return { principal, caller, call, capability, implied: undefined, needs };
}

function createRequestCall(
  runtime: Runtime,
  request: ApiRequest,
  { mount, caller, now, deadline }: Pick<AdmittedRequest, 'mount' | 'caller'> & Omit<Admission, 'reads'>,
): Call {
  return runtime.createCall({
    mount,
    caller,
    // A logout must also revoke a token whose entity is disabled, or that is bound to other addresses.
    presentedToken: caller !== undefined || isConsoleLogout(request) ? request.token : undefined,
    now,
    from: new NetworkOrigin(request),
    signal: request.signal,
    deadline,
    body: request.rawBody,
    unauthenticatedAddress: caller === undefined ? request.remoteAddress : undefined,
  });
}

/** Throws the error for a request that matches no route. Only a caller whose policies allow the path learns that. */
function refuseUnroutedRequest(
  runtime: Authorizer & UseObserver,
  request: ScopedRequest,
  lookup: Resolution['kind'],
  context: CallerContext,
): never {
  const { scope, operation, remoteAddress: address } = request;
  const target = getUnnormalizedRequestTarget(request);
  const anyOf = operation === 'write' ? (['create', 'update'] as const) : [operation];
  const needs: RequiredAccess = { policyCheck: 'capability', target, anyOf, needsSudo: false, canWrap: true };
  const { token } = authorizeCaller(runtime, request, context, () => ({ needs })).principal;
  if (operation === 'read' || operation === 'list')
    runtime.uses.record({ token, scope, target, capability: operation, nowMs: context.now, address, isMissing: true });
  throw noRouteError(runtime, request, lookup);
}

/** Adds to the read set of a request that may change the mount table. */
function dependOnNamespaceNames(
  runtime: StateReader,
  { scope, operation }: ScopedRequest,
  { view }: ResolvedMount,
): void {
  // A new mount must not overlap a namespace that is created concurrently.
  if (operation === 'write' && view.id === scope.mounts.system)
    runtime.state(clusterMounts.namespace).version(childNameCountKey(scope.id));
}

function requireMatchingRequest(request: ApiRequest, mount: ResolvedMount, route: EngineRoute): void {
  requireExpectedMount(request, mount);
  if (request.rawBody !== undefined && !route.takesBody)
    throw new LockstepError('unsupported-media-type', 'this path takes JSON');
}

function requireExpectedMount({ expectedMount }: ApiRequest, { view, engine }: ResolvedMount): void {
  if (expectedMount === undefined || (expectedMount.path === view.path && expectedMount.kinds.includes(engine.kind)))
    return;
  const type = expectedMount.kinds.map((kind) => (kind === 'kv' ? 'kv-v2' : kind)).join(' or ');
  throw fieldError('mount', `must be the path of a mount of type ${type}`);
}

/**
 * Builds a routing error with Vault's wording, because clients detect missing features by "unsupported path".
 */
function noRouteError(
  runtime: MountRouter,
  { operation, path }: ApiRequest,
  lookup: Resolution['kind'],
): LockstepError {
  if (lookup === 'no-mount')
    return new LockstepError('not-found', `no handler for route "${path}". route entry not found.`);
  return lookup === 'no-operation' ||
    findNodeRoute(runtime.features.nodeRoutes, { operation, path }).kind === 'other-operations'
    ? new LockstepError('unsupported-operation', `unsupported operation: ${operation} ${path}`)
    : new LockstepError('not-found', `unsupported path: ${path}`);
}

/** Returns the capabilities that allow the request. The caller needs any one of them. */
function getRequiredCapabilities(
  { route, mount, existsInPlugin }: ResolvedRoute,
  call: Call,
  fields: object | undefined,
): readonly [Capability, ...Capability[]] {
  if (route.operation !== 'write') return [route.operation];
  if (mount.pluginName !== undefined)
    return existsInPlugin === undefined ? ['create', 'update'] : [existsInPlugin ? 'update' : 'create'];
  if (route.exists === undefined) return ['update'];
  if (fields === undefined) return ['create', 'update'];
  const state = ignoreUpdates(call.state, 'the capability depends only on whether the target exists');
  return route.exists({ ...call, state }, fields as never) ? ['update'] : ['create'];
}
