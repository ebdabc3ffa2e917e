import { shell } from '@lockstep/contract/command-line';
import { type Command, Option } from 'commander';
import { command } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import type { Terminal } from '../../program/terminal.ts';
import {
  askForCluster,
  askForTeam,
  type ClusterOptions,
  createAsk,
  hasPlace,
  parseAnswer,
  type TeamOptions,
} from './answers.ts';
import { ConfigFolder, secretsFolder } from './config-folder.ts';
import { removeUser } from './remove-user.ts';
import { buildClusterFiles, buildMountFiles, buildTeamFile, buildUserFiles, type TeamAnswers } from './templates.ts';
import { defaultTrustDomain } from './service-mounts.ts';

interface FolderOption {
  readonly folder: string;
}

interface NewOptions extends ClusterOptions, TeamOptions, FolderOption {
  readonly cluster: boolean;
  readonly trustDomain: string;
  readonly team?: string;
}

/** Builds `lockstep config new`, `add-team`, `add-user` and `remove-user`. They write files, and contact no cluster. */
export function buildStartingFileCommands(terminal: Terminal): readonly Command[] {
  const create = command('new', 'write the starting files of a cluster: its nodes, secrets, mounts and first team', [
    'lockstep config new    # asks on a terminal',
    'lockstep config new --nodes=a.example.com,b.example.com,c.example.com',
    'lockstep config new --no-cluster --team=shop --members=ann --hosts=web',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .option('--nodes <names>', "the nodes' host names, separated by commas or spaces")
    .option('--load-balancer <name>', "a further DNS name for the nodes' certificates")
    .option('--seal <settings>', 'a seal, such as type=awskms,kms_key_id=alias/lockstep (default: a new key file)')
    .addOption(
      new Option(
        '--no-cluster',
        "for a running cluster or a namespace: add only the mounts that the folder's files lack",
      ).conflicts(['nodes', 'loadBalancer', 'seal']),
    )
    .option(
      '--trust-domain <name>',
      "the domain of the services' SPIFFE IDs; it cannot change later",
      defaultTrustDomain,
    )
    .option('--team <name>', 'also add this team')
    .action((options: NewOptions) => writeStartingFiles(terminal, options));
  const team = command('add-team', "write a team's policy, group and owner record, and the entities of new members", [
    'lockstep config add-team shop --members=ann,mia --hosts=web --github=acme/shop@main',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('<name>', 'the team, which gets secret/NAME/ and the services NAME-*')
    .action(async (name: string, options: TeamOptions & FolderOption) => {
      const answers = await askForTeam(createAsk(terminal, hasPlace(options)), name, options);
      extendFolder(terminal, options, (folder) => addTeam(folder, answers));
      terminal.print(`Next, run: ${shell`lockstep apply -f ${options.folder}`}\n`);
      if (answers.members.length > 0) terminal.print('Then, for each new member: lockstep user invite NAME\n');
    });
  const user = command(
    'add-user',
    "write a person's entity, which teams can list; lockstep user invite then creates the login",
    ['lockstep config add-user lee'],
  )
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('<name>', 'the login name')
    .action((name: string, options: FolderOption) => {
      extendFolder(terminal, options, (folder) => addUser(folder, parseAnswer('user', name)));
      terminal.print(
        `Next, add ${name} to the members of a group, and run: ${shell`lockstep apply -f ${options.folder} && lockstep user invite ${name}`}\n`,
      );
    });
  const adding = [addTeamOptions(create), addTeamOptions(team), user].map((cmd) =>
    cmd.option('--folder <path>', "the folder of the cluster's files; no file is replaced", '.'),
  );
  return [...adding, buildRemoveUserCommand(terminal)];
}

function buildRemoveUserCommand({ print }: Terminal): Command {
  return command('remove-user', "delete a person's file, and remove the name from the members of every group", [
    'lockstep config remove-user mia',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('<name>', 'the login name')
    .option('--folder <path>', "the folder of the cluster's files", '.')
    .action((name: string, { folder }: FolderOption) => {
      removeUser(folder, parseAnswer('user', name), (line) => print(`${line}\n`));
      print(`Next, run: ${shell`lockstep user remove ${name}`}\n`);
    });
}

function addTeamOptions(cmd: Command): Command {
  return cmd
    .option('--members <names>', "the team's members, separated by commas")
    .option('--hosts <groups>', 'the host groups on which its services may run')
    .option('--kubernetes <namespaces>', 'the Kubernetes namespaces in which they may run')
    .option('--github <branches>', 'the branches whose GitHub jobs may be its services, as REPOSITORY@BRANCH')
    .option('--gitlab <branches>', 'the same for GitLab');
}

async function writeStartingFiles(terminal: Terminal, options: NewOptions): Promise<void> {
  const ask = createAsk(terminal, options.nodes !== undefined || !options.cluster);
  const cluster = options.cluster ? await askForCluster(ask, options) : undefined;
  const trustDomain = parseAnswer('--trust-domain', options.trustDomain);
  const name = options.team ?? (await ask('Name of the first team (empty for none)'));
  if (name === undefined && (hasPlace(options) || options.members !== undefined))
    throw createLocalError('members and places need --team');
  const team = name === undefined ? undefined : await askForTeam(ask, name, options);
  extendFolder(terminal, options, (folder) => {
    if (cluster !== undefined) folder.add(buildClusterFiles(cluster));
    folder.add(buildMountFiles(trustDomain, folder.listDeclaredPaths()));
    if (team !== undefined) addTeam(folder, team);
  });
  if (cluster === undefined) return terminal.print(`Next, run: ${shell`lockstep apply -f ${options.folder}`}\n`);
  if (cluster.nodes.size < 3)
    terminal.printError('Warning: with fewer than three nodes, the failure of one stops the cluster.\n');
  terminal.print(`Git ignores ${secretsFolder}/. Keep an offline copy, because a restore needs it.\n`);
  terminal.print('Next, start the nodes: see step 4 of docs/operations/production.md.\n');
}

function extendFolder(terminal: Terminal, { folder }: FolderOption, addFiles: (folder: ConfigFolder) => void): void {
  for (const file of ConfigFolder.extend(folder, addFiles)) terminal.print(`Wrote ${file}\n`);
}

function addTeam(folder: ConfigFolder, team: TeamAnswers): void {
  const declared = requireMount(folder, 'sys/mounts/secret');
  folder.add([buildTeamFile(team)]);
  for (const member of team.members) if (!declared.has(`identity/entity/name/${member}`)) addUser(folder, member);
}

function addUser(folder: ConfigFolder, name: string): void {
  requireMount(folder, 'sys/auth/userpass');
  folder.add(buildUserFiles(name));
}

/**
 * Refuses the wrong folder, from which `--prune` would delete the cluster's other policies. Returns the declared paths.
 */
function requireMount(folder: ConfigFolder, path: string): ReadonlySet<string> {
  const declared = folder.listDeclaredPaths();
  if (declared.has(path)) return declared;
  throw createLocalError(`no file in the folder declares ${path}; pass --folder, or first run lockstep config new`);
}
