import type { Outcome } from '@lockstep/client/client';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import type { Requester } from './options.ts';

/**
 * Maximum requests in flight to one mount. They fit into one batch, and suffice for ten services with three secrets
 * each.
 */
export const requestsPerMountMax = 32;
/** The same limit for requests about leases. They wait for a database, and each that hangs can hold a connection. */
export const leaseRequestsPerMountMax = 4;
/** Time that a request waits for its turn before it fails and is retried. */
const requestQueueWaitMsMax = 10_000;

/**
 * Limits the requests in flight, which the client combines into batches. Each mount has its own limits, so a database
 * that hangs delays no certificate. Renewals wait behind no other request.
 * Tokens take turns, so a workload with many files cannot starve the others.
 */
export function limitRequests(client: Requester): Requester {
  const queues = new Map<string, ConcurrencyLimiter>();
  return {
    request: async (operation, path, data, options) => {
      const { key, inFlightMax } = selectQueue(path, data?.['lease_id'], options?.idempotencyKey !== undefined);
      const queue = queues.get(key) ?? new ConcurrencyLimiter({ inFlightMax, queueTimeoutMs: requestQueueWaitMsMax });
      queues.set(key, queue);
      const send = (): Promise<Outcome> => client.request(operation, path, data, options);
      try {
        const outcome = await queue.tryRun(send, { key: options?.token });
        return outcome ?? buildBusyOutcome(key);
      } finally {
        if (queue.isIdle && queues.get(key) === queue) queues.delete(key);
      }
    },
  };
}

/**
 * Selects a queue by the first segment of the path. A request about a lease counts toward the lease's mount.
 *
 * @param mayCreateLease - The agent gives an idempotency key only to such requests.
 */
function selectQueue(
  path: string,
  leaseId: unknown,
  mayCreateLease: boolean,
): { readonly key: string; readonly inFlightMax: number } {
  const target = typeof leaseId === 'string' ? leaseId : path.replace(/^sys\/leases\/revoke\//, '');
  const [mount] = target.split('/');
  if (mayCreateLease || target !== path) {
    const purpose = path === 'sys/leases/renew' ? 'lease renewals' : 'leases';
    return { key: `${mount}/ for ${purpose}`, inFlightMax: leaseRequestsPerMountMax };
  }
  const isRenewal = path.endsWith('/mintx509') || path === 'auth/token/renew-self';
  return { key: isRenewal ? `${mount}/ for renewals` : `${mount}/`, inFlightMax: requestsPerMountMax };
}

function buildBusyOutcome(key: string): Outcome {
  return { kind: 'refused', code: 'unavailable', message: `earlier requests to ${key} have not been answered` };
}
