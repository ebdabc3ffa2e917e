import { formatLines } from '../../../access/reports/report-text.ts';
import type { CommandSession } from '../../../program/command.ts';
import { CliError } from '../../../program/failure.ts';
import { checkService, mapServices } from '../../../workloads/service/requests.ts';
import type { PlanStep } from '../plan-step.ts';
import { isServiceStep } from './review-services.ts';

const warningsMax = 10;

/**
 * Warns about each secret or field that a created or changed service lacks. The server accepts such a definition, but
 * an agent cannot update the files that need it. A check that is denied or fails is skipped, because the plan is
 * already applied.
 */
export async function warnAboutMissingSecrets(
  { api, terminal }: Pick<CommandSession, 'api' | 'terminal'>,
  applied: readonly PlanStep[],
): Promise<void> {
  const written = applied.filter(isServiceStep).filter(({ differences }) => differences.length > 0);
  const found = await mapServices(written, async ({ namespace = '', declared: { service } }) => {
    try {
      const { steps } = await checkService(api.inNamespace(namespace), service.name, ['secret']);
      return steps
        .filter(({ result }) => result === 'failed')
        .map(
          ({ subject, message, next_step: next }) =>
            `Warning: service "${namespace}${service.name}" cannot get ${subject}: ${message}. Next step: ${next}`,
        );
    } catch (error) {
      if (error instanceof CliError) return [];
      throw error;
    }
  });
  const warnings = found.flat();
  const rest = warnings.length - warningsMax;
  const lines = [...warnings.slice(0, warningsMax), ...(rest > 0 ? [`Warning: ${rest} more are missing.`] : [])];
  if (lines.length > 0) terminal.printError(formatLines(lines));
}
