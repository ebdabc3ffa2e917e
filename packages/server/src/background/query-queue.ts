import { LockstepError } from '@lockstep/contract/errors';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { queryingTenantsMax, queuedQueriesMax } from '../limits.ts';

/** Runs one query at a time. */
export class QueryQueue {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  readonly #waitingMax: number;

  constructor(waitingMax: number = queuedQueriesMax) {
    this.#waitingMax = waitingMax;
  }

  get isEmpty(): boolean {
    return this.#waiting === 0;
  }

  /** Runs `work` after all earlier queries. Throws `rate-limited` if the queue is full. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting >= this.#waitingMax)
      throw new LockstepError('rate-limited', `${this.#waitingMax} such queries are in progress: try again shortly`);
    this.#waiting++;
    const result = this.#last.then(work);
    this.#last = result.catch(() => undefined);
    try {
      return await result;
    } finally {
      this.#waiting--;
    }
  }
}

/** Runs one query of the root namespace and one of a tenant at a time. Each tenant has its own queue, and they take turns. */
export class TenantQueryQueues {
  readonly #root = new QueryQueue();
  readonly #turns = new QueryQueue(queryingTenantsMax);
  readonly #byTenant = new Map<NamespaceId, QueryQueue>();

  /** Runs `work` after the tenant's earlier queries. Throws `rate-limited` if its queue is full, or too many tenants wait. */
  async run<T>(tenant: NamespaceId, work: () => Promise<T>): Promise<T> {
    if (tenant === rootNamespace) return await this.#root.run(work);
    const queue = this.#byTenant.get(tenant) ?? new QueryQueue();
    this.#byTenant.set(tenant, queue);
    try {
      return await queue.run(() => this.#turns.run(work));
    } finally {
      if (queue.isEmpty) this.#byTenant.delete(tenant);
    }
  }
}
