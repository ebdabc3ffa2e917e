// Finds out, before a service is written, what it derives and whether the server will refuse it.
import type { ServicePlace } from '@lockstep/reports/service-reports';
import { isJsonObject } from '@lockstep/contract/json';
import { servicesPerHostGroupMax, servicesPerNamespaceMax } from '@lockstep/service/limits';
import { getLoginMount } from '@lockstep/service/places';
import { spiffeMount } from '@lockstep/service/names';
import type { ParsedService } from '@lockstep/service/parse-definition';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import { summarizeFailure } from '../../../access/reports/impact.ts';
import type { ApiClient } from '../../../connection/api.ts';
import type { CommandSession } from '../../../program/command.ts';
import { CliError } from '../../../program/failure.ts';
import { formatValue } from '../../../program/output.ts';
import { listServices, mapServices } from '../../../workloads/service/requests.ts';
import { getChildNamespace, type Plan } from '../plan.ts';
import type { PlanStep } from '../plan-step.ts';
import { withSourceLocation } from '../source-location.ts';
import { getNestedObject } from '../writable-paths.ts';
import { type DeclaredService, findKeyPlace, isDeclaredService, listNamedPkiRoles } from './declared-service.ts';
import { createServicePredictor, type ServiceOutcome } from './predict-services.ts';

/** Maximum services on hosts in a namespace, which is the number of roles in a SPIFFE auth mount. */
const hostServicesPerNamespaceMax = 1_000;

type Session = Pick<CommandSession, 'api' | 'terminal'>;
type ServiceStep = PlanStep & { readonly declared: DeclaredService };
type Outcomes = ReadonlyMap<PlanStep, ServiceOutcome>;

/** Number of checked services between two lines of progress. */
const servicesPerProgressLine = 200;

/**
 * Adds the derived objects and the obstacles to the steps of services. The server decides in a dry run, unless the
 * service depends on an earlier step. The outcome is then predicted, and `apply` calls {@link confirmServices} after
 * those steps.
 *
 * @param purpose - A plan needs no permission to write, and predicts the outcome if the dry run is denied.
 */
export async function reviewServices(session: Session, plan: Plan, purpose: 'plan' | 'apply'): Promise<Plan> {
  const outcomes = new Map<PlanStep, ServiceOutcome>();
  const created = plan.steps.flatMap(({ kind, declared }) =>
    kind === 'create' && declared?.kind === 'namespace' ? getChildNamespace(declared) : [],
  );
  for (const [namespace, steps] of Map.groupBy(plan.steps, (step) => step.namespace ?? '')) {
    const services = steps.filter(isServiceStep);
    if (services.length === 0) continue;
    const api = session.api.inNamespace(namespace);
    const isNew = created.includes(namespace);
    const earlier = listPrerequisites(steps);
    const predict = createServicePredictor(api, earlier, isNew);
    const found = await checkEach(session, services, async ({ declared }) => {
      const isDependent = isNew || dependsOn(declared.service, earlier);
      const outcome = isDependent ? undefined : await dryRun(api, declared, purpose);
      return outcome ?? (await withSourceLocation(declared, () => predict(declared.service)));
    });
    for (const [step, outcome] of [...found, ...(await findExceededLimits(isNew ? undefined : api, services))])
      outcomes.set(step, outcome);
  }
  return applyOutcomes(plan, outcomes);
}

/**
 * Lets the server check the services of a namespace whose outcome was only predicted. Call it after the other steps.
 *
 * @param steps - All steps of the namespace.
 * @returns The steps of its services.
 */
export async function confirmServices(session: Session, steps: readonly PlanStep[]): Promise<Plan> {
  const services = steps.filter(isServiceStep);
  const earlier = listPrerequisites(steps);
  const outcomes = await checkEach(
    session,
    services.filter(({ declared }) => dependsOn(declared.service, earlier)),
    async ({ namespace = '', declared }) =>
      (await dryRun(session.api.inNamespace(namespace), declared, 'apply')) ?? { kind: 'unknown' },
  );
  return applyOutcomes({ steps: services, kept: [], warnings: [], writeOnly: [] }, outcomes);
}

export function isServiceStep(step: PlanStep): step is ServiceStep {
  return isDeclaredService(step.declared);
}

/** Deletions follow the services, and a service does not need its secrets to exist. */
function listPrerequisites(steps: readonly PlanStep[]): readonly PlanStep[] {
  return steps.filter(({ declared }) => declared !== undefined && !['service', 'secret'].includes(declared.kind));
}

/** Reports whether one of the steps may change the server's answer. Mounts and policies are below `sys/`. */
function dependsOn(service: ParsedService, steps: readonly PlanStep[]): boolean {
  const pkiMounts = listNamedPkiRoles(service).map(({ mount }) => mount);
  const prefixes = [
    'sys/',
    'identity/',
    spiffeMount,
    `${getLoginMount(service.definition.runs_on)}config`,
    ...pkiMounts,
  ];
  return steps.some(({ path }) => prefixes.some((prefix) => `${path}/`.startsWith(prefix)));
}

