import { shell } from '@lockstep/contract/command-line';
import { createWarningFinding, type HealthFinding } from '@lockstep/reports/health/finding';
import { listVisibleTeams } from '../../access/team/list-teams.ts';
import type { ApiClient } from '../../connection/api.ts';
import { formatPrintable } from '../../program/output.ts';

/** Reports the teams whose derived objects differ from what this release derives. */
export async function checkTeams(api: ApiClient): Promise<readonly HealthFinding[]> {
  return Object.entries(await listVisibleTeams(api))
    .filter(([, { outdated }]) => outdated.length > 0)
    .map(([name, { outdated }]) =>
      createWarningFinding(
        formatPrintable(`the team "${name}" has outdated objects: ${outdated.join(', ')}`),
        formatPrintable(shell`lockstep team set ${name}`),
      ),
    );
}
