import type { Team } from '@lockstep/reports/team-reports';
import { getTeamPath } from '@lockstep/service/team-names';
import type { Command } from 'commander';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { readIfExists } from '../../config/cluster-file/kinds/resource-handler.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import { decodeReport } from '../reports/read-report.ts';
import { appointFounder, askForFounder, createFounderLogin } from './founder.ts';
import { enableServiceMounts } from './service-mounts.ts';
import { parseTeamName } from './team-name.ts';

interface CreateOptions {
  readonly trustDomain?: string;
  readonly lead?: string;
}

/** Builds `lockstep team create`. */
export function buildCreateCommand(connect: SessionFactory): Command {
  return command('create', 'create a team with the environments dev, staging and production, and become its lead', [
    'lockstep team create shop',
    'lockstep team create shop --lead=ann password=@password.txt',
  ])
    .argument('<name>', 'the team, which gets the secrets below secret/NAME/')
    .argument('[fields...]', "with --lead, the new login's password (default: prompt)")
    .option(
      '--lead <name>',
      "if your token belongs to nobody, create this administrator's login as the lead (default: prompt)",
    )
    .option(
      '--trust-domain <name>',
      "the domain in the identities of all teams' services; it cannot change later (default: lockstep.internal)",
    )
    .action((name: string, pairs: string[], options: CreateOptions, cmd: Command) =>
      createTeam(connect(cmd), parseTeamName(name), pairs, options),
    );
}

async function createTeam(
  session: CommandSession,
  name: string,
  pairs: readonly string[],
  options: CreateOptions,
): Promise<void> {
  const { format, terminal } = session;
  const api = session.api.forLookup();
  // The questions and the login come before the team, so that a refused password leaves nothing to undo.
  const conditional = api.withPreconditions();
  if ((await readIfExists(conditional, getTeamPath(name))) !== undefined)
    throw createLocalError(`team "${name}" already exists`, 'Choose another name.');
  const founder = await askForFounder(session, pairs, options.lead);
  await enableServiceMounts(api, options.trustDomain);
  if (founder !== undefined) await createFounderLogin(api, founder);
  const team = decodeReport<Team>(await conditional.call('write', getTeamPath(name)));
  const appointment = founder && (await appointFounder(session, name, founder));
  if (format === 'json') return terminal.print(formatJson(team));
  const names = Object.entries(team.environments).map(([one, { open }]) =>
    open === true ? one : `${one} (protected)`,
  );
  terminal.print(`Created ${names.slice(0, -1).join(', ')} and ${names.at(-1)}.\n`);
  if (appointment !== undefined) terminal.print(`${appointment}\n`);
}
