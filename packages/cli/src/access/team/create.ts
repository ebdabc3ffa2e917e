import type { Team } from '@lockstep/reports/team-reports';
import { getTeamPath } from '@lockstep/service/team-names';
import type { Command } from 'commander';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { formatJson } from '../../program/output.ts';
import { decodeReport } from '../reports/read-report.ts';
import { enableServiceMounts } from './service-mounts.ts';
import { parseTeamName } from './team-name.ts';

interface CreateOptions {
  readonly trustDomain?: string;
}

/** Builds `lockstep team create`. */
export function buildCreateCommand(connect: SessionFactory): Command {
  return command('create', 'create a team with the environments dev, staging and production, and become its lead', [
    'lockstep team create shop',
  ])
    .argument('<name>', 'the team, which gets the secrets below secret/NAME/')
    .option(
      '--trust-domain <name>',
      "the domain in the identities of all teams' services; it cannot change later (default: lockstep.internal)",
    )
    .action((name: string, options: CreateOptions, cmd: Command) =>
      createTeam(connect(cmd), parseTeamName(name), options),
    );
}

async function createTeam(
  { api, format, terminal }: CommandSession,
  name: string,
  options: CreateOptions,
): Promise<void> {
  await enableServiceMounts(api.forLookup(), options.trustDomain);
  const team = decodeReport<Team>(await api.forLookup().call('write', getTeamPath(name), { cas: 0 }));
  if (format === 'json') return terminal.print(formatJson(team));
  const names = Object.entries(team.environments).map(([one, { open }]) =>
    open === true ? one : `${one} (protected)`,
  );
  terminal.print(`Created ${names.slice(0, -1).join(', ')} and ${names.at(-1)}.\n`);
}
