// A response names the node's cluster and epoch. A request lists the newest epochs that its client has seen, so that a
// former primary that has not been fenced refuses it. The format is `CLUSTER:EPOCH`, with a percent-encoded cluster ID.
import { LockstepError } from '@lockstep/contract/errors';
import type { RequestHandler } from '../request/api-request.ts';

export const epochHeader = 'x-lockstep-epoch';

export interface ClusterEpoch {
  readonly clusterId: string;
  /** Returns the number of forced recoveries. */
  readonly epoch: () => number;
}

export function formatEpochHeader({ clusterId, epoch }: ClusterEpoch): string {
  return `${encodeURIComponent(clusterId)}:${epoch()}`;
}

/**
 * Returns a handler that throws `unavailable`, without calling `handle`, if the client has seen a later epoch of this
 * cluster. The header is not authenticated, so it affects only its own request.
 */
export function refuseLaterEpochs(handle: RequestHandler, { clusterId, epoch }: ClusterEpoch): RequestHandler {
  const prefix = `${encodeURIComponent(clusterId)}:`;
  return (request) => {
    const sent = request.headerValues?.(epochHeader).flatMap((value) => value.split(',')) ?? [];
    const own = sent.map((value) => value.trim()).find((value) => value.startsWith(prefix));
    const seen = Number(own?.slice(prefix.length));
    if (seen > epoch())
      throw new LockstepError(
        'unavailable',
        `this node is in epoch ${epoch()}, but the client has seen epoch ${seen}: use a node of the promoted or recovered cluster`,
      );
    return handle(request);
  };
}
