// Compares the declared services of one namespace with the stored ones, and with their derived objects.
import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/client/client';
import type { FieldDifference } from '@lockstep/reports/diff-fields';
import { isJsonObject } from '@lockstep/contract/json';
import type { ServiceCheckStep } from '@lockstep/reports/service-reports';
import { spiffeMount } from '@lockstep/service/names';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { checkService, mapServices } from '../../../workloads/service/requests.ts';
import { serviceHandler } from '../kinds/services.ts';
import type { PlanStep } from '../plan-step.ts';
import { withSourceLocation } from '../source-location.ts';
import { type DeclaredService, listNamedPkiRoles } from './declared-service.ts';

export interface ServicePlanContext {
  /** The steps for the namespace's other resources. They precede those of its services. */
  readonly earlierSteps: readonly PlanStep[];
  readonly isNewNamespace: boolean;
}

type Finding = Pick<ServiceCheckStep, 'kind' | 'message'>;

/** Drift of a service that `apply` cannot correct, such as an owner that has lost a need. */
export interface ServiceWarning {
  readonly namespace: string;
  readonly path: string;
  readonly message: string;
}

export async function planServices(
  api: ApiClient,
  services: readonly DeclaredService[],
  { earlierSteps, isNewNamespace }: ServicePlanContext,
): Promise<{ readonly steps: readonly PlanStep[]; readonly warnings: readonly ServiceWarning[] }> {
  const changedPaths = new Set(earlierSteps.map(({ path }) => path));
  const states = await mapServices(services, async (declared) => {
    const current = isNewNamespace
      ? undefined
      : await withSourceLocation(declared, () => serviceHandler.read(api, declared));
    const findings = current === undefined ? [] : await withSourceLocation(declared, () => readDrift(api, declared));
    return { declared, current, findings };
  });
  const steps: PlanStep[] = [];
  const warnings: ServiceWarning[] = [];
  // Every service of a host group reports a missing or outdated object of the group, and the first write repairs it.
  const reported = new Set<string>();
  for (const { declared, current, findings } of states) {
    const { namespace = '', path, data, service } = declared;
    const select = (kind: Finding['kind']): readonly string[] =>
      findings.flatMap((finding) => (finding.kind === kind ? finding.message : []));
    const differences = diffDefinitions(current ?? {}, data);
    const edits = select('derived').filter((message) => !reported.has(message));
    for (const message of edits) reported.add(message);
    const inputs = [`${spiffeMount}config`, ...listNamedPkiRoles(service).map(({ rolePath }) => rolePath)];
    const changedInputs = new Set(inputs.filter((input) => current !== undefined && changedPaths.has(input)));
    const outdated = [...select('certificate'), ...[...changedInputs].map((input) => `${input} changes`)];
    const kind = current === undefined ? 'create' : 'change';
    if (differences.length + edits.length + outdated.length > 0)
      steps.push({ namespace, path, kind, differences, declared, edits, outdated });
    if (differences.length === 0) warnings.push(...select('owner').map((message) => ({ namespace, path, message })));
  }
  return { steps, warnings };
}

async function readDrift(api: ApiClient, { path, service }: DeclaredService): Promise<readonly Finding[]> {
  try {
    const { steps } = await checkService(api, service.name, ['owner', 'derived', 'certificate']);
    // A certificate's step can also fail for a reason that is no drift, such as an expired CA.
    return steps
      .filter(({ kind, result, is_outdated }) => (kind === 'certificate' ? is_outdated === true : result !== 'ok'))
      .map(({ kind, subject, message }) => ({
        kind,
        message: kind === 'derived' ? `${subject}: ${message}` : message,
      }));
  } catch (error) {
    if (!(error instanceof CliError) || error.status !== 403) throw error;
    return [
      { kind: 'owner', message: `its owner and derived objects are not compared; that needs read on ${path}/check` },
    ];
  }
}

/** Compares two canonical definitions. Each entry of `env` and `files` is a field of its own. */
function diffDefinitions(current: JsonObject, desired: JsonObject): readonly FieldDifference[] {
  const flatten = (definition: JsonObject) =>
    new Map(
      Object.entries(definition).flatMap(([key, value]) =>
        key !== 'runs_on' && isJsonObject(value)
          ? Object.entries(value).map(([name, entry]) => [`${key}.${name}`, entry] as const)
          : [[key, value] as const],
      ),
    );
  const before = flatten(current);
  const after = flatten(desired);
  return [...new Set([...after.keys(), ...before.keys()])]
    .filter((field) => !isDeepStrictEqual(before.get(field), after.get(field)))
    .map((field) => ({ field, now: before.get(field), wanted: after.get(field) ?? null }));
}
