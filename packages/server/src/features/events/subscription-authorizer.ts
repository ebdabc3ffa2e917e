import type { Token } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import { mountsKey } from '@lockstep/engine-system/keys';
import type { Acl } from '@lockstep/policy/acl';
import type { TransactionExpectation } from '../../apply/transaction.ts';
import type { ApiRequest } from '../../request/api-request.ts';
import { authenticateRequest } from '../../request/authenticate.ts';
import type { Host } from '../../request/host.ts';
import { requireAllowedByPolicy } from '../../request/require-allowed.ts';
import { rootScope } from '../../request/scope.ts';

interface Authorization {
  readonly acl: Acl;
  readonly token: Token;
  readonly expects: readonly TransactionExpectation[];
  readonly restoredIndex: number;
}

/** Caches a subscriber's authorization, and re-evaluates it whenever the state that it depends on changes. */
export class SubscriptionAuthorizer {
  readonly #host: Host;
  readonly #request: ApiRequest;
  #cached: Authorization | undefined;

  constructor(host: Host, request: ApiRequest) {
    this.#host = host;
    this.#request = request;
  }

  /**
   * Returns the current ACL and token from this node's state. Throws `denied` if the token is no longer valid or may no
   * longer subscribe.
   */
  authorize(nowMs: number): { readonly acl: Acl; readonly token: Token } {
    const now = TimeMs(nowMs);
    const cached = this.#cached;
    const isCurrent =
      cached?.restoredIndex === this.#host.restoredIndex && this.#host.areExpectationsMet(cached.expects, now);
    if (cached !== undefined && isCurrent) return cached;
    const authorization = this.#evaluate(now);
    this.#cached = authorization;
    return authorization;
  }

  #evaluate(now: TimeMs): Authorization {
    const host = this.#host;
    const { restoredIndex } = host;
    // Invalidate the cached authorization when the mount table changes. The token's auth method may have been disabled.
    const version = host.state(rootScope.mounts.system).version(mountsKey);
    const mounts: TransactionExpectation = {
      kind: 'unchanged',
      mount: rootScope.mounts.system,
      key: mountsKey,
      version,
    };
    const caller = authenticateRequest(host, this.#request, now);
    if (caller === undefined) throw new LockstepError('denied', 'permission denied');
    const { acl, expects, token } = caller;
    requireAllowedByPolicy(host, this.#request, { acl, now, anyOf: ['read'], needsSudo: false, canWrap: false });
    return { acl, token, expects: [...expects, mounts], restoredIndex };
  }
}
