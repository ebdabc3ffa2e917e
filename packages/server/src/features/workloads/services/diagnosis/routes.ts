// The routes that tell an owner why a service fails. `reports/service-reports.ts` declares their responses. They name
// only what the service declares and the hosts that deliver it, and each scan has a limit.
import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { listField, textField } from '@lockstep/contract/fields';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { getTenantId } from '../../../../request/scope.ts';
import type { FlushMembers } from '../../../access/inventory/uses/evidence.ts';
import { TenantQueryQueues } from '../../../../background/query-queue.ts';
import { checkService, stepKinds } from './check.ts';
import { createServiceContext } from './context.ts';
import { defineDenialQuery, type DenialQueryOptions } from './denials.ts';
import { reportStatus } from './status.ts';

const route = createRouteFactory<never>();
const name = textField({ description: 'Name of the service', required: true, max: 256 });
const kinds = listField({ description: `Run only these steps: ${stepKinds.join(', ')}`, default: [] });

/** Returns `check` and `status`. They record nothing, so their reads are not tracked. */
export function createServiceDiagnosisRoutes(
  runtime: Runtime,
  options: DenialQueryOptions & { readonly flushMembers: FlushMembers },
): readonly Route<never>[] {
  const queryDenials = defineDenialQuery(runtime, options);
  const statusQueues = new TenantQueryQueues();
  return [
    route.harmless({
      operation: 'read',
      path: 'services/:name/check',
      restrictedBy: ['services/:name'],
      summary: 'Test all that a service needs, without creating a credential',
      fields: { name, kinds },
      handle: (call, fields) =>
        runtime.withoutTracking(async () => {
          const wanted = new Set(stepKinds.filter((kind) => fields.kinds.length === 0 || fields.kinds.includes(kind)));
          if (wanted.size < new Set(fields.kinds).size)
            throw fieldError('kinds', `must have only ${stepKinds.join(', ')}`);
          const context = createServiceContext(runtime, call, fields.name);
          const denials = wanted.has('denial') ? await queryDenials(call, fields.name) : [];
          return { reply: { data: await checkService(context, wanted, denials) } };
        }),
    }),
    route.harmless({
      operation: 'read',
      path: 'services/:name/status',
      restrictedBy: ['services/:name'],
      summary: 'Report where a service runs, what it received, and its recent denials',
      fields: { name },
      handle: (call, fields) =>
        runtime.withoutTracking(async () => {
          const context = createServiceContext(runtime, call, fields.name);
          const [flush, denials] = await Promise.all([options.flushMembers(), queryDenials(call, fields.name)]);
          const data = await statusQueues.run(getTenantId(call.namespace), () =>
            reportStatus(context, { flush, denials }),
          );
          return { reply: { data } };
        }),
    }),
  ];
}
