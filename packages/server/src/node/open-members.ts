import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createPooledRandom } from '@lockstep/seal/random';
import { readClusterCa } from '@lockstep/engine-system/cluster-state';
import type { ClusterCa } from '@lockstep/engine-system/facts.generated';
import type { NodeConfig } from './config/config.ts';
import { toErrorLogFields } from '../telemetry/log.ts';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { NodeContext } from './node-context.ts';
import { JoinCertificate, type TlsCredentials } from '../features/cluster/members/join-context.ts';
import { NodeIdentityStore } from './bootstrap/node-identity.ts';

/**
 * Returns a function that reads the CA created at bootstrap from the local disk. That function returns undefined once
 * the CA key has moved to the replicated state.
 */
export function createBootstrapCaReader(config: NodeConfig): () => ClusterCa | undefined {
  const folder = new NodeIdentityStore(config.dataDirectory);
  return () => {
    const keyPem = folder.readCaKey();
    if (keyPem === undefined) return undefined;
    return {
      certificate: new X509Certificate(folder.readKeys().authorityPem).raw,
      pkcs8: createPrivateKey(keyPem).export({ type: 'pkcs8', format: 'der' }),
    };
  };
}

/** Returns a function that provides the TLS credentials that the HTTP listener presents to joining nodes. */
export function createJoinCredentialsSource(node: NodeContext): () => Promise<TlsCredentials | undefined> {
  const { config, sealController, runtime, wallMs, log } = node;
  const folder = new NodeIdentityStore(config.dataDirectory);
  const authority = (): ClusterCa | undefined =>
    sealController.isSealed ? undefined : readClusterCa(runtime.state(rootNamespaceMounts.system));
  const certificate = new JoinCertificate({ authority, name: config.node.name, random: createPooledRandom(), wallMs });
  return async () => {
    const credentials = await certificate.getCredentials();
    // The CA key is now stored encrypted in the state, so delete the plaintext copy.
    if (credentials !== undefined && folder.readCaKey() !== undefined)
      await folder.deleteCaKey().catch((error: unknown) => log.error('ca-key-delete-failed', toErrorLogFields(error)));
    return credentials;
  };
}
