import type { Outcome } from '@lockstep/client/client';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { requestQueueWaitMsMax, requestsPerMountMax } from './limits.ts';
import type { Requester } from './options.ts';

/**
 * Limits the requests in flight, so that a hundred workloads share a few connections. Each mount has its own limit, so a database
 * that hangs delays no certificate. Tokens take turns, so a workload with many files cannot starve the others.
 */
export function limitRequests(client: Requester): Requester {
  const limits = { inFlightMax: requestsPerMountMax, queueTimeoutMs: requestQueueWaitMsMax };
  const queues = new Map<string, ConcurrencyLimiter>();
  return {
    request: async (operation, path, data, options) => {
      const key = getQueueKey(path, data?.['lease_id']);
      const queue = queues.get(key) ?? new ConcurrencyLimiter(limits);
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
 * Returns the first segment of the path. A request about a lease counts toward the lease's mount. JWT-SVIDs have a queue of their
 * own, so that neither logins nor the workloads' requests delay an X.509-SVID.
 */
function getQueueKey(path: string, leaseId: unknown): string {
  const [mount] = (typeof leaseId === 'string' ? leaseId : path.replace(/^sys\/leases\/revoke\//, '')).split('/');
  return path.endsWith('/mintjwt') ? `${mount}/ for JWT-SVIDs` : `${mount}/`;
}

function buildBusyOutcome(key: string): Outcome {
  return { kind: 'refused', code: 'unavailable', message: `earlier requests to ${key} have not been answered` };
}
