import { type Identity, mapOf } from '@lockstep/auth/identity/read-identity';
import type { ReadableState } from '@lockstep/contract/state';
import { type Acl, aclOf } from '@lockstep/policy/acl';
import type { TemplateAlias, TemplateIdentity } from '@lockstep/contract/identity-template';
import { policyKey } from '@lockstep/policy/keys';
import { readPolicies } from '@lockstep/policy/read-policy';

/** Maximum distinct policy sets with a cached ACL. Far more than a cluster has roles. */
const aclsMax = 1_000;
/** Maximum sum of `Acl.size` over the cache. An ACL takes up to about twenty times its size in memory. */
const cachedSizeMax = 12 * 1024 * 1024;

/** Maximum entities with a cached expanded ACL, per policy set. */
const filledInMax = 1_000;

interface Compiled {
  readonly sources: readonly object[];
  readonly acl: Acl;
}

/** An identity as read for a request, with the versions of its state keys. */
export interface KnownIdentity {
  readonly identity: Identity;
  readonly versions: readonly number[];
  readonly aliasVersions: readonly number[];
}

export interface FilledIn {
  readonly acl: Acl;
  /** True if a template reads the entity's aliases, so that a login can change the ACL. */
  readonly goesByAliases: boolean;
}

/** Compiles policy sets into ACLs and caches each until one of its policies changes. */
export class AclCache {
  readonly #filledIn = new WeakMap<Acl, Map<string, FilledIn & { readonly stamp: string }>>();
  readonly #compiled = new Map<string, Compiled>();
  #size = 0;

  /** Expands an ACL's templates for an identity. The result is cached until the identity changes. */
  filledIn(general: Acl, { identity, versions, aliasVersions }: KnownIdentity): FilledIn {
    const byEntity = this.#filledIn.get(general) ?? new Map<string, FilledIn & { readonly stamp: string }>();
    this.#filledIn.set(general, byEntity);
    const known = byEntity.get(identity.entity.id);
    const stampOf = (goesByAliases: boolean): string => [...versions, ...(goesByAliases ? aliasVersions : [])].join();
    if (known !== undefined && known.stamp === stampOf(known.goesByAliases)) return known;
    let goesByAliases = false;
    const acl = general.of(
      templateIdentity(identity, () => {
        goesByAliases = true;
      }),
    );
    this.#reserve(acl.size - general.size);
    const made = { acl, goesByAliases, stamp: stampOf(goesByAliases) };
    if (byEntity.size >= filledInMax) byEntity.clear();
    byEntity.set(identity.entity.id, made);
    return made;
  }

  of(policies: ReadableState, names: readonly string[]): Acl {
    const key = names.join('\n');
    // A policy that doesn't exist (any more) grants nothing.
    const sources = readPolicies(policies, names).map(({ policy }) => policy);
    const known = this.#compiled.get(key);
    if (
      known !== undefined &&
      known.sources.length === sources.length &&
      known.sources.every((source, at) => source === sources[at])
    )
      return known.acl;
    const acl = aclOf(sources);
    this.#reserve(acl.size + key.length);
    this.#compiled.set(key, { sources, acl });
    return acl;
  }

  /** Empties the cache if it is full. Expanded ACLs are released with the ACL that they came from. */
  #reserve(size: number): void {
    if (this.#compiled.size >= aclsMax || this.#size + size > cachedSizeMax) {
      this.#compiled.clear();
      this.#size = 0;
    }
    this.#size += size;
  }
}

/** Converts an identity for policy templates. Calls `onAliasesRead` when a template reads the aliases. */
export function templateIdentity(
  { entity, aliases, groups }: Identity,
  aliasesRead: () => void = () => undefined,
): TemplateIdentity {
  let converted: readonly TemplateAlias[] | undefined;
  return {
    entity: {
      id: entity.id,
      name: entity.name,
      metadata: mapOf(entity.metadata),
      get aliases() {
        aliasesRead();
        converted ??= aliases.map(({ id, name, mountAccessor, metadata, customMetadata }) => ({
          id,
          name,
          mountAccessor,
          metadata: mapOf(metadata),
          customMetadata: mapOf(customMetadata),
        }));
        return converted;
      },
    },
    groups: groups.map(({ id, name, metadata }) => ({ id, name, metadata: mapOf(metadata) })),
  };
}

/** Returns the state keys of the named policies, except the built-in `root`. */
export function policyKeysOf(names: readonly string[]): readonly string[] {
  return names.filter((name) => name !== 'root').map(policyKey);
}
