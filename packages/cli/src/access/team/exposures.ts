import type { TeamExposure, TeamExposures } from '@lockstep/reports/team-people';
import { getTeamPath } from '@lockstep/service/team-names';
import type { ApiClient } from '../../connection/api.ts';
import { formatPrintable } from '../../program/output.ts';
import { decodeReport } from '../reports/read-report.ts';

/**
 * Reads what to replace and review after people have lost their access.
 *
 * @param selection - Without `id`, it selects the members who cannot use `environments`, as after their protection.
 */
export async function readExposures(
  api: ApiClient,
  team: string,
  selection: { readonly id?: string; readonly environments: readonly string[] },
): Promise<TeamExposures> {
  const { id, environments } = selection;
  const fields = {
    ...(id !== undefined && { id }),
    ...(environments.length > 0 && { environments: environments.join() }),
  };
  return decodeReport<TeamExposures>(await api.call('read', `${getTeamPath(team)}/people/exposures`, fields));
}

/** @param who - The subject of a clause, such as a name or "a member". */
export function formatExposures({ replace, review, gaps }: TeamExposures, who: string): string {
  const formatList = (label: string, items: readonly string[]): readonly string[] =>
    items.map((item, at) => `${(at === 0 ? label : '').padEnd(9)}${formatPrintable(item)}\n`);
  const lines = [
    ...formatList(
      'Replace',
      replace.map((item) => formatItem(item, who)),
    ),
    ...formatList(
      'Review',
      review.map((item) => formatItem(item, who)),
    ),
    ...formatList('Unknown', gaps),
  ];
  return lines.join('') || 'There is nothing to replace or review.\n';
}

function formatItem({ kind, name, detail }: TeamExposure, who: string): string {
  switch (kind) {
    case 'secret':
      return name;
    case 'copy':
      return `${name} (a copy)`;
    case 'static-account':
    case 'certificate':
      return `${name} (${detail})`;
    case 'host':
      return `host ${name}, which ${who} invited`;
    case 'service':
      return `service ${name}, which ${who} changed`;
    case 'person':
      return `${name}, whom ${who} invited`;
    default:
      return kind satisfies never;
  }
}
