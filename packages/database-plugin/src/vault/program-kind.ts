import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { PluginProtocol } from '@lockstep/plugin-host/go-plugin/handshake';
import { VaultPlugin } from '@lockstep/plugin-host/go-plugin/vault-plugin';
import type { DatabaseKind } from '../database.ts';
import { VaultPluginDatabase } from './vault-database.ts';

/** Maximum size of a gRPC response from a Vault plugin. */
const pluginResponseBytesMax = 1024 * 1024;

/** Version 5 serves one connection per process, and version 6 supports multiplexing. */
export const databaseProtocol: PluginProtocol = {
  name: 'database',
  cookie: { VAULT_DATABASE_PLUGIN: '926a0820-aea2-be28-51d6-83cdf00e8edb' },
  versions: [5, 6],
  multiplexingVersion: 6,
  responseBytesMax: pluginResponseBytesMax,
  quotesOutput: true,
};

/** Opens an unmodified executable that implements Vault's database plugin protocol. */
export function openVaultPlugin(
  file: PluginFile,
  onFailure: (reason: string) => void,
): DatabaseKind & { readonly close: () => Promise<void> } {
  const plugin = new VaultPlugin(file, databaseProtocol, onFailure);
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

/** Starts an executable, and reports whether it completes the handshake of a database plugin. */
export async function speaksDatabaseProtocol(file: PluginFile): Promise<boolean> {
  const plugin = new VaultPlugin(file, databaseProtocol);
  try {
    await plugin.acquireSlot();
    return true;
  } catch {
    return false;
  } finally {
    await plugin.close();
  }
}