async function checkEach(
  { terminal }: Session,
  steps: readonly ServiceStep[],
  check: (step: ServiceStep) => Promise<ServiceOutcome>,
): Promise<Outcomes> {
  let count = 0;
  const entries = await mapServices(steps, async (step) => {
    const outcome = await check(step);
    if (++count % servicesPerProgressLine === 0) terminal.printError(`checked ${count} of ${steps.length} services\n`);
    return [step, outcome] as const;
  });
  return new Map(entries);
}

/** Returns undefined if the token of a plan may not write the service. */
function dryRun(
  api: ApiClient,
  declared: DeclaredService,
  purpose: 'plan' | 'apply',
): Promise<ServiceOutcome | undefined> {
  return withSourceLocation(declared, async () => {
    try {
      const { data = {} } = await api.call('write', declared.path, { ...declared.data, dry_run: true });
      const objects = [data['derived']].flat().filter(isJsonObject);
      const derived = objects.map((one) => ({ path: formatValue(one['path']), data: getNestedObject(one, 'data') }));
      return { kind: 'accepted', derived };
    } catch (error) {
      if (!(error instanceof CliError) || (error.status !== 400 && error.status !== 403)) throw error;
      // The refusal of a definition names its key, and that of the request does not.
      const isDenied = error.status === 403 && error.field === undefined;
      if (isDenied && purpose === 'plan') return undefined;
      const message = isDenied ? explainDenial(declared) : summarizeFailure(error);
      return { kind: 'refused', key: error.field, message };
    }
  });
}

/** Temporary access does not help, because it cannot change a service. */
function explainDenial({ path, team }: DeclaredService): string {
  if (team === undefined) return `the token needs create and update on ${path}`;
  return `you may not apply services to ${team.environment}; ask a lead of the team "${team.name}"`;
}

/**
 * Finds the services that exceed a limit together, although each would fit alone.
 *
 * @param api - Undefined if the namespace is still to be created. The count omits services that the token cannot read.
 */
async function findExceededLimits(api: ApiClient | undefined, steps: readonly ServiceStep[]): Promise<Outcomes> {
  const stored = await (api && listServices(api))?.catch((error: unknown) => {
    if (error instanceof CliError && error.status === 403) return [];
    throw error;
  });
  const places = new Map(stored?.map(({ name, runs_on: place }) => [name, place]));
  const counts = new Map<string, number>();
  const add = (place: ServicePlace | undefined, amount: number): void => {
    for (const { scope } of place === undefined ? [] : listLimits(place))
      counts.set(scope, (counts.get(scope) ?? 0) + amount);
  };
  for (const place of places.values()) add(place, 1);
  const refused = new Map<PlanStep, ServiceOutcome>();
  for (const step of steps) {
    const { name, definition } = step.declared.service;
    add(places.get(name), -1);
    add(definition.runs_on, 1);
    const limit = listLimits(definition.runs_on).find(({ scope, max }) => (counts.get(scope) ?? 0) > max);
    if (limit === undefined) continue;
    const message = `service "${name}": there can be at most ${limit.max} services ${limit.scope}`;
    refused.set(step, { kind: 'refused', key: 'runs_on', message });
  }
  return refused;
}

function listLimits(place: ServicePlace): readonly { readonly scope: string; readonly max: number }[] {
  const all = { scope: 'in a namespace', max: servicesPerNamespaceMax };
  if (!('hosts' in place)) return [all];
  const groups = listPlaceGroups(place).map((group) => ({
    scope: `in the host group "${group}"`,
    max: servicesPerHostGroupMax,
  }));
  return [...groups, { scope: 'on the hosts of a namespace', max: hostServicesPerNamespaceMax }, all];
}

/** A refused service that is only outdated stays as it is, so that it does not stop the other changes. */
function applyOutcomes(plan: Plan, outcomes: Outcomes): Plan {
  const warnings = [...plan.warnings];
  const steps = plan.steps.flatMap((step): readonly PlanStep[] => {
    const outcome = outcomes.get(step);
    if (outcome === undefined || outcome.kind === 'unknown' || !isServiceStep(step)) return [step];
    if (outcome.kind === 'accepted') return [{ ...step, derived: outcome.derived }];
    const { namespace = '', path, differences, edits = [], declared } = step;
    if (differences.length + edits.length > 0)
      return [{ ...step, obstacles: [outcome.message], place: findKeyPlace(declared, outcome.key) }];
    if (!warnings.some((one) => one.namespace === namespace && one.message === outcome.message))
      warnings.push({ namespace, path, message: outcome.message });
    return [];
  });
  return { ...plan, steps, warnings };
}
