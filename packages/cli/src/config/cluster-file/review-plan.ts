import type { Containment } from '@lockstep/reports/containment-reports';
import { type Change, type Impact, readImpact } from '../../access/reports/impact.ts';
import { resolveLimit } from '../../access/reports/report-command.ts';
import type { CommandSession } from '../../program/command.ts';
import { resolveRequestPath } from './identity-names.ts';
import type { Plan } from './plan.ts';
import type { PlanStep } from './plan-step.ts';
import { findSensitiveFields } from './sensitive.ts';
import type { ApiClient } from '../../connection/api.ts';
import { listContainments } from '../../access/contain/requests.ts';
import { CliError } from '../../program/failure.ts';

/** The containment that blocks a step's entity, user or role. Null if its namespace's containments cannot be read. */
type ContainedSteps = ReadonlyMap<PlanStep, Containment | null>;

/** A plan with what the cluster knows about its consequences. */
export interface ReviewedPlan extends Plan {
  readonly sensitiveFields: ReadonlyMap<PlanStep, readonly string[]>;
  /** Its changes have the indexes of `steps`. Undefined if it was not requested. */
  readonly impact: Impact | undefined;
  readonly contained: ContainedSteps;
}

export async function reviewPlan(session: CommandSession, plan: Plan, checksImpact: boolean): Promise<ReviewedPlan> {
  const { api } = session;
  const sensitiveFields = await findSensitiveFields(api, plan.steps);
  const changes: Change[] = [];
  for (const [step, sensitive] of checksImpact ? sensitiveFields : []) {
    const path = await resolveRequestPath(api.inNamespace(step.namespace ?? ''), step.path);
    changes.push(toChange({ ...step, path }, sensitive));
  }
  const impact = changes.length > 0 ? await readImpact(api, changes, resolveLimit(session)) : undefined;
  return { ...plan, sensitiveFields, impact, contained: await findContainedSteps(api, plan.steps) };
}

function toChange(
  { namespace = '', path, kind, differences, declared }: PlanStep,
  sensitive: readonly string[],
): Change {
  if (kind === 'delete') return { operation: 'delete', namespace, path };
  // A write replaces a service's whole definition. A new service has no callers.
  if (declared?.kind === 'service')
    return { operation: 'write', namespace, path, fields: kind === 'create' ? {} : declared.data };
  // A registration has its version in the body, not in the path.
  if (declared?.kind === 'plugin')
    return { operation: 'write', namespace, path: path.split('/', 5).join('/'), fields: {} };
  // A policy is no secret, even if the plan hides it because it comes from a file.
  const hidden = declared?.kind === 'policy' ? [] : sensitive;
  const fields = differences.map(({ field, wanted }) => [field, hidden.includes(field) ? null : wanted]);
  return { operation: 'write', namespace, path, fields: Object.fromEntries(fields) };
}

async function findContainedSteps(api: ApiClient, steps: readonly PlanStep[]): Promise<ContainedSteps> {
  const found = new Map<PlanStep, Containment | null>();
  const candidates = steps.filter(({ path }) => /^(auth|identity\/entity)\//.test(path));
  for (const [namespace, group] of Map.groupBy(candidates, (step) => step.namespace ?? '')) {
    const byPath = await readContainedPaths(api.inNamespace(namespace));
    for (const step of group) {
      const containment = byPath === undefined ? null : byPath.get(step.path.toLowerCase());
      if (containment !== undefined) found.set(step, containment);
    }
  }
  return found;
}

/** The paths are in lower case, because the server ignores the case of these names. */
async function readContainedPaths(api: ApiClient): Promise<ReadonlyMap<string, Containment> | undefined> {
  try {
    const active = (await listContainments(api)).filter(({ state }) => state !== 'released');
    return new Map(active.flatMap((one) => one.paths.map((path) => [path.toLowerCase(), one] as const)));
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    // The namespace is still to be created.
    return error.status === 404 ? new Map() : undefined;
  }
}
