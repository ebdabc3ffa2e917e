// The request in which a host receives its services. `feature.ts` has the terms and the invariants.
import { defineRoutes, noFacts } from '@lockstep/contract/built-in-route';
import { createRouteFactory, type Engine } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, objectField, objectListField, refuseNulls, textField } from '@lockstep/contract/fields';
import { servicesPerDeliveryMax } from '@lockstep/reports/host-delivery';
import { clusterMounts } from '@lockstep/storage/mounts';
import { formatEventPosition, getNewestEventPosition } from '../../../apply/event-history.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { requireCallingHost } from '../hosts/host-reports.ts';
import { deliverServices } from './deliver-services.ts';
import type { DeliveryCaches } from './caches.ts';
import { ResultCache } from './result-cache.ts';

/** Maximum length of `held`. It fits the tags of three revisions with 64 secrets each. */
const heldLengthMax = 8_192;

const fields = refuseNulls({
  report: objectField({ description: 'The body of a write of `sys/hosts/self`' }),
  revalidate: objectField({ description: 'The body of a write of `sys/revalidate`' }),
  trust_bundle: textField({
    description: 'SHA-256 of the JSON of `spiffe/trust_bundle/web` that the host holds, in base64url',
    max: 64,
  }),
  // `DeliveryQueue` reads this field.
  running: booleanField({
    description: 'Whether the host has received a delivery before. A busy node serves such hosts first',
  }),
  services: objectListField({
    description: 'Objects with the `name` of a service, and optionally `held`, `token` and `rollout`',
    max: servicesPerDeliveryMax,
    item: {
      name: textField({ description: 'Name of the service', required: true, max: 256 }),
      held: textField({
        description: 'Tags of earlier responses, separated by spaces',
        default: '',
        max: heldLengthMax,
      }),
      token: textField({ description: 'When to issue a token', oneOf: ['always', 'if-needed'] }),
      rollout: objectField({ description: 'The body of a write of `sys/services/NAME/rollout`' }),
    },
  }),
});

/** Returns the route. It uses the identity store's state. */
export function createDeliveryRoutes(runtime: Runtime): Engine {
  const caches: DeliveryCaches = {
    definitions: new WeakMap(),
    logins: new ResultCache(runtime),
    reads: new ResultCache(runtime),
  };
  const route = createRouteFactory<never>().harmless({
    operation: 'write',
    path: 'hosts/self/deliver',
    restrictedBy: ['hosts/self'],
    summary:
      "Return the definitions, KV secrets and tokens that the calling host's services lack, and store its report",
    // Each part is authorized, and recorded as a use, like the request that it replaces.
    policyCheck: 'deny-only',
    allowedWhenDiskFull: true,
    mayBePoll: true,
    fields,
    handle: async (call, request) => {
      const host = requireCallingHost(runtime, call);
      const names = new Set(request.services.map(({ name }) => name));
      if (names.size < request.services.length) throw fieldError('services', 'must name each service at most once');
      const context = { runtime, call, scope: getCallScope(call), host, caches };
      // Each service checks its own reads. One write must not make the handler repeat all of them.
      return await runtime.withoutTracking(async () => {
        // The position precedes the reads, so that a subscription from there misses no change.
        const position = getNewestEventPosition(runtime.state(clusterMounts.event), runtime);
        const eventsAfter = formatEventPosition(position, runtime.rollback);
        const reply = await deliverServices(context, request);
        return { reply: { ...reply, data: { ...reply.data, events_after: eventsAfter } } };
      });
    },
  });
  return defineRoutes<never>({
    kind: 'delivery',
    description: "delivery of a host's services",
    facts: noFacts,
    standby: { ordinaryWrites: ['*'] },
    // A rollout's write stays if the delivery then fails, and no response line would name its service.
    plainAuditRequestFields: ['name', 'revision'],
    plainAuditFields: ['group', 'report_error', 'revalidation_error'],
    routes: [route],
  });
}
