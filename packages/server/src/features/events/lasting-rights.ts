import type { Token } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import { mountsKey } from '@lockstep/engine-system/keys';
import type { Acl } from '@lockstep/policy/acl';
import type { HostExpect } from '../../apply/transaction.ts';
import type { DoorRequest } from '../../request/door.ts';
import { askerOf } from '../../request/gate.ts';
import type { Host } from '../../request/host.ts';
import { requireAllowed } from '../../request/require-allowed.ts';

interface Judged {
  readonly acl: Acl;
  readonly token: Token;
  readonly expects: readonly HostExpect[];
  readonly restoredIndex: number;
}

/** Caches a subscriber's authorization, and re-evaluates it whenever the state that it depends on changes. */
export class LastingRights {
  readonly #host: Host;
  readonly #request: DoorRequest;
  #judged: Judged | undefined;

  constructor(host: Host, request: DoorRequest) {
    this.#host = host;
    this.#request = request;
  }

  /**
   * Returns the current ACL and token from this node's state. Throws `denied` if the token is no longer valid or may no
   * longer subscribe.
   */
  at(nowMs: number): { readonly acl: Acl; readonly token: Token } {
    const now = TimeMs(nowMs);
    const known = this.#judged;
    const holds = known?.restoredIndex === this.#host.restoredIndex && this.#host.holds(known.expects, now);
    if (known !== undefined && holds) return known;
    const judged = this.#judge(now);
    this.#judged = judged;
    return judged;
  }

  #judge(now: TimeMs): Judged {
    const host = this.#host;
    const { restoredIndex } = host;
    // Depend on the mount table, because disabling an auth method invalidates all its tokens.
    const version = host.state(host.mounts.system).version(mountsKey);
    const mounts: HostExpect = { kind: 'unchanged', mount: host.mounts.system, key: mountsKey, version };
    const asker = askerOf(host, this.#request, now);
    if (asker === undefined) throw new LockstepError('denied', 'permission denied');
    const { acl, expects, token } = asker;
    requireAllowed(host, this.#request, { acl, now, anyOf: ['read'], needsSudo: false, canWrap: false });
    return { acl, token, expects: [...expects, mounts], restoredIndex };
  }
}
