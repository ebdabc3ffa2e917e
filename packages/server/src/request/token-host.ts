import type { TokenHost } from '@lockstep/auth/token/token-host';
import { LockstepError } from '@lockstep/contract/errors';
import { hasPolicy } from '@lockstep/policy/read-policy';
import { requestDeadlineMs } from '../limits.ts';
import { renewLogin } from './renew-login.ts';
import type { SealKeeper } from '../apply/seal-keeper.ts';
import { CurrentSealer } from './current-sealer.ts';
import { entityOf } from './grants.ts';
import { policiesOfIdentity, readIdentity } from './gate.ts';
import type { Host } from './host.ts';

/** Creates the node services that the token engine depends on. */
export function tokenHostOf(host: Host, keeper: SealKeeper): TokenHost {
  const sealer = new CurrentSealer(keeper, 'token');
  return {
    identityPolicies: (entityId) => policiesOfIdentity(readIdentity(host, entityId)),
    unknownPolicies: (names) => names.filter((name) => !hasPolicy(host.state(host.mounts.policy), name)),
    entityOfAlias: async (call, name) => {
      const login = { alias: { name, metadata: {} }, groups: [] };
      const { entityId, facts, expects } = entityOf(host, { call, mount: { view: call.mount } }, login);
      await host.recordFacts({ facts, expects }, performance.now() + requestDeadlineMs);
      return entityId;
    },
    renewLogin: (call, token, seconds) => renewLogin(host, { call, token, seconds }),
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
