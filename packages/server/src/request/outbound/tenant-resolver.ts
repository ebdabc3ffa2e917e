import { LockstepError } from '@lockstep/contract/errors';
import type { NameResolver } from '@lockstep/contract/outbound-network';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { FairQueue } from '../../offload/fair-queue.ts';

/**
 * Maximum concurrent name lookups of all namespaces other than root. A lookup cannot be canceled, and libuv runs eight
 * at a time. The remainder is left for the addresses of members, seals and the root namespace's engines.
 */
export const concurrentTenantLookupsMax = 6;
/** Maximum concurrent name lookups of a top-level namespace and its descendants. */
export const lookupsPerTenantMax = 2;
/** Maximum waiting name lookups of a top-level namespace and its descendants. */
const queuedLookupsPerTenantMax = 1_024;

/**
 * Shares the system's resolver between tenants. Without it, a tenant whose name server never responds would occupy
 * every lookup thread, and the node could not resolve the names of its peers.
 */
export class TenantResolver {
  readonly #resolve: NameResolver;
  readonly #queue = new FairQueue(
    {
      runningMax: concurrentTenantLookupsMax,
      sharedMax: concurrentTenantLookupsMax,
      runningPerTenantMax: lookupsPerTenantMax,
      runningPerGroupMax: lookupsPerTenantMax,
      waitingPerGroupMax: queuedLookupsPerTenantMax,
    },
    () => undefined,
  );
  #lookupCount = 0;

  constructor(resolve: NameResolver) {
    this.#resolve = resolve;
  }

  /** Returns a resolver that throws `unavailable` if too many of the tenant's lookups are waiting. */
  forTenant(tenant: string): NameResolver {
    return (name, signal) => {
      const { promise, resolve, reject } = Promise.withResolvers<Awaited<ReturnType<NameResolver>>>();
      const run = async (): Promise<void> => {
        if (!signal.aborted) await this.#resolve(name, signal).then(resolve, reject);
      };
      if (!this.#queue.add({ name: String(this.#lookupCount++), group: '', tenant, run }))
        reject(new LockstepError('unavailable', 'too many name lookups of this namespace are waiting'));
      return untilAborted(promise, signal);
    };
  }
}
