// The nodes and edges of the access graph, which `features/inventory/graph` searches. See docs/design/access-inventory.md.
import type { Capability } from '@lockstep/contract/engine';
import type { Requester } from './nested-requests.ts';
import type { EngineRunner } from './runtime-interfaces.ts';
import type { Scope } from './scope.ts';
import type { EdgeRequest } from '@lockstep/contract/engine-edges';

/**
 * An object of one namespace. It need not exist.
 *
 * - `entity`, `group`: `name` is the ID.
 * - `host`, `host-group`, `service`, `policy`: `name` is the name.
 * - `role`: `name` is the API path of a role, user or group of an auth method, or of an owner record with policies.
 * - `path`: `name` is an API path. That of a mount ends in a slash.
 * - `request`: whoever may send a request to the API path `name`, which may have the wildcards of a policy.
 * - `secret-id`: `name` is the accessor.
 * - `namespace`: any access in the namespace. `name` is empty.
 */
export interface AccessNode {
  readonly kind:
    | 'entity'
    | 'group'
    | 'host'
    | 'host-group'
    | 'service'
    | 'policy'
    | 'role'
    | 'secret-id'
    | 'path'
    | 'request'
    | 'namespace';
  readonly scope: Scope;
  readonly name: string;
}

export type EdgeKind = 'logs-in-as' | 'member-of' | 'can-issue' | 'runs' | 'can-redefine' | 'depends-on';

/** `from` can obtain the access of `to`. A `depends-on` edge means instead that `from` fails without `to`. */
export interface AccessEdge {
  readonly kind: EdgeKind;
  readonly from: AccessNode;
  readonly to: AccessNode;
  /** Completes "only if …". An edge without a condition can be followed. */
  readonly condition?: string | undefined;
  /** For `depends-on`, the capability that the policies of `from` must grant on the path. */
  readonly capability?: Capability | undefined;
  /** For `depends-on`, true if `from` still finds the path after its mount has moved. */
  readonly followsMount?: boolean;
  /** For `depends-on`, the fields that the secret must have. */
  readonly fields?: readonly string[];
  /** Set if `from` is a request. */
  readonly request?: EdgeRequest;
  /** The ID of the group to which the request's sender must belong, unless it has `sudo`. */
  readonly ownerId?: string;
  /** Set if the access rule at `path` allows the request to a group's members, who then need no policy. */
  readonly accessRule?: { readonly path: string; readonly groupId: string };
  /** The entity of the resulting token, if the request determines it, or that of the host `to`. */
  readonly entityId?: string | undefined;
  /** The conditional requests for which this edge stands. Many edges share one array, so that a search checks it once. */
  readonly alternatives?: readonly RequestEdge[];
}

export type RequestEdge = Omit<AccessEdge, 'to'> & { readonly request: EdgeRequest };

export type Edges = Iterable<AccessEdge> | AsyncIterable<AccessEdge>;

/** Derives edges from the state. A feature registers it in `Feature.edges`. Each edge comes from `list`, or from the other two. */
export interface EdgeSupplier {
  /** A search for other kinds does not call the supplier. */
  readonly kinds: readonly EdgeKind[];
  /** Yields all edges within a namespace. A graph calls it once, and indexes the result. */
  readonly list?: (context: EdgeContext, scope: Scope) => Edges;
  /** Yield the edges of one node, for edges that have an index, cross namespaces or are too many to list. */
  readonly listFrom?: (context: EdgeContext, node: AccessNode) => Edges;
  readonly listTo?: (context: EdgeContext, node: AccessNode) => Edges;
}

export interface EdgeContext {
  readonly runtime: EngineRunner;
  readonly requester: Requester;
  /** Only this namespace and its descendants are searched for issuers, so a tenant's report reads no other tenant's mounts. */
  readonly top: Scope;
  /** Lets the event loop run, and throws once the search is canceled. A loop that may yield no edge must await it. */
  readonly pace: () => Promise<void>;
  /** A supplier adds each mount whose edges it cannot determine. */
  readonly unknownPaths: AccessNode[];
  /** Returns the result of `read` for a namespace, and calls it only once for each graph. */
  readonly readOnce: <T>(read: (context: EdgeContext, scope: Scope) => Promise<T>, scope: Scope) => Promise<T>;
}

/** Returns a string that identifies a node in all namespaces. */
export const getNodeKey = ({ kind, scope, name }: AccessNode): string => `${kind} ${scope.id} ${name}`;

/** Returns the edge of an object whose settings name another API path of its namespace. */
export function buildPathDependency(scope: Scope, from: string, to: string): AccessEdge {
  return { kind: 'depends-on', from: { kind: 'path', scope, name: from }, to: { kind: 'path', scope, name: to } };
}

/** Returns the edge of a request whose paths are relative to `prefix`, in the namespace `scope`. */
export function buildRequestEdge(
  relative: EdgeRequest,
  to: AccessNode,
  prefix = '',
  scope: Scope = to.scope,
): AccessEdge & RequestEdge {
  const { kind, path, condition, conditionPath } = relative;
  const request = conditionPath === undefined ? relative : { ...relative, conditionPath: prefix + conditionPath };
  return { kind, from: { kind: 'request', scope, name: prefix + path }, to, condition, request };
}

/** Declares requests of the root namespace that need `sudo`, and that can give any access in the cluster. */
export function declareAdministration(action: string, condition: string, ...paths: readonly string[]): EdgeSupplier {
  const request = { kind: 'can-redefine', action, condition, needsSudo: true } as const;
  return {
    kinds: [request.kind],
    listTo: (_context, to) =>
      to.kind === 'namespace' && to.scope.path === ''
        ? paths.map((path) => buildRequestEdge({ ...request, path }, to))
        : [],
  };
}
