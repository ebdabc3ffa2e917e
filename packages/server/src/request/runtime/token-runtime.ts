import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import type { TokenEngineRuntime } from '@lockstep/auth/token/token-runtime';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { hasPolicy } from '@lockstep/policy/read-policy';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import { renewLoginToken } from '../login/renew-login.ts';
import { ClientHeldValueEncryptor, type KeyringSource } from '../client-held-value-encryptor.ts';
import { findOrCreateLoginEntity } from '../login/login.ts';
import { applySources, listIdentityPolicies, readIdentity } from '../authorize/authenticate.ts';
import type { EngineRunner, TokenVerifier } from '../runtime-interfaces.ts';
import { describeOrigin } from '../sources/origin.ts';

/** Creates the node services that the token engine depends on. */
export function createTokenEngineRuntime(
  runtime: EngineRunner & TokenVerifier,
  sealController: KeyringSource,
): TokenEngineRuntime {
  const sealer = new ClientHeldValueEncryptor(sealController, 'token');
  const forReply: Pick<EngineRunner, 'state'> = {
    state: (mount) => ignoreConflicts(runtime.state(mount), 'the result appears only in the reply'),
  };
  return {
    identityPolicies: (namespace, entityId) =>
      listIdentityPolicies(readIdentity(forReply, { mounts: getNamespaceMounts(namespace) }, entityId)),
    applySources: (token) => applySources(runtime, token),
    describeOrigin: (token) => describeOrigin(runtime, token),
    isEntityEnabled: (namespace, entityId) =>
      readIdentity(forReply, { mounts: getNamespaceMounts(namespace) }, entityId)?.entity.isDisabled === false,
    unknownPolicies: (namespace, names) =>
      names.filter((name) => !hasPolicy(forReply.state(getNamespaceMounts(namespace).policy), name)),
    resolveAliasEntity: (call, name) => {
      const login = { alias: { name, metadata: {} }, groups: [] };
      const { entity } = findOrCreateLoginEntity(runtime, call, call.mount, login);
      return { entityId: entity.entityId, facts: entity.facts.map((fact) => identityFacts.encode(fact)) };
    },
    renewLogin: (call, token, seconds) => renewLoginToken(runtime, { call, token, seconds }),
    timeOffsetMs: () => runtime.time.offsetMs,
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
