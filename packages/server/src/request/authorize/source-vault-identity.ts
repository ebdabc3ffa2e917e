import type { Token } from '@lockstep/auth/token/lookup';
import { isObject } from '@lockstep/contract/fields';
import type { TemplateAlias, TemplateEntity, TemplateIdentity } from '@lockstep/contract/identity-template';

export interface SourceVaultToken extends Token {
  /** Set only if the source Vault issued the token and the token has an entity. */
  readonly oldEntity?: SourceVaultEntity | 'unreadable';
}

export interface SourceVaultEntity extends TemplateEntity {
  readonly aliases: readonly (TemplateAlias & { readonly mountPath: string })[];
}

type Fields = { readonly [name: string]: unknown };

/** Parses the source Vault's response for `identity/entity/id/ID`. */
export function parseSourceVaultEntity(data: Fields): SourceVaultEntity {
  const aliases = Array.isArray(data['aliases']) ? data['aliases'].filter(isObject) : [];
  return {
    ...parseCommonFields(data),
    aliases: aliases.map((alias) => ({
      ...parseCommonFields(alias),
      mountAccessor: getStringField(alias, 'mount_accessor'),
      mountPath: getStringField(alias, 'mount_path'),
      customMetadata: toStringMap(alias['custom_metadata']),
    })),
  };
}

/**
 * Converts an entity from the migration's source Vault to an identity for policy templates.
 *
 * Each alias is listed twice: with its original mount accessor, and with the local accessor that imported policies use.
 * Groups are omitted because a token cannot read its own groups.
 */
export function buildSourceVaultIdentity(
  entity: SourceVaultEntity | 'unreadable',
  accessorAt: (mountPath: string) => string | undefined,
): TemplateIdentity {
  if (entity === 'unreadable') return { entity: undefined, groups: [], isPartial: true };
  const aliases = entity.aliases.flatMap((alias) => [
    alias,
    { ...alias, mountAccessor: accessorAt(alias.mountPath) ?? alias.mountAccessor },
  ]);
  return { entity: { ...entity, aliases }, groups: [], isPartial: true };
}

function parseCommonFields(data: Fields): Pick<TemplateAlias, 'id' | 'name' | 'metadata'> {
  return {
    id: getStringField(data, 'id'),
    name: getStringField(data, 'name'),
    metadata: toStringMap(data['metadata']),
  };
}

function toStringMap(value: unknown): ReadonlyMap<string, string> {
  return new Map(isObject(value) ? Object.keys(value).map((name) => [name, getStringField(value, name)]) : []);
}

export function getStringField(data: Fields, name: string): string {
  const value = data[name];
  return typeof value === 'string' ? value : '';
}

/** Prefix of the local ids of tokens that were issued by the Vault server being migrated from. */
export const sourceVaultTokenIdPrefix = 'batch/old/';
