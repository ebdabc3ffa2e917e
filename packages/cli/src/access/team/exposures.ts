import { shell } from '@lockstep/contract/command-line';
import type { TeamExposure, TeamExposures } from '@lockstep/reports/team-people';
import { getTeamPath } from '@lockstep/service/team-names';
import type { ApiClient } from '../../connection/api.ts';
import { formatPrintable } from '../../program/output.ts';
import { decodeReport } from '../reports/read-report.ts';

interface Selection {
  readonly id?: string;
  readonly environments: readonly string[];
}

/**
 * Reads what to replace and review after people have lost their access.
 *
 * @param selection - Without `id`, it selects the members who cannot use `environments`, as after their protection.
 */
export async function readExposures(api: ApiClient, team: string, selection: Selection): Promise<TeamExposures> {
  const path = `${getTeamPath(team)}/people/exposures`;
  return decodeReport<TeamExposures>(await api.call('read', path, toFields(selection)));
}

/** Returns a line with the command that revokes the listed certificates, or nothing if there are none. */
export function suggestRevocation({ replace }: TeamExposures, team: string, selection: Selection): string {
  if (!replace.some(({ kind, name }) => kind === 'certificate' && name.startsWith('pki/cert/'))) return '';
  const pairs = Object.entries(toFields(selection)).map(([name, value]) => `${name}=${value}`);
  return `To revoke the certificates, run: ${shell`lockstep write ${getTeamPath(team)}/people/revoke-certificates ${pairs}`}\n`;
}

function toFields({ id, environments }: Selection): { readonly [name: string]: string } {
  return {
    ...(id !== undefined && { id }),
    ...(environments.length > 0 && { environments: environments.join() }),
  };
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
