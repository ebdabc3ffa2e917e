import type { Command } from 'commander';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { formatJson } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { listTeams } from './list-teams.ts';

/** Builds `lockstep team list`. */
export function buildListCommand(connect: SessionFactory): Command {
  return command('list', 'list your teams, or all teams for an administrator', ['lockstep team list']).action(
    (_options: object, cmd: Command) => printTeams(connect(cmd)),
  );
}

async function printTeams({ api, format, terminal }: CommandSession): Promise<void> {
  const teams = Object.entries(await listTeams(api.forLookup())).map(([name, team]) => ({ name, ...team }));
  if (format === 'json') return terminal.print(formatJson(teams));
  if (teams.length === 0)
    return terminal.printError('No teams. Ask a lead to add you, or run: lockstep team create NAME\n');
  const rows = teams.map(({ name, role, environments }) => {
    const names = Object.entries(environments).map(([one, { open }]) => (open ? one : `${one} (protected)`));
    return [name, role ?? '-', names.join(', ')];
  });
  terminal.print(formatFittedTable(['Team', 'Your role', 'Environments'], rows));
}
