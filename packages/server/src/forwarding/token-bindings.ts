import { hash } from 'node:crypto';
import { isWithin } from '@lockstep/contract/cidr';
import { LockstepError } from '@lockstep/contract/errors';
import type { OldVault } from '@lockstep/engine-system/forwarding/facts';
import type { DoorRequest } from '../doors/door.ts';
import { askVault } from './ask-vault.ts';
import { bindingCacheMs, tokensRememberedMax } from './limits.ts';
import { boundCidrsOf, dataOf } from './old-tokens.ts';

/**
 * Enforces the `bound_cidrs` of old tokens on forwarded requests, because the old Vault sees only the node's address.
 * The lookup uses the forwarding token: `lookup-self` would spend a use of the client's token.
 */
export class TokenBindings {
  readonly #cache = new Map<string, { readonly cidrs: readonly string[]; readonly expiresMs: number }>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Throws `denied` if the token is bound to other addresses. If the lookup is not permitted, the old Vault alone decides. */
  async enforce(vault: OldVault, { token, remoteAddress, signal }: DoorRequest): Promise<void> {
    if (token === undefined || vault.token === '') return;
    const key = hash('sha256', token.reveal());
    let binding = this.#cache.get(key);
    if (binding === undefined || binding.expiresMs <= this.#nowMs()) {
      const headers = { 'x-vault-token': vault.token };
      const body = JSON.stringify({ token: token.revealText() });
      const data = await dataOf(await askVault(vault, 'auth/token/lookup', { method: 'PUT', headers, body }, signal));
      binding = { cidrs: boundCidrsOf(data ?? {}), expiresMs: this.#nowMs() + bindingCacheMs };
      if (this.#cache.size >= tokensRememberedMax) this.#cache.clear();
      this.#cache.set(key, binding);
    }
    if (binding.cidrs.length > 0 && !isWithin(binding.cidrs, remoteAddress))
      throw new LockstepError('denied', 'permission denied');
  }
}
