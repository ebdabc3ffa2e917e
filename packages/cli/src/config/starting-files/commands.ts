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
import { buildClusterFiles, buildMountFiles, buildTeamFile, buildUserFiles, type TeamAnswers } from './templates.ts';
import { defaultTrustDomain } from './service-mounts.ts';

interface NewOptions extends ClusterOptions, TeamOptions {
  readonly folder: string;
  readonly cluster: boolean;
  readonly trustDomain: string;
  readonly team?: string;
}

/** Builds `lockstep config new`. It writes files, and contacts no cluster. */
export function buildConfigNewCommand(terminal: Terminal): Command {
  return command('new', 'write the starting files of a cluster: its nodes, secrets, mounts and first team', [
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
    .option('--members <names>', "the team's members, separated by commas")
    .option('--hosts <groups>', 'the host groups on which its services may run')
    .option('--kubernetes <namespaces>', 'the Kubernetes namespaces in which they may run')
    .option('--github <branches>', 'the branches whose GitHub jobs may be its services, as REPOSITORY@BRANCH')
    .option('--gitlab <branches>', 'the same for GitLab')
    .option('--folder <path>', "the folder of the cluster's files; no file is replaced", '.')
    .action((options: NewOptions) => writeStartingFiles(terminal, options));
}

async function writeStartingFiles(terminal: Terminal, options: NewOptions): Promise<void> {
  const ask = createAsk(terminal, options.nodes !== undefined || !options.cluster);
  const cluster = options.cluster ? await askForCluster(ask, options) : undefined;
  const trustDomain = parseAnswer('--trust-domain', options.trustDomain);
  const name = options.team ?? (await ask('Name of the first team (empty for none)'));
  if (name === undefined && (hasPlace(options) || options.members !== undefined))
    throw createLocalError('members and places need --team');
  const team = name === undefined ? undefined : await askForTeam(ask, name, options);
  const written = ConfigFolder.extend(options.folder, (folder) => {
    if (cluster !== undefined) folder.add(buildClusterFiles(cluster));
    folder.add(buildMountFiles(trustDomain, folder.listDeclaredPaths()));
    if (team !== undefined) addTeam(folder, team);
  });
  for (const file of written) terminal.print(`Wrote ${file}\n`);
  if (cluster === undefined) return terminal.print(`Next, run: ${shell`lockstep apply -f ${options.folder}`}\n`);
  if (cluster.nodes.size < 3)
    terminal.printError('Warning: with fewer than three nodes, the failure of one stops the cluster.\n');
  terminal.print(`Git ignores ${secretsFolder}/. Keep an offline copy, because a restore needs it.\n`);
  terminal.print('Next, start the nodes: see step 4 of docs/operations/production.md.\n');
}

function addTeam(folder: ConfigFolder, team: TeamAnswers): void {
  const declared = folder.listDeclaredPaths();
  folder.add([buildTeamFile(team)]);
  for (const member of team.members)
    if (!declared.has(`identity/entity/name/${member}`)) folder.add(buildUserFiles(member));
}
