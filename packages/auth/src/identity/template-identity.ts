import type { TemplateAlias, TemplateIdentity } from '@lockstep/contract/identity-template';
import { type Identity, toMetadataMap } from './read-identity.ts';

/**
 * Converts an identity for templates. The aliases are read only if a template uses them, which calls `onAliasesRead`.
 */
export function buildTemplateIdentity(
  { entity, readAliases, groups }: Identity,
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
        converted ??= readAliases().map(({ id, name, mountAccessor, metadata, customMetadata }) => ({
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
