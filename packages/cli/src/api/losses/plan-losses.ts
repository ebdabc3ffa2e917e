import type { Change } from '../../access/reports/impact.ts';
import type { CommandSession } from '../../program/command.ts';
import type { PlanStep } from '../../config/cluster-file/plan-step.ts';
import { listLosses, type YesOption } from './confirm-loss.ts';

/** Like {@link listLosses}, for the objects that a plan changes. `apply` asks about every deletion anyway. */
export async function listPlanLosses(
  session: CommandSession,
  steps: readonly PlanStep[],
  options: YesOption,
): Promise<readonly string[]> {
  const changes = steps.flatMap(({ kind, namespace = '', path, declared }): readonly Change[] =>
    kind === 'change' && declared?.kind === 'object'
      ? [{ operation: 'replace', namespace, path, fields: declared.data }]
      : [],
  );
  return await listLosses(session, changes, options);
}
