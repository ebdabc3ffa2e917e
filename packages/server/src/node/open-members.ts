import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { SecureContext } from 'node:tls';
import { pooledRandom } from '@lockstep/seal/random';
import { readAuthority } from '@lockstep/engine-system/cluster-state';
import type { ClusterCa } from '@lockstep/engine-system/facts.generated';
import type { NodeConfig } from './config.ts';
import { faultFields } from '../telemetry/log.ts';
import { rootMounts } from '@lockstep/storage/mounts';
import type { NodeContext } from './node-context.ts';
import { JoinContext, joinServerName } from '../features/cluster/join-context.ts';
import { IdentityFolder } from './bootstrap/node-identity.ts';

/**
 * Returns a function that reads the CA created at bootstrap. It yields undefined once the key has moved from the local
 * disk to the replicated state.
 */
export function founderAuthorityOf(config: NodeConfig): () => ClusterCa | undefined {
  const folder = new IdentityFolder(config.dataDirectory);
  return () => {
    const keyPem = folder.readAuthorityKey();
    if (keyPem === undefined) return undefined;
    return {
      certificate: new X509Certificate(folder.readKeys().authorityPem).raw,
      pkcs8: createPrivateKey(keyPem).export({ type: 'pkcs8', format: 'der' }),
    };
  };
}

/** Returns an SNI resolver that selects the TLS context for joining nodes. */
export function joinContextOf(node: NodeContext): (serverName: string) => Promise<SecureContext | undefined> {
  const { config, keeper, host, wallMs, log } = node;
  const folder = new IdentityFolder(config.dataDirectory);
  const authority = (): ClusterCa | undefined =>
    keeper.isSealed ? undefined : readAuthority(host.state(rootMounts.system));
  const context = new JoinContext({ authority, name: config.node.name, random: pooledRandom(), wallMs });
  return async (serverName) => {
    if (serverName !== joinServerName) return undefined;
    const made = await context.context();
    // The CA key is now stored encrypted in the state, so delete the plaintext copy.
    if (made !== undefined && folder.readAuthorityKey() !== undefined)
      await folder.forgetAuthorityKey().catch((error: unknown) => log.error('authority-key-kept', faultFields(error)));
    return made;
  };
}
