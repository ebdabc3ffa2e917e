import type { Identity } from '@lockstep/auth/identity/read-identity';
import { buildTemplateIdentity } from '@lockstep/auth/identity/template-identity';
import type { ReadableState } from '@lockstep/contract/state';
import { type Acl, buildAcl } from '@lockstep/policy/acl';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import { readPolicies } from '@lockstep/policy/read-policy';
import { NamespaceId } from '@lockstep/contract/ids';
import type { NamedPolicy } from '@lockstep/policy/explain';
import { type GrantReview, ServiceGrantCache } from './service-grants.ts';

/** Maximum number of cached ACLs, one for each distinct set of policies in each namespace. */
const aclsMax = 20_000;
/** Maximum sum of `Acl.size` over the cache. An ACL takes up to about twenty times its size in memory. */
const cachedSizeMax = 12 * 1024 * 1024;

/**
 * Maximum number of per-entity ACLs cached for each set of policies. Each has its identity templates expanded for one
 * entity.
 */
const expandedAclsMax = 1_000;
/** Size charged for each per-entity ACL in addition to its expanded rules. */
const expandedAclOverhead = 64;

interface CompiledAcl {
  readonly sources: readonly object[];
  readonly acl: Acl;
  /** The ACL with its templates expanded, by entity id. */
  readonly expanded: Map<string, TemplateExpandedAcl & { readonly stamp: string }>;
  /** The entry's share of the cache's size, including `expanded`.  */
  size: number;
  /** True if the ACL was not used since the last call of `evictIdle`. */
  isIdle: boolean;
  /** The cache's count of moves when this entry last became the newest. */
  movedAt: number;
}

/** A caller's entity, with its groups in the namespace whose policies are evaluated. */
export interface GrantIdentity extends Identity {
  /** True if the entity belongs to an ancestor of that namespace. */
  readonly isFromAncestor?: boolean;
}

/** A caller's entity and groups, with the versions of the storage keys that they were read from. */
export interface VersionedIdentity {
  readonly identity: GrantIdentity;
  /** Ends with the IDs of the access grants, because one can expire without a write. */
  readonly versions: readonly (number | string)[];
  /** Reads the versions of the aliases, which makes the request depend on them even if its ACL is cached. */
  readonly readAliasVersions: () => readonly number[];
}

interface TemplateExpandedAcl {
  readonly acl: Acl;
  /**
   * True if a policy template refers to the entity's aliases. The ACL can then change when a login updates an alias.
   */
  readonly usesAliases: boolean;
}

/** Compiles policy sets into ACLs and caches each until one of its policies changes. */
export class AclCache {
  readonly services: ServiceGrantCache;
  /** Ordered approximately from the least to the most recently used. */
  readonly #compiled = new Map<string, CompiledAcl>();
  readonly #byAcl = new WeakMap<Acl, CompiledAcl>();
  #moveCount = 0;
  #size = 0;

  constructor(reviewGrant: GrantReview) {
    this.services = new ServiceGrantCache(reviewGrant);
  }

  /**
   * Expands the templates of an ACL from `compile` for an identity. The result is cached until the identity changes.
   */
  expand(baseAcl: Acl, { identity, versions, readAliasVersions }: VersionedIdentity): Acl {
    const entry = this.#byAcl.get(baseAcl);
    const cached = entry?.expanded.get(identity.entity.id);
    const buildStamp = (usesAliases: boolean): string =>
      [...versions, ...(usesAliases ? readAliasVersions() : [])].join();
    if (cached !== undefined && cached.stamp === buildStamp(cached.usesAliases)) return cached.acl;
    let usesAliases = false;
    const acl = baseAcl.forIdentity(
      toTemplateIdentity(identity, () => {
        usesAliases = true;
      }),
    );
    const expanded = { acl, usesAliases, stamp: buildStamp(usesAliases) };
    if (entry === undefined) return acl;
    if (entry.expanded.size >= expandedAclsMax) entry.expanded.clear();
    entry.expanded.set(identity.entity.id, expanded);
    // The stamp of an entity in many groups takes more memory than its rules.
    this.#grow(entry, acl.size - baseAcl.size + expandedAclOverhead + Math.floor(expanded.stamp.length / 20));
    return acl;
  }

  /** @param policies - The state of the namespace's policy mount. */
  compile(namespace: NamespaceId, policies: ReadableState, names: readonly string[]): Acl {
    // A policy that doesn't exist (any more) grants nothing.
    return this.compileRead(namespace, names, readPolicies(policies, names));
  }

  /** Like `compile`, for the policies that were read for `names`. */
  compileRead(namespace: NamespaceId, names: readonly string[], policies: readonly NamedPolicy[]): Acl {
    const key = `${namespace}\n${names.join('\n')}`;
    const sources = policies.map(({ policy }) => policy);
    const cached = this.#compiled.get(key);
    if (
      cached?.sources.length === sources.length &&
      cached.sources.every((source, index) => source === sources[index])
    ) {
      this.#markUsed(key, cached);
      return cached.acl;
    }
    if (cached !== undefined) this.#evict(key, cached);
    const entry: CompiledAcl = {
      sources,
      acl: buildAcl(sources),
      expanded: new Map(),
      size: 0,
      isIdle: false,
      movedAt: 0,
    };
    this.#moveToEnd(key, entry);
    this.#byAcl.set(entry.acl, entry);
    this.#grow(entry, entry.acl.size + key.length);
    return entry.acl;
  }

  /** Evicts the ACLs that were not used since the previous call, such as those of deleted services. */
  evictIdle(): void {
    for (const [key, entry] of this.#compiled) {
      if (entry.isIdle) this.#evict(key, entry);
      entry.isIdle = true;
    }
  }

  #markUsed(key: string, entry: CompiledAcl): void {
    entry.isIdle = false;
    // An entry in the newest quarter stays in place. V8 keeps a deleted entry in its bucket until the map is rebuilt,
    // so moving the same few keys again and again takes time in proportion to the size of the map.
    if (this.#moveCount - entry.movedAt >= this.#compiled.size / 4) this.#moveToEnd(key, entry);
  }

  #moveToEnd(key: string, entry: CompiledAcl): void {
    this.#compiled.delete(key);
    this.#compiled.set(key, entry);
    entry.movedAt = ++this.#moveCount;
  }

  /** Adds to an entry's size, then evicts the least recently used entries until the cache is within its limits. */
  #grow(entry: CompiledAcl, size: number): void {
    entry.size += size;
    this.#size += size;
    for (const [key, oldest] of this.#compiled) {
      if (this.#compiled.size <= aclsMax && this.#size <= cachedSizeMax) return;
      this.#evict(key, oldest);
    }
  }

  #evict(key: string, entry: CompiledAcl): void {
    this.#compiled.delete(key);
    if (this.#byAcl.get(entry.acl) === entry) this.#byAcl.delete(entry.acl);
    this.#size -= entry.size;
  }
}

/**
 * Converts an identity for policy templates. Calls `onAliasesRead` when a template reads the aliases.
 *
 * Names and metadata identify an entity only within its namespace. An ancestor's entity is therefore granted access by
 * its ID alone.
 */
export function toTemplateIdentity(identity: GrantIdentity, onAliasesRead?: () => void): TemplateIdentity {
  const { entity, isFromAncestor } = identity;
  const complete = buildTemplateIdentity(identity, onAliasesRead);
  if (isFromAncestor !== true) return complete;
  const unnamed = { id: entity.id, name: undefined, metadata: new Map<string, string>(), aliases: [] };
  return { entity: unnamed, groups: complete.groups, forDenyRules: complete };
}
