// Serves `sys/service-health`, which runs the check on each service that the client can read, without database
// connections and denials. A request checks for a limited time, beginning with the services whose results are oldest.
//
// The check has no client, so its result names no other field of a secret, and clients share it. Only a reader of the
// service's `check` gets the message.
import { type Call, createRouteFactory, type Route } from '@lockstep/contract/engine';
import { booleanField, type FieldValues, integerField } from '@lockstep/contract/fields';
import type { ServiceHealth, ServiceResult } from '@lockstep/reports/service-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import { createLruCache, type LruCache } from '@lockstep/net/lru-cache';
import { servicesPerNamespaceMax } from '@lockstep/service/limits';
import { getServicePath } from '@lockstep/service/names';
import { servicePrefix } from '../../../../apply/services/records.ts';
import { TenantQueryQueues } from '../../../../background/query-queue.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { getCallScope, getTenantId, isWithin, type Scope } from '../../../../request/scope.ts';
import { Visibility } from '../../../access/inventory/reports/visibility.ts';
import { listServiceNames } from '../read-services.ts';
import { requestDutyCycle } from './limits.ts';
import { scanServiceScopes, startScan, type Verdict } from './scan.ts';

/** Time after a request's arrival at which it starts no more checks. The next request continues. */
const requestCheckMsMax = 2_000;
/** Age at which a result no longer stands in for a check. */
const resultAgeMsMax = 5 * 60_000;
/** Maximum services that one request examines, and results that a node keeps. */
const examinedServicesMax = 20_000;

const routePath = 'sys/service-health';
const fields = {
  include_child_namespaces: booleanField({ description: 'Also check the namespaces below this one', default: false }),
  offset: integerField({ description: 'Number of services to skip', default: 0 }),
  limit: integerField({
    description: 'Maximum number of services',
    default: 100,
    min: 1,
    max: servicesPerNamespaceMax,
  }),
};

type Result = Verdict & { readonly timeMs: number };

interface Target {
  readonly scope: Scope;
  readonly name: string;
  /** The key of the result. It changes with the definition, and with a restore. */
  readonly key: string;
  readonly showsMessage: boolean;
  last: Result | undefined;
}

/** Like the list of services, the route needs no capability of its own, and a `deny` rule for its path applies. */
export function createServiceHealthRoute(runtime: Runtime): Route<never> {
  const queues = new TenantQueryQueues();
  const results = createLruCache<Result>(examinedServicesMax);
  const report = async (call: Call, input: FieldValues<typeof fields>, endMs: number): Promise<ServiceHealth> => {
    const { targets, isTruncated, isRestricted } = await listTargets(
      runtime,
      call,
      input.include_child_namespaces,
      results,
    );
    const check = startScan(runtime, call.signal, requestDutyCycle);
    // A later page keeps the known results, and so the order of the first.
    const due = targets.filter(({ last }) => last === undefined || input.offset === 0);
    for (const target of due.sort((a, b) => (a.last?.timeMs ?? 0) - (b.last?.timeMs ?? 0))) {
      target.last = { ...(await check(target.scope, target.name, call.now)), timeMs: call.now };
      results.set(target.key, target.last);
      if (performance.now() > endMs || call.signal.aborted) break;
    }
    const {
      failed = [],
      unchecked = [],
      warning = [],
      ok = [],
    } = Object.groupBy(targets, ({ last }) => last?.result ?? 'unchecked');
    const page = [...failed, ...unchecked, ...warning, ...ok].slice(input.offset, input.offset + input.limit);
    return {
      counts: { failed: failed.length, unchecked: unchecked.length, warning: warning.length, ok: ok.length },
      total: targets.length,
      services: page.map((target) => formatResult(call, target)),
      pending: unchecked.some(({ last }) => last === undefined),
      truncated: isTruncated,
      ...(isRestricted && { is_restricted: true }),
    };
  };
  return createRouteFactory<never>().harmless({
    operation: 'read',
    path: 'service-health',
    summary: 'Check the services that the token can read, without connecting to databases, and list the worst first',
    fields,
    restrictedBy: ['services/'],
    policyCheck: 'deny-only',
    handle: (call, input) =>
      runtime.withoutTracking(async () => {
        const endMs = performance.now() + requestCheckMsMax;
        return { reply: { data: await queues.run(getTenantId(call.namespace), () => report(call, input, endMs)) } };
      }),
  });
}

async function listTargets(
  runtime: Runtime,
  call: Call,
  includesChildren: boolean,
  results: LruCache<Result>,
): Promise<{ readonly targets: readonly Target[]; readonly isTruncated: boolean; readonly isRestricted: boolean }> {
  const visibility = new Visibility(runtime, call, routePath);
  const targets: Target[] = [];
  let examined = 0;
  const add = async (scope: Scope): Promise<void> => {
    const names = await listServiceNames(runtime, scope);
    examined += names.length;
    await mapYielding(examined > examinedServicesMax ? [] : names, (name) => {
      if (!visibility.showsPath(scope, getServicePath(name))) return;
      const key = [
        runtime.restoredIndex,
        scope.id,
        name,
        runtime.state(scope.mounts.service).version(servicePrefix + name),
      ].join();
      const known = results.get(key);
      const last = Math.abs(call.now - (known?.timeMs ?? 0)) < resultAgeMsMax ? known : undefined;
      targets.push({
        scope,
        name,
        key,
        last,
        showsMessage: visibility.showsPath(scope, `${getServicePath(name)}/check`),
      });
    });
  };
  await add(getCallScope(call));
  for await (const scope of includesChildren ? scanServiceScopes(runtime) : []) {
    if (scope.id !== call.namespace.id && isWithin(scope, call.namespace.id)) await add(scope);
    if (examined > examinedServicesMax) break;
  }
  return {
    targets,
    isTruncated: examined > examinedServicesMax,
    isRestricted: !visibility.showsAll(getCallScope(call)),
  };
}

function formatResult(call: Call, { scope, name, last, showsMessage }: Target): ServiceResult {
  const service = { namespace: scope.path.slice(call.namespace.path.length), name };
  if (last === undefined)
    return { ...service, result: 'unchecked', message: 'the check has not run yet', checked_time: null };
  const message = showsMessage || last.result === 'ok' ? last.message : "the token may not read the service's check";
  return { ...service, result: last.result, message, checked_time: new Date(last.timeMs).toISOString() };
}
