import { Secret } from '@lockstep/contract/secret';
import { type FakeAzure, startFakeAzure } from '@lockstep/seal/azure-key-vault/azure.fixture';
import { createAzureKeyVaultService } from '@lockstep/seal/azure-key-vault/azure-key-vault';
import { createEnvelopeSeal } from '@lockstep/seal/envelope-seal';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';
import { startTestNode } from './cluster/test-cluster.ts';
import type { TestNode } from './cluster/test-node.ts';

export interface AzureAutoUnsealNode {
  readonly node: TestNode;
  readonly azure: FakeAzure;
  /** Base64-encoded recovery keys. */
  readonly recoveryKeys: readonly string[];
  readonly close: () => Promise<void>;
}

/** Starts a node with three seals: a key file, an Azure Key Vault named `azure`, and recovery keys. */
export async function openAzureAutoUnsealNode(init: {
  readonly recovery_shares: number;
  readonly recovery_threshold: number;
}): Promise<AzureAutoUnsealNode> {
  const azure = await startFakeAzure();
  const { clientSecret: secret, ...settings } = azure.settings;
  const clientSecret = Secret.fromText(secret);
  const vault: ConfiguredSeal = {
    type: 'azurekeyvault',
    name: 'azure',
    settings,
    open: async ({ random }) =>
      createEnvelopeSeal(await createAzureKeyVaultService({ name: 'azure', ...settings, clientSecret }), random),
  };
  const node = await startTestNode({
    change: (config) => ({
      ...config,
      http: { ...config.http, allowsUnauthenticatedGenerateRoot: true },
      seals: [...config.seals, vault],
    }),
    init,
  });
  const keys = node.initResponse['recovery_keys_base64'];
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
