import { Secret } from '@lockstep/contract/secret';
import { type AzureOfTests, startAzure } from '@lockstep/seal/azure-key-vault/azure.fixture';
import { azureKeyVault } from '@lockstep/seal/azure-key-vault/azure-key-vault';
import { envelopeSeal } from '@lockstep/seal/envelope-seal';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';
import { openRealNode, type RealNode } from './real-node.fixture.ts';

export interface VaultSealedNode {
  readonly node: RealNode;
  readonly azure: AzureOfTests;
  /** Base64-encoded recovery keys. */
  readonly recoveryKeys: readonly string[];
  readonly close: () => Promise<void>;
}

/** Starts a node with three seals: a key file, an Azure Key Vault named `azure`, and recovery keys. */
export async function openVaultSealedNode(init: {
  readonly recovery_shares: number;
  readonly recovery_threshold: number;
}): Promise<VaultSealedNode> {
  const azure = await startAzure();
  const { clientSecret: secret, ...settings } = azure.settings;
  const clientSecret = Secret.fromText(secret);
  const vault: ConfiguredSeal = {
    type: 'azurekeyvault',
    name: 'azure',
    settings,
    open: async ({ random }) => envelopeSeal(await azureKeyVault({ name: 'azure', ...settings, clientSecret }), random),
  };
  const node = await openRealNode({
    change: (config) => ({
      ...config,
      http: { ...config.http, allowsUnauthenticatedGenerateRoot: true },
      seals: [...config.seals, vault],
    }),
    init,
  });
  const keys = node.initialised['recovery_keys_base64'];
  return {
    node,
    azure,
    recoveryKeys: Array.isArray(keys) ? keys.map(String) : [],
    close: async () => {
      await node.close();
      await azure.close();
    },
  };
}
