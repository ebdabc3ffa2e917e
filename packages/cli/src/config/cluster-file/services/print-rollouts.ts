import type { RolloutStatus } from '@lockstep/reports/rollout-status';
import { getRolloutPath } from '@lockstep/service/names';
import { decodeReport } from '../../../access/reports/read-report.ts';
import type { CommandSession } from '../../../program/command.ts';
import { CliError } from '../../../program/failure.ts';
import { formatRollout } from '../../../workloads/service/format-rollout.ts';
import { mapServices } from '../../../workloads/service/requests.ts';
import type { DeclaredService } from './declared-service.ts';

/**
 * Shows the rollouts that have not finished. The write of a secret starts one without a change of the definition, so
 * an empty plan does not mean that the hosts are current. A read that fails is skipped, because the plan is applied.
 */
export async function printUnfinishedRollouts(
  { api, terminal }: Pick<CommandSession, 'api' | 'terminal'>,
  services: readonly DeclaredService[],
): Promise<void> {
  const texts = await mapServices(services, async ({ namespace = '', service: { name } }) => {
    try {
      const rollout = decodeReport<RolloutStatus>(await api.inNamespace(namespace).call('read', getRolloutPath(name)));
      return rollout.state === 'in-progress' || rollout.state === 'halted' ? formatRollout(name, rollout) : '';
    } catch (error) {
      if (error instanceof CliError) return '';
      throw error;
    }
  });
  terminal.printError(texts.join(''));
}
