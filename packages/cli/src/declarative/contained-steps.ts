import type { Containment } from '@lockstep/contract/containment-reports';
import type { ApiClient } from '../api.ts';
import { listContainments } from '../containment/requests.ts';
import { CliError } from '../failure.ts';
import type { PlanStep } from './plan.ts';

/** The containment that blocks a step's entity, user or role. Null if its namespace's containments cannot be read. */
export type ContainedSteps = ReadonlyMap<PlanStep, Containment | null>;

export async function findContainedSteps(api: ApiClient, steps: readonly PlanStep[]): Promise<ContainedSteps> {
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
