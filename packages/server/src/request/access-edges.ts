// The nodes and edges of the access graph, which `features/access/inventory/graph` reads from each feature's `edges`.
//
// - `logs-in-as` leads from a service or host group to its role, and from a host, service, user or AppRole to its
//   entity.
// - `member-of` leads from a host to its host group.
// - `runs` leads from a host group to its services.
// - `depends-on` leads from a service, owner, host or setting to what it needs.
import type { Capability } from '@lockstep/contract/engine';
import type { Requester } from './nested-requests.ts';
import type { EngineRunner } from './runtime-interfaces.ts';
import type { Scope } from './scope.ts';

/**
 * An object of one namespace. It need not exist.
 *
 * - `entity`, `group`: `name` is the ID.
 * - `host`, `host-group`, `service`: `name` is the name.
 * - `role`: `name` is the API path of a role, user or group of an auth method, or of an owner record with policies.
 * - `path`: `name` is an API path. That of a mount ends in a slash.
 * - `secret-id`: `name` is the accessor.
 */
export interface AccessNode {
  readonly kind: 'entity' | 'group' | 'host' | 'host-group' | 'service' | 'role' | 'secret-id' | 'path';
  readonly scope: Scope;
  readonly name: string;
}

export type EdgeKind = 'logs-in-as' | 'member-of' | 'runs' | 'depends-on';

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
  /** True if the target is a role whose logins the access inventory does not record. */
  readonly isUnrecordedLogin?: boolean;
  /** For `depends-on`, the fields that the secret must have. */
  readonly fields?: readonly string[];
  /** The entity of the host `to`. */
  readonly entityId?: string | undefined;
}

export type Edges = Iterable<AccessEdge> | AsyncIterable<AccessEdge>;

/**
 * Derives edges from the state. A feature registers it in `Feature.edges`.
 * Each edge comes from `list`, or from `listFrom`.
 */
export interface EdgeSupplier {
  /** A search for other kinds does not call the supplier. */
  readonly kinds: readonly EdgeKind[];
  /** Yields all edges within a namespace. A graph calls it once, and indexes the result. */
  readonly list?: (context: EdgeContext, scope: Scope) => Edges;
  /** Yields the edges that start at one node, if they are too many to list. */
  readonly listFrom?: (context: EdgeContext, node: AccessNode) => Edges;
}

export interface EdgeContext {
  readonly runtime: EngineRunner;
  readonly requester: Requester;
  /** Lets the event loop run, and throws once the search is canceled. A loop that may yield no edge must await it. */
  readonly pace: () => Promise<void>;
  /** Returns the result of `read` for a namespace, and calls it only once for each graph. */
  readonly readOnce: <T>(read: (context: EdgeContext, scope: Scope) => Promise<T>, scope: Scope) => Promise<T>;
}

/** Returns a string that identifies a node in all namespaces. */
export const getNodeKey = ({ kind, scope, name }: AccessNode): string => `${kind} ${scope.id} ${name}`;

/** Returns the edge of an object whose settings name another API path of its namespace. */
export function buildPathDependency(scope: Scope, from: string, to: string): AccessEdge {
  return { kind: 'depends-on', from: { kind: 'path', scope, name: from }, to: { kind: 'path', scope, name: to } };
}
