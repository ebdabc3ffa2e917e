import type { TokenEngineHost } from '@lockstep/auth/token/token-host';
import { LockstepError } from '@lockstep/contract/errors';
import { ReadSet, ignoreConflicts } from '@lockstep/contract/read-set';
import { hasPolicy } from '@lockstep/policy/read-policy';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import { requestDeadlineMs } from '../limits.ts';
import { renewLoginToken } from './renew-login.ts';
import { ClientHeldValueEncryptor, type KeyringSource } from './keyring-sealer.ts';
import { findOrCreateLoginEntity } from './login.ts';
import { toIdentityRecords } from './login-mfa.ts';
import { listIdentityPolicies, readIdentity } from './authenticate.ts';
import { expectWithinQuotas } from './namespace-quotas.ts';
import type { Host } from './host.ts';

/** Creates the node services that the token engine depends on. */
export function createTokenEngineHost(host: Host, sealController: KeyringSource): TokenEngineHost {
  const sealer = new ClientHeldValueEncryptor(sealController, 'token');
  const forReply: Pick<Host, 'state'> = {
    state: (mount) => ignoreConflicts(host.state(mount), 'the result appears only in the reply'),
  };
  return {
    identityPolicies: (namespace, entityId) =>
      listIdentityPolicies(readIdentity(forReply, { mounts: getNamespaceMounts(namespace) }, entityId)),
    unknownPolicies: (namespace, names) =>
      names.filter((name) => !hasPolicy(forReply.state(getNamespaceMounts(namespace).policy), name)),
    resolveAliasEntity: async (call, name) => {
      const login = { alias: { name, metadata: {} }, groups: [] };
      // The entity has its own transaction, and so its own read set.
      const reads = new ReadSet();
      const { entity } = host.trackReads(reads, () => findOrCreateLoginEntity(host, call, call.mount, login));
      const facts = toIdentityRecords(call, entity.facts);
      const expects = reads.take(expectWithinQuotas(call.namespace));
      await host.recordFacts({ facts, expects }, performance.now() + requestDeadlineMs);
      return entity.entityId;
    },
    renewLogin: (call, token, seconds) => renewLoginToken(host, { call, token, seconds }),
    sealToken: (record) => sealer.seal(record),
    openToken: (sealed) => {
      try {
        return sealer.open(sealed);
      } catch (error) {
        if (error instanceof LockstepError && error.code === 'sealed') throw error;
        // The input is untrusted, so a decryption failure only means an invalid token.
        return undefined;
      }
    },
  };
}
