import { shell } from '@lockstep/contract/command-line';
import type { Team } from '@lockstep/reports/team-reports';
import { getTeamGroupName, getTeamPath } from '@lockstep/service/team-names';
import { type Command, Option } from 'commander';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { collectRepeatedOption } from '../../program/option-values.ts';
import { formatJson } from '../../program/output.ts';
import { decodeReport } from '../reports/read-report.ts';
import { editEnvironment, type EnvironmentOptions } from './edit-environment.ts';
import { describeProtection } from './protection.ts';
import { parseTeamName } from './team-name.ts';

interface SetOptions extends EnvironmentOptions {
  readonly add?: boolean;
  readonly delete?: boolean;
}

const listOptions = [
  ['--kubernetes <namespace>', 'let its services run in this Kubernetes namespace, or as NAMESPACE/ACCOUNT'],
  ['--github <repository@branch>', 'let the GitHub jobs of this branch be its services'],
  ['--gitlab <repository@branch>', 'the same for GitLab'],
  ['--hosts <group>', "let its services run on this host group; one that is not the environment's needs sudo"],
  ['--policy <name>', "let its services also use this policy's paths; needs sudo"],
  ['--service <name>', 'adopt a service of another name; needs sudo'],
  ['--token-bound-cidr <block>', "allow its services' tokens only from these addresses; needs sudo"],
] as const;

/** Builds `lockstep team set`. */
export function buildSetCommand(connect: SessionFactory): Command {
  const set = command('set', 'add, open, protect or delete an environment, or change where its services run', [
    'lockstep team set shop qa --add --open',
    'lockstep team set shop staging --protect',
    'lockstep team set shop production --github acme/shop@main --kubernetes shop',
    'lockstep team set shop production --remove --kubernetes shop',
    'lockstep team set shop    # repairs what doctor has reported',
  ])
    .argument('<team>', 'the team')
    .argument('[environment]', 'the environment to change')
    .option('--add', 'add the environment, which is protected without --open')
    .addOption(new Option('--open', 'let every member use the environment').conflicts('protect'))
    .option('--protect', "let members use it only with a lead's approval")
    .option('--delete', 'delete an environment without services and hosts; its secrets remain');
  for (const [flags, description] of listOptions)
    set.option(flags, `${description} (repeatable)`, collectRepeatedOption);
  return set
    .option('--mount <path>', 'the auth method of --kubernetes, --github and --gitlab (default: kubernetes or jwt)')
    .option('--remove', 'remove the values of the repeatable options, instead of adding them')
    .option('--token-max-ttl <duration>', "limit the lifetime of its services' tokens, or 0 for 24h; needs sudo")
    .action((team: string, environment: string | undefined, options: SetOptions, cmd: Command) => {
      const given = Object.keys(options);
      if (environment === undefined && given.length > 0)
        throw createLocalError('these options need an environment', 'Run: lockstep team set TEAM ENVIRONMENT …');
      if (environment !== undefined && given.length === 0)
        throw createLocalError('there is nothing to change', 'See lockstep team set --help.');
      if (options.delete === true && given.length > 1) throw createLocalError('--delete takes no other option');
      const name = parseTeamName(team);
      return environment === undefined
        ? repairTeam(connect(cmd), name)
        : setEnvironment(connect(cmd), name, environment, options);
    });
}

async function repairTeam({ api, format, terminal }: CommandSession, name: string): Promise<void> {
  // A write would create a team that does not exist.
  const conditional = api.forLookup().withPreconditions();
  await conditional.call('read', getTeamPath(name));
  const { data } = await conditional.call('write', getTeamPath(name));
  terminal.print(format === 'json' ? formatJson(data) : `Success! The objects of ${name} are up to date.\n`);
}

async function setEnvironment(
  session: CommandSession,
  team: string,
  environment: string,
  options: SetOptions,
): Promise<void> {
  const { format, terminal } = session;
  const api = session.api.forLookup();
  const conditional = api.withPreconditions();
  const before = decodeReport<Team>(await conditional.call('read', getTeamPath(team)));
  const environments = new Map(Object.entries(before.environments));
  const old = environments.get(environment);
  if (old === undefined && options.add !== true)
    throw createLocalError(
      `the team ${team} has no environment "${environment}"; it has ${[...environments.keys()].join(', ')}`,
      `To add it, run: ${shell`lockstep team set ${team} ${environment} --add`}`,
    );
  if (old !== undefined && options.add === true)
    throw createLocalError(`the team ${team} already has the environment "${environment}"`, 'Omit --add.');

  const settings = options.delete === true ? undefined : editEnvironment({ team, environment }, old ?? {}, options);
  const changed =
    settings === undefined
      ? [...environments].filter(([name]) => name !== environment)
      : [...environments, [environment, settings] as const];
  const { data } = await conditional.call('write', getTeamPath(team), { environments: Object.fromEntries(changed) });

  const name = getTeamGroupName(team, environment);
  if (format === 'json') terminal.print(formatJson(data));
  else if (settings === undefined)
    terminal.print(`Success! Deleted ${name}. Its secrets remain, for administrators.\n`);
  else terminal.print(`Success! ${name} is ${settings['open'] === true ? 'open to every member' : 'protected'}.\n`);
  if (old?.open !== true || options.protect !== true) return;
  const text = await describeProtection(api, { team, environment });
  (format === 'json' ? terminal.printError : terminal.print)(text);
}
