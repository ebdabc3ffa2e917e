import type { VersionedMount } from '@lockstep/contract/cluster-view';
import type { Capability } from '@lockstep/contract/engine';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import type { AclRequestInput } from './acl-request.ts';
import type { Rule } from './rule.ts';

/**
 * The combined permissions of a set of policies. Paths are API paths without a leading slash, such as
 * `secret/data/web`.
 */
export interface Acl {
  /** Combined size of the ACL's policies and expanded templates, in bytes (see `aclSizeMax`). */
  readonly size: number;
  /**
   * Reports whether a request has the capability on a path and satisfies the rule's constraints. The default is deny.
   *
   * Only the most specific matching pattern applies. Rules with that pattern are merged, and `deny` wins. A `deny`
   * ignores letter case and, for lists, the trailing slash.
   */
  readonly allows: (path: string, capability: Capability, given: AclRequestInput) => boolean;
  /**
   * Reports whether events of this type on the path may be received. Requires `list`, `subscribe` and a match in
   * `subscribe_event_types`.
   */
  readonly allowsEvent: (path: string, type: string) => boolean;
  /**
   * Returns the paths to watch for events. Every event that `allowsEvent` allows is at or below one of them. The empty
   * path covers all events.
   */
  readonly listEventPaths: () => readonly string[];
  /** Whether `sudo` is granted on the path. */
  readonly allowsSudo: (path: string) => boolean;
  /**
   * Reports whether any rule grants a capability under `prefix`, even if a more specific `deny` overrides it. Used to
   * decide which mounts a client can see.
   */
  readonly grantsBelow: (prefix: string) => boolean;
  /** Returns `['root']`, `['deny']`, or the capabilities granted on the path in alphabetical order. */
  readonly capabilities: (path: string) => readonly (Capability | 'deny' | 'root')[];
  /** Returns one merged rule per pattern. Empty for the root ACL. */
  readonly rules: () => readonly Rule[];
  /** Returns the rule that applies to the path, whether it grants or denies access. */
  readonly findEffectiveRule: (path: string) => Rule | undefined;
  /**
   * Returns the rules for `path` that do not match `requestedPath`, which is another path to the same action.
   * A rule that matches both is omitted, because it either decides the request already or is overridden on purpose.
   */
  readonly findRulesOfEquivalentPath: (path: string, requestedPath: string) => readonly Rule[];
  /** Returns the `deny` rule without `data/` that binds a path of a KV version 2 mount, such as `kv/data/admin`. */
  readonly findUnprefixedDenial: (path: string, mount: VersionedMount) => Rule | undefined;
  /** Returns this ACL with lower-case rule paths, for names that an engine looks up case-insensitively. */
  readonly inLowerCase: () => Acl;
  /** Returns this ACL with its templates expanded for an identity. Templated rules have no effect until then. */
  readonly forIdentity: (identity: TemplateIdentity) => Acl;
}
