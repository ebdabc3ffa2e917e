import type { Outcome } from '@lockstep/client/client';
import { requestQueueWaitMsMax, requestsPerMountMax } from './limits.ts';
import type { Requester } from './options.ts';

/**
 * Limits the requests in flight, so that a hundred workloads share a few connections. Each mount has its own limit, so a database
 * that hangs delays no certificate.
 */
export function limitRequests(client: Requester): Requester {
  const queues = new Map<string, { running: number; readonly waiting: Set<() => void> }>();
  return {
    request: async (operation, path, data, options) => {
      const key = getQueueKey(path, data?.['lease_id']);
      const queue = queues.get(key) ?? { running: 0, waiting: new Set() };
      queues.set(key, queue);
      if (queue.running < requestsPerMountMax) queue.running += 1;
      else if (!(await waitForTurn(queue.waiting))) return buildBusyOutcome(key);
      try {
        return await client.request(operation, path, data, options);
      } finally {
        const [next] = queue.waiting;
        if (next !== undefined) next();
        else if (--queue.running === 0) queues.delete(key);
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

function waitForTurn(waiting: Set<() => void>): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (isAdmitted: boolean): void => {
      waiting.delete(admit);
      clearTimeout(timer);
      resolve(isAdmitted);
    };
    const admit = (): void => end(true);
    const timer = setTimeout(end, requestQueueWaitMsMax, false);
    waiting.add(admit);
  });
}

function buildBusyOutcome(key: string): Outcome {
  return { kind: 'refused', code: 'unavailable', message: `earlier requests to ${key} have not been answered` };
}
