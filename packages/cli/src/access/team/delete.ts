import { getTeamPath } from '@lockstep/service/team-names';
import type { Command } from 'commander';
import { confirmLoss } from '../../api/losses/confirm-loss.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { printResponse } from '../../program/output.ts';
import { parseTeamName } from './team-name.ts';

interface DeleteOptions {
  readonly yes?: boolean;
}

/** Builds `lockstep team delete`. */
export function buildDeleteCommand(connect: SessionFactory): Command {
  return command('delete', 'delete a team without services and hosts; its secrets and logins remain', [
    'lockstep team delete shop',
  ])
    .argument('<team>', 'the team')
    .option('-y, --yes', 'do not ask for confirmation')
    .action((name: string, options: DeleteOptions, cmd: Command) =>
      deleteTeam(connect(cmd), parseTeamName(name), options),
    );
}

async function deleteTeam(session: CommandSession, name: string, options: DeleteOptions): Promise<void> {
  const { api, format, terminal } = session;
  const path = getTeamPath(name);
  // A deletion succeeds for a misspelled name.
  await api.forLookup().call('read', path);
  await confirmLoss(session, { operation: 'delete', path }, options);
  const done = `Success! Deleted the team ${name}. Its secrets remain below secret/${name}/, and its people keep their logins.`;
  printResponse(terminal, await api.call('delete', path), { format, done });
}
