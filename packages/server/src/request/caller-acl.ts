import { type Identity, toMetadataMap } from '@lockstep/auth/identity/read-identity';
import type { ReadableState } from '@lockstep/contract/state';
import { type Acl, buildAcl } from '@lockstep/policy/acl';
import type { TemplateAlias, TemplateIdentity } from '@lockstep/contract/identity-template';
import { policyStorageKey } from '@lockstep/policy/keys';
import { readPolicies } from '@lockstep/policy/read-policy';

/** Maximum number of cached ACLs, one for each distinct set of policies. Far more than a cluster has roles. */
const aclsMax = 1_000;
/** Maximum sum of `Acl.size` over the cache. An ACL takes up to about twenty times its size in memory. */
const cachedSizeMax = 12 * 1024 * 1024;

/**
 * Maximum number of per-entity ACLs cached for each set of policies. Each has its identity templates expanded for one
 * entity.
 */
const expandedAclsMax = 1_000;

interface CompiledAcl {
  readonly sources: readonly object[];
  readonly acl: Acl;
}

/** A caller's entity and groups, with the versions of the storage keys that they were read from. */
export interface VersionedIdentity {
  readonly identity: Identity;
  readonly versions: readonly number[];
  readonly aliasVersions: readonly number[];
}

export interface TemplateExpandedAcl {
  readonly acl: Acl;
  /**
   * True if a policy template refers to the entity's aliases. The ACL can then change when a login updates an alias.
   */
  readonly usesAliases: boolean;
}

/** Compiles policy sets into ACLs and caches each until one of its policies changes. */
export class AclCache {
  readonly #expanded = new WeakMap<Acl, Map<string, TemplateExpandedAcl & { readonly stamp: string }>>();
  readonly #compiled = new Map<string, CompiledAcl>();
  #size = 0;

  /** Expands an ACL's templates for an identity. The result is cached until the identity changes. */
  expand(baseAcl: Acl, { identity, versions, aliasVersions }: VersionedIdentity): TemplateExpandedAcl {
    const byEntity = this.#expanded.get(baseAcl) ?? new Map<string, TemplateExpandedAcl & { readonly stamp: string }>();
    this.#expanded.set(baseAcl, byEntity);
    const cached = byEntity.get(identity.entity.id);
    const buildStamp = (usesAliases: boolean): string => [...versions, ...(usesAliases ? aliasVersions : [])].join();
    if (cached !== undefined && cached.stamp === buildStamp(cached.usesAliases)) return cached;
    let goesByAliases = false;
    const acl = baseAcl.forIdentity(
      toTemplateIdentity(identity, () => {
        goesByAliases = true;
      }),
    );
    this.#reserve(acl.size - baseAcl.size);
    const expanded = { acl, usesAliases: goesByAliases, stamp: buildStamp(goesByAliases) };
    if (byEntity.size >= expandedAclsMax) byEntity.clear();
    byEntity.set(identity.entity.id, expanded);
    return expanded;
  }

  compile(policies: ReadableState, names: readonly string[]): Acl {
    const key = names.join('\n');
    // A policy that doesn't exist (any more) grants nothing.
    const sources = readPolicies(policies, names).map(({ policy }) => policy);
    const cached = this.#compiled.get(key);
    if (
      cached !== undefined &&
      cached.sources.length === sources.length &&
      cached.sources.every((source, index) => source === sources[index])
    )
      return cached.acl;
    const acl = buildAcl(sources);
    this.#reserve(acl.size + key.length);
    this.#compiled.set(key, { sources, acl });
    return acl;
  }

  /** Accounts for a new cache entry of the given size, first emptying the cache if it is full. */
  #reserve(size: number): void {
    if (this.#compiled.size >= aclsMax || this.#size + size > cachedSizeMax) {
      this.#compiled.clear();
      this.#size = 0;
    }
    this.#size += size;
  }
}

/** Converts an identity for policy templates. Calls `onAliasesRead` when a template reads the aliases. */
export function toTemplateIdentity(
  { entity, aliases, groups }: Identity,
  onAliasesRead: () => void = () => undefined,
): TemplateIdentity {
  let converted: readonly TemplateAlias[] | undefined;
  return {
    entity: {
      id: entity.id,
      name: entity.name,
      metadata: toMetadataMap(entity.metadata),
      get aliases() {
        onAliasesRead();
        converted ??= aliases.map(({ id, name, mountAccessor, metadata, customMetadata }) => ({
          id,
          name,
          mountAccessor,
          metadata: toMetadataMap(metadata),
          customMetadata: toMetadataMap(customMetadata),
        }));
        return converted;
      },
    },
    groups: groups.map(({ id, name, metadata }) => ({ id, name, metadata: toMetadataMap(metadata) })),
  };
}

/** Returns the state keys of the named policies, except the built-in `root`. */
export function listPolicyStorageKeys(names: readonly string[]): readonly string[] {
  return names.filter((name) => name !== 'root').map(policyStorageKey);
}
