import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { DatabaseKind } from '../database.ts';
import { VaultPluginDatabase } from './vault-database.ts';
import { VaultPlugin } from './vault-plugin.ts';

/** Opens an unmodified executable that implements Vault's database plugin protocol. */
export function openVaultPlugin(file: PluginFile): DatabaseKind & { readonly close: () => Promise<void> } {
  const plugin = new VaultPlugin(file);
  return {
    names: [file.name],
    // Allow all credential types; the plugin rejects those it does not support.
    credentialTypes: ['password', 'rsa_private_key', 'client_certificate'],
    // Generate conservative usernames of at most 30 characters. The plugin protocol does not expose the database's
    // username limits.
    usernameTemplate: '{{ printf "v_%s_%s" (.RoleName | truncate 7 | replace "-" "_") (random 20) }}',
    usernameLengthMax: 255,
    // Allow roles without creation statements, because several plugins have defaults. A plugin without defaults returns
    // its own error.
    acceptsEmptyCreationStatements: true,
    open: (details, logStatement) => new VaultPluginDatabase(plugin, details, logStatement),
    close: async () => await plugin.close(),
  };
}
