import type { SecretDeclarations } from '@lockstep/contract/secret-fields';
import type { UndeclaredVaultFieldRule } from '@lockstep/contract/vault-fields';

/** The declarations of an engine that the importer uses. */
export interface EngineDeclarations extends SecretDeclarations {
  readonly class: string;
  readonly kind: string;
  readonly vaultFields?: readonly UndeclaredVaultFieldRule[];
}

/**
 * Loads this build's engines. The target's OpenAPI document cannot replace them, because it describes only mounts that
 * exist. The import is dynamic, so that other commands start quickly.
 */
export async function loadEngines(): Promise<readonly EngineDeclarations[]> {
  return Object.values(await import('@lockstep/server/engines'));
}
