import type { Operation, Route } from '@lockstep/contract/engine';
import type { Fields } from '@lockstep/contract/fields';
import { isListOperation } from '@lockstep/contract/operation';
import type { RouteMatch } from '@lockstep/contract/route-table';
import type { AclRequestPath } from '@lockstep/policy/policy-path';
import type { ApiRequest } from './api-request.ts';
import type { Host } from './host.ts';
import { findNodeRoute } from './node-route.ts';
import { resolveMount } from './resolve-mount.ts';
import { requestPathBytesMax, requestPathSegmentsMax } from '../limits.ts';
import type { Scope } from './scope.ts';

/** The target of a request, as both the ACL and the handler see it. */
export interface CanonicalRequestTarget extends AclRequestPath {
  readonly fields: Fields;
  readonly pathParameters: { readonly [name: string]: string };
}

type Requested = Pick<ApiRequest, 'operation' | 'path'>;

/**
 * Normalizes a request's path parameters as its route declares, for example by lowercasing a user name. `mountPath`
 * ends in a slash.
 */
export function canonicalizeRequestTarget(
  request: Requested,
  mountPath: string,
  { route, parameters }: RouteMatch<Pick<Route<unknown>, 'path' | 'fields'>>,
): CanonicalRequestTarget {
  const { fields } = route;
  if (Object.keys(parameters).every((name) => fields[name]?.canonical === undefined))
    return { path: policyPath(request), fields, pathParameters: parameters };
  const [pathParameters, canonical] = [{ ...parameters }, { ...parameters }];
  for (const [name, value] of Object.entries(parameters)) {
    const form = fields[name]?.canonical?.(value) ?? value;
    canonical[name] = form;
    if (fields[name]?.keepsSpelling !== true) pathParameters[name] = form;
  }
  const buildPath = (values: typeof parameters): string => {
    const relative = route.path.replaceAll(/:(\w+)\*?/g, (_match, name: string) => values[name] ?? '');
    return policyPath({ operation: request.operation, path: `${mountPath}${relative}`.replace(/\/$/, '') });
  };
  return { path: buildPath(pathParameters), canonicalPath: buildPath(canonical).toLowerCase(), fields, pathParameters };
}

/** Returns the target of a request to a node-local route. */
export function canonicalizeNodeRequestTarget(host: Host, request: Requested): CanonicalRequestTarget {
  const found = findNodeRoute(host.features.nodeRoutes, request);
  return found.kind === 'found'
    ? canonicalizeRequestTarget(request, 'sys/', found.match)
    : getUnnormalizedRequestTarget(request);
}

/** Returns the request's path without normalization, for the ACL check of a request that matches no engine route. */
export function getUnnormalizedRequestTarget(request: Requested): CanonicalRequestTarget {
  return { path: policyPath(request), fields: {}, pathParameters: {} };
}

/** Normalizes a path for a capability query or a policy explanation. A trailing slash means a list request. */
export function canonicalizePath(host: Host, scope: Scope, path: string): AclRequestPath {
  // Skip the expensive route lookup for a path that is too long to be requested.
  if (path.length > requestPathBytesMax + 1 || path.split('/').length > requestPathSegmentsMax + 1) return { path };
  const operations: readonly [Operation, ...Operation[]] = path.endsWith('/') ? ['list'] : ['write', 'read', 'delete'];
  const bare = path.replace(/\/$/, '');
  const mount = resolveMount(host, scope, operations[0], bare);
  if (mount === undefined) return { path };
  for (const operation of operations) {
    const found = mount.routes.find(operation, mount.relativePath);
    if (found.kind === 'found')
      return canonicalizeRequestTarget({ operation, path: bare }, mount.view.path, found.match);
  }
  return { path };
}

/** Returns the path to check against policies. As in Vault, a list request gets a trailing slash. */
function policyPath({ operation, path }: Requested): string {
  return isListOperation(operation) ? `${path}/` : path;
}
