import { LockstepError } from '@lockstep/contract/errors';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { queuedQueriesMax } from '../limits.ts';

/** Maximum number of tenants that wait for a query of all members. It bounds the memory of their queues. */
export const queryingTenantsMax = 64;

/** Returns a queue that runs one query at a time. It throws `rate-limited` if `queriesMax` are running or waiting. */
export function createQueryQueue(queriesMax: number = queuedQueriesMax): ConcurrencyLimiter {
  return new ConcurrencyLimiter(
    { inFlightMax: 1, queuedMax: queriesMax - 1 },
    () => new LockstepError('rate-limited', `${queriesMax} such queries are in progress: try again shortly`),
  );
}

/**
 * Runs one query of the root namespace and one of a tenant at a time.
 * Each tenant has its own queue, and they take turns.
 */
export class TenantQueryQueues {
  readonly #root = createQueryQueue();
  readonly #turns = createQueryQueue(queryingTenantsMax);
  readonly #byTenant = new Map<NamespaceId, ConcurrencyLimiter>();

  /**
   * Runs `work` after the tenant's earlier queries. Throws `rate-limited` if its queue is full, or too many tenants
   * wait.
   */
  async run<T>(tenant: NamespaceId, work: () => Promise<T>): Promise<T> {
    if (tenant === rootNamespace) return await this.#root.run(work);
    const queue = this.#byTenant.get(tenant) ?? createQueryQueue();
    this.#byTenant.set(tenant, queue);
    try {
      return await queue.run(() => this.#turns.run(work));
    } finally {
      if (queue.isIdle && this.#byTenant.get(tenant) === queue) this.#byTenant.delete(tenant);
    }
  }
}
