import type { Fields } from '@lockstep/contract/fields';
import type { SecretDeclarations } from '@lockstep/contract/secret-fields';
import type { UndeclaredVaultFieldRule } from '@lockstep/contract/vault-fields';

/** The declarations of an engine that the importer uses. */
export interface EngineDeclarations extends SecretDeclarations {
  readonly class: string;
  readonly kind: string;
  readonly routes: readonly { readonly fields: Fields }[];
  readonly vaultFields?: readonly UndeclaredVaultFieldRule[];
}

/**
 * Loads this build's engines. The target's OpenAPI document cannot replace them, because it describes only mounts that
 * exist. The import is dynamic, so that other commands start quickly.
 */
export async function loadEngines(): Promise<readonly EngineDeclarations[]> {
  return Object.values(await import('@lockstep/server/engines'));
}

/** Returns the fields that list the policies which a role, user, entity, group or token role can grant. */
export async function loadPolicyFields(): Promise<readonly string[]> {
  const declared = (await loadEngines())
    .filter((engine) => engine.class === 'auth')
    .flatMap(({ routes }) => routes.flatMap(({ fields }) => Object.entries(fields)))
    .flatMap(([name, { grantsPolicies }]) => (grantsPolicies === 'names' ? [name] : []));
  // Identities and token roles belong to built-in mounts.
  return [...new Set([...declared, 'policies', 'allowed_policies'])];
}
