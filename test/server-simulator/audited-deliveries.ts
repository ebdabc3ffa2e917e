// Invariant: the audit log of the node that has answered a delivery names each version that it has sent or confirmed.
// A sent value is in the delivery's own response line. A confirmed one may be in an earlier line with its `poll_id`.
import type { AuditedDelivery } from '@lockstep/contract/implied-login';
import { deliveryPath, type DeliveryResponse } from '@lockstep/reports/host-delivery';
import type { World } from './world.ts';

/** The members of a response line that describe a delivery. */
export interface DeliveryLine {
  readonly request: { readonly id: string };
  readonly poll_id?: string;
  readonly response?: { readonly deliveries?: readonly AuditedDelivery[] };
}

/** Collects the responses to deliveries. Returns the check of a response line, which takes each log in its order. */
export function watchDeliveries({ events, fail }: World): (log: string, line: DeliveryLine) => void {
  const responses = new Map<string, DeliveryResponse>();
  events.on('response', ({ path }, { ok, requestId, data }) => {
    if (ok && path === deliveryPath) responses.set(requestId, data as DeliveryResponse);
  });
  const polls = new Map<string, readonly AuditedDelivery[]>();
  return (log, { request, poll_id: pollId, response }) => {
    const own = response?.deliveries;
    if (own !== undefined && pollId !== undefined) polls.set(`${log} ${pollId}`, own);
    const reads = (own ?? polls.get(`${log} ${pollId}`) ?? []).flatMap((one) => one.reads);
    for (const service of responses.get(request.id)?.services ?? []) {
      if (!('secrets' in service)) continue;
      if (own === undefined && (service.definition ?? service.auth) !== undefined)
        fail('unaudited-delivery/sent', `${log}: a definition or token`);
      for (const { api_path: path, version, data, error } of service.secrets) {
        const read = reads.find((one) => one.path === path && one.version === version);
        if ((data ?? error) === undefined) {
          if (read?.held !== true) fail('unaudited-delivery/held', `${log}: version ${version} of ${path}`);
        } else if (own === undefined || (read?.data ?? read?.error) === undefined)
          fail('unaudited-delivery/sent', `${log}: version ${version} of ${path}`);
      }
    }
  };
}
