import type { Token } from '@lockstep/auth/token/lookup';
import { isObject } from '@lockstep/contract/fields';
import type { TemplateAlias, TemplateEntity, TemplateIdentity } from '@lockstep/contract/identity-template';

export interface OldToken extends Token {
  /** Set only if the old Vault issued the token and the token has an entity. */
  readonly oldEntity?: OldEntity | 'unreadable';
}

export interface OldEntity extends TemplateEntity {
  readonly aliases: readonly (TemplateAlias & { readonly mountPath: string })[];
}

type Fields = { readonly [name: string]: unknown };

/** Parses the old Vault's response for `identity/entity/id/ID`. */
export function oldEntityFrom(about: Fields): OldEntity {
  const aliases = Array.isArray(about['aliases']) ? about['aliases'].filter(isObject) : [];
  return {
    ...named(about),
    aliases: aliases.map((alias) => ({
      ...named(alias),
      mountAccessor: textIn(alias, 'mount_accessor'),
      mountPath: textIn(alias, 'mount_path'),
      customMetadata: mapOf(alias['custom_metadata']),
    })),
  };
}

/**
 * Converts an entity of the old Vault for policy templates. Each alias matches both its old accessor and that of the
 * local mount at the same path, which the importer writes into policies. Groups are omitted because a token cannot read
 * its own groups.
 */
export function oldIdentity(
  entity: OldEntity | 'unreadable',
  accessorAt: (mountPath: string) => string | undefined,
): TemplateIdentity {
  if (entity === 'unreadable') return { entity: undefined, groups: [], isPartial: true };
  const aliases = entity.aliases.flatMap((alias) => [
    alias,
    { ...alias, mountAccessor: accessorAt(alias.mountPath) ?? alias.mountAccessor },
  ]);
  return { entity: { ...entity, aliases }, groups: [], isPartial: true };
}

function named(about: Fields): Pick<TemplateEntity, 'id' | 'name' | 'metadata'> {
  return { id: textIn(about, 'id'), name: textIn(about, 'name'), metadata: mapOf(about['metadata']) };
}

function mapOf(value: unknown): ReadonlyMap<string, string> {
  return new Map(isObject(value) ? Object.keys(value).map((name) => [name, textIn(value, name)]) : []);
}

export function textIn(about: Fields, name: string): string {
  const value = about[name];
  return typeof value === 'string' ? value : '';
}

/** Id prefix of tokens issued by the old Vault. */
export const oldTokenPrefix = 'batch/old/';
