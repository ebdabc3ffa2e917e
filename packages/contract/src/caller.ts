import type { TemplateIdentity } from './identity-template.ts';
import type { NamespaceId } from './ids.ts';
import type { Link } from './provenance.generated.ts';

/** The authenticated caller. */
export interface Caller {
  /** The token's id in the state (never the token itself). */
  readonly tokenId: string;
  readonly accessor: string;
  /** False for a batch token, which has no stored record to attach data to. */
  readonly hasRecord: boolean;
  readonly displayName: string;
  /** The person, service, host or role that holds the token. Empty for a caller from another namespace. */
  readonly holderName?: string;
  readonly policies: readonly string[];
  readonly isRoot: boolean;
  /**
   * Whether the caller has the `sudo` capability on the requested path. Some routes use it to permit privileged
   * options.
   */
  readonly hasSudo: boolean;
  /** True if the token, and so its policies and entity, belong to another namespace than the request. */
  readonly isFromOtherNamespace?: boolean;
  /** The highest ancestor of the request's namespace in which the caller may contain principals, if any. */
  readonly operatorNamespace?: NamespaceId | undefined;
  /** The caller's entity id, or empty if the token has no entity. */
  readonly entityId: string;
  /** The MFA constraints that the entity's login satisfied, for `ClusterView.satisfiesMfa`. */
  readonly satisfiedMfa: readonly string[];
  /**
   * The caller's identity, for templates in roles. If it changes during the request, the handler runs again.
   * Empty for a caller from another namespace, whose names could equal those of this namespace's entities and groups.
   */
  readonly identity: TemplateIdentity;
  /**
   * The principals from which the token derives. The server copies them to a lease. Any
   * other credential must store `handOverLinks(call)`, or carry the result of `ClusterView.signProvenance`.
   */
  readonly provenance: readonly Link[];
  /**
   * Returns whether the caller has any capability on a path under `prefix`. Used to decide which mounts the caller may
   * see.
   */
  readonly hasAccessUnder: (prefix: string) => boolean;
  /** Returns the caller's capabilities on a path of the request's namespace. Used to decide what a message may name. */
  readonly listCapabilities?: ((path: string) => readonly string[]) | undefined;
  /**
   * Reports whether the caller could read or list another path of the request's mount, without parameters. Unlike
   * `listCapabilities`, it applies constraints. The path starts with the mount's, and must have only one spelling.
   */
  readonly mayAlso?: ((capability: 'read' | 'list', path: string) => boolean) | undefined;
  /** True if only the policies of teams let the caller read the request's path. A route may then return less. */
  readonly readsOnlyThroughTeam?: boolean;
}
