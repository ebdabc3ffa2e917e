import { getObjectField } from '@lockstep/contract/json';
import { getTeamGroupName, getTeamPath, getTeamPolicyName } from '@lockstep/service/team-names';
import type { Command } from 'commander';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { printResponse } from '../../program/output.ts';
import { addImpactOptions, approveChange, type ImpactOptions } from '../reports/approve-change.ts';
import { parseTeamName } from './team-name.ts';

/** Builds `lockstep team delete`. */
export function buildDeleteCommand(connect: SessionFactory): Command {
  const cmd = command('delete', 'delete a team without services and hosts; its secrets and logins remain', [
    'lockstep team delete shop',
  ]).argument('<team>', 'the team');
  return addImpactOptions(cmd).action((name: string, options: ImpactOptions) =>
    deleteTeam(connect(cmd), parseTeamName(name), options),
  );
}

async function deleteTeam(session: CommandSession, name: string, options: ImpactOptions): Promise<void> {
  const { api, format, terminal } = session;
  const path = getTeamPath(name);
  // A deletion succeeds for a misspelled name.
  const { data = {} } = await api.forLookup().call('read', path);
  const parts = ['leads', 'members', ...Object.keys(getObjectField(data, 'environments') ?? {})];
  const policies = parts.map((part) => `sys/policies/acl/${getTeamPolicyName(getTeamGroupName(name, part))}`);
  const effects = policies.map((policy) => ({ operation: 'delete', path: policy }) as const);
  if (!(await approveChange(session, { operation: 'delete', path }, options, effects))) return;
  const done = `Success! Deleted the team ${name}. Its secrets remain below secret/${name}/, and its people keep their logins.`;
  printResponse(terminal, await api.call('delete', path), { format, done });
}
