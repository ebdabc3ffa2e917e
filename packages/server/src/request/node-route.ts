import type { Operation, Reply } from '@lockstep/contract/engine';
import type { Fields, FieldValues } from '@lockstep/contract/fields';
import type { TimeMs } from '@lockstep/contract/ids';
import type { RouteLookup, RouteTable } from '@lockstep/contract/route-table';
import type { ApiRequest, ApiResponse } from './api-request.ts';
import type { MaybeScopedRequest } from './scope.ts';
import { type RouteDeclaration, type RouteFactory, withShorthands } from '@lockstep/contract/inventory';

/**
 * Who may call a node-local route. `node/routes/authorize-node-request.ts` enforces the rule before the handler runs.
 * A sealed node serves only `public` routes, and the holder of the metrics token.
 */
export type NodeAccess =
  /** Anyone. The request is not audited. */
  | 'public'
  /** A token with the capability of the operation. A write needs `update`. */
  | 'token'
  /** As `token`, and the `sudo` capability. */
  | 'sudo'
  /** The metrics token of the node's configuration, or as `token`. */
  | 'metrics'
  /** As `token` for a read and `sudo` otherwise, unless the listener allows generate-root without a token. */
  | 'generate-root'
  /** A client whose `key` field names a proof file in the node's data directory. */
  | 'break-glass'
  /** As `break-glass`, but without a leader. The node's state may be out of date. */
  | 'data-directory';

/** An admitted request to a node-local route. */
export interface NodeCall<Access extends NodeAccess = NodeAccess> {
  readonly request: MaybeScopedRequest;
  /**
   * The cluster time at which the token or proof was checked. The local state includes every write acknowledged before
   * it. Undefined if the rule admitted the client without either.
   */
  readonly authorizedAt: Access extends 'token' | 'sudo' | 'break-glass' ? TimeMs : TimeMs | undefined;
  /** The names of the request's fields that the route does not declare. */
  readonly unknownFields: readonly string[];
}

/** A reply in the usual envelope, or a response of another kind. */
export type NodeReply = Reply | Extract<ApiResponse, { readonly kind: 'flat' | 'stream' | 'events' }>;

/** A route that a node serves itself, without an engine. */
export interface NodeRouteDescription extends RouteDeclaration {
  readonly operation: Operation;
  /** Path pattern relative to `sys/`, in the syntax of engine routes. Each parameter must be declared in `fields`. */
  readonly path: string;
  readonly summary: string;
  readonly fields: Fields;
  /** See `Route.rejectsUnknownFields`. */
  readonly rejectsUnknownFields?: boolean;
  readonly access: NodeAccess;
  /**
   * `any` makes the route available in every namespace. `ignored` also skips resolving the namespace header, so that
   * the route works while the node is sealed. By default, the route exists only in the root namespace.
   */
  readonly namespaces?: 'any' | 'ignored';
  /** True if an overloaded node serves the route first, even to clients without a token. */
  readonly isPriority?: boolean;
  /** True if the response waits for the standby region. See `StandbyRules`. */
  readonly waitsForStandby?: boolean;
  /** True if the listener streams the body to the handler as `request.body`. The path must have no parameters. */
  readonly takesStreamedBody?: boolean;
  /** The path of the route for which this route is another name. See {@link defineAliases}. */
  readonly aliasOf?: string;
  /** See `Route.restrictedBy`. */
  readonly restrictedBy?: readonly string[];
}

/** A node-local route whose handler uses the parts `Node` of the node. */
export interface NodeRoute<Node> extends NodeRouteDescription {
  readonly handle: (node: Node, fields: never, call: never) => NodeReply | Promise<NodeReply>;
}

/** Returns a function that defines node-local routes, and infers each handler's types from `fields` and `access`. */
export function createNodeRouteFactory<Node>(): RouteFactory<DefineRoute<Node>> {
  return withShorthands<DefineRoute<Node>>((exposes) => (definition) => ({ exposes, ...definition }));
}

type DefineRoute<Node> = <S extends Fields, Access extends NodeAccess>(
  definition: NodeRouteDescription & {
    readonly fields: S;
    readonly access: Access;
    readonly handle: (node: Node, fields: FieldValues<S>, call: NodeCall<Access>) => NodeReply | Promise<NodeReply>;
  },
) => NodeRoute<Node>;

/**
 * Defines the same routes below several prefixes. A policy's `deny` or parameter rule on one path also binds the
 * others.
 *
 * @param define - Returns the routes of one prefix. Their paths must start with it.
 */
export function defineAliases<Node>(
  prefixes: readonly [string, ...string[]],
  define: (prefix: string) => readonly NodeRoute<Node>[],
): readonly NodeRoute<Node>[] {
  return prefixes.flatMap((prefix) =>
    define(prefix).map((route) => ({ ...route, aliasOf: prefixes[0] + route.path.slice(prefix.length) })),
  );
}

/** Finds the node-local route for a request whose path is relative to its namespace. */
export function findNodeRoute<R extends NodeRouteDescription>(
  table: RouteTable<R>,
  { operation, path }: Pick<ApiRequest, 'operation' | 'path'>,
): RouteLookup<R> {
  return path.startsWith('sys/') ? table.find(operation, path.slice('sys/'.length)) : { kind: 'none' };
}

/** Reports whether a token needs the `sudo` capability for the route. */
export function needsSudo({ access, operation }: NodeRouteDescription): boolean {
  return access === 'sudo' || (access === 'generate-root' && operation !== 'read');
}
