import { hostname, userInfo } from 'node:os';
import { dirname, resolve } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { shell, words } from '@lockstep/contract/command-line';
import type { RecoveryConfigFileOrDirectory, RecoveryResult } from '@lockstep/server/node/recovery/recover-node';
import type { Command } from 'commander';
import { readNodeConfigFromClusterFile } from '../bootstrap/node-from-file.ts';
import { command } from '../../program/command.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { collectRepeatedOption } from '../../program/option-values.ts';
import { formatJson, type TableRow, formatTable } from '../../program/output.ts';
import { type GlobalOptions, resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

/** The options that select a stopped node's data directory. */
export interface DataDirectoryOptions {
  readonly config?: string;
  readonly file?: string;
  readonly node?: string;
  readonly dir?: string;
}

interface RecoverCommandOptions extends GlobalOptions, DataDirectoryOptions {
  readonly surviving?: readonly string[];
  readonly allowFenced?: boolean;
  readonly dryRun?: boolean;
  readonly yesLoseUnreplicatedWrites?: boolean;
}

/** Builds the `lockstep cluster recover` command, which works offline on a stopped node's data directory. */
export function buildRecoverCommand(terminal: Terminal): Command {
  return command('recover', 'recover from a permanent loss of quorum by making this stopped node the only member', [
    'lockstep cluster recover -f /etc/lockstep/cluster.yaml --dry-run',
    'lockstep cluster recover --config /etc/lockstep/node.json --yes-lose-unreplicated-writes',
  ])
    .setProperties({ usesContext: false })
    .option('-f, --file <file>', 'the cluster file')
    .option('--node <name>', "this node's name in the cluster file (default: chosen by hostname)")
    .option('--config <file>', "the node's configuration")
    .option('--dir <directory>', "the node's data directory, if you have no configuration file")
    .option('--surviving <node>', 'another surviving node, by id or name; can be repeated', collectRepeatedOption)
    .option('--allow-fenced', 'recover this node although the recovery of another node has fenced it')
    .option('--dry-run', 'only show what is on this disk and what would change')
    .option('--yes-lose-unreplicated-writes', 'confirm that writes held only by the lost nodes are discarded')
    .action(async (_options: object, self: Command) => {
      const options: RecoverCommandOptions = self.optsWithGlobals();
      const isConfirmed = options.dryRun !== true && options.yesLoseUnreplicatedWrites === true;
      const recovered = await recover(options, isConfirmed);
      terminal.print(
        resolveOutputFormat(options, terminal) === 'json'
          ? formatJson(recoveryToJson(recovered))
          : formatRecovery(recovered),
      );
      if (isConfirmed) return;
      const [refusal] = recovered.refusals;
      if (refusal !== undefined) throw createLocalError(`it would be refused: ${refusal}`);
      if (options.dryRun !== true)
        throw createLocalError(
          'nothing was changed: it needs --yes-lose-unreplicated-writes',
          'First make sure that the other nodes listed above never start again, and that no other survivor has a newer log.',
        );
    });
}

async function recover(options: RecoverCommandOptions, isConfirmed: boolean): Promise<RecoveryResult> {
  const { surviving = [], allowFenced: allowsFenced = false } = options;
  const at = parseTarget(options);
  // Use the server's umask, because it determines the permissions of the databases' files.
  process.umask(0o077);
  const { recoverNode } = await import('@lockstep/server/node/recovery/recover-node');
  const targetFlag = 'configFile' in at ? words`--config ${at.configFile}` : words`--dir ${at.directory}`;
  const flags = [targetFlag, ...surviving.map((node) => words`--surviving ${node}`)];
  if (allowsFenced) flags.push(words`--allow-fenced`);
  const uid = process.getuid?.();
  try {
    return await recoverNode({
      target: at,
      surviving,
      allowsFenced,
      isConfirmed,
      nowMs: Date.now(),
      command: shell`lockstep cluster recover ${flags}`,
      by: describeOperator(),
      uid,
    });
  } catch (error) {
    throw await createDataDirectoryError(error);
  }
}

/**
 * Converts the failure of a command that opens a data directory. A format mismatch has the same exit code as in a node.
 */
export async function createDataDirectoryError(error: unknown): Promise<CliError> {
  const { describeStartFailure, isVersionMismatch } = await import('@lockstep/server/node/start-failure');
  const { exitCode, message } = describeStartFailure(error);
  return isVersionMismatch(error) ? new CliError(exitCode, message) : createLocalError(message);
}

/** Returns the `user@host` that runs this command. */
export function describeOperator(): string {
  return `${getUserName()}@${hostname()}`;
}

function getUserName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container's user may have no entry in /etc/passwd.
    return String(process.getuid?.());
  }
}

export function parseTarget({ config, file, node, dir }: DataDirectoryOptions): RecoveryConfigFileOrDirectory {
  if (node !== undefined && file === undefined) throw createLocalError('--node needs a cluster file: add -f');
  if ([config, file, dir].filter((option) => option !== undefined).length === 1) {
    if (config !== undefined) return { configFile: config };
    if (dir !== undefined) return { directory: dir };
    if (file !== undefined) return { directory: readDataDirectory(file, node) };
  }
  throw createLocalError('one of -f, --config and --dir must be given');
}

/** Reads only `data_dir`, because the other settings may name files and variables that only the service can read. */
function readDataDirectory(clusterFile: string, node: string | undefined): string {
  const { data_dir: directory } = readNodeConfigFromClusterFile(clusterFile, node, hostname());
  if (typeof directory !== 'string' || directory === '')
    throw createLocalError(`${clusterFile}: data_dir must be a path`);
  return resolve(dirname(clusterFile), directory);
}

function recoveryToJson(recovery: RecoveryResult): JsonObject {
  const { forced, self, refusals } = recovery;
  return {
    done: recovery.isDone,
    allowed: recovery.isDone || refusals.length === 0,
    refusals: [...refusals],
    cluster_id: recovery.clusterId,
    node_id: String(self.node),
    node_name: self.name,
    data_dir: recovery.dataDirectory,
    fenced: forced.isFenced,
    last_term: forced.lastTerm,
    ...(forced.impossibleTerm === undefined ? {} : { impossible_term: forced.impossibleTerm }),
    last_index: forced.lastIndex,
    commit_index: forced.commit,
    state_index: recovery.stateApplied,
    unconfirmed_entries: recovery.unconfirmed,
    last_written: new Date(recovery.lastWrittenMs).toISOString(),
    epoch_before: forced.before.memberList?.epoch ?? 0,
    epoch_after: forced.after.memberList?.epoch ?? 0,
    voters_before: forced.before.voters.map(String),
    removed_nodes: forced.leftBehind.map(({ node, name, peerAddress }) => ({
      id: String(node),
      name,
      peer_address: peerAddress,
      probe: getProbeResult(recovery, node),
    })),
  };
}

function formatRecovery(recovery: RecoveryResult): string {
  const { forced, self } = recovery;
  const rows: readonly TableRow[] = [
    ['node', `${self.node} ${self.name}`.trim()],
    ['cluster', recovery.clusterId],
    ['data_dir', recovery.dataDirectory],
    ['last_term', forced.lastTerm],
    ...(forced.impossibleTerm === undefined ? [] : [['impossible_term', forced.impossibleTerm] as const]),
    ['last_index', forced.lastIndex],
    ['commit_index', forced.commit],
    ['state_index', recovery.stateApplied],
    ['last_written', new Date(recovery.lastWrittenMs).toISOString()],
    ['epoch', `${forced.before.memberList?.epoch ?? 0}, then ${forced.after.memberList?.epoch ?? 0}`],
  ];
  const members = [self, ...forced.leftBehind].map((member) => [
    String(member.node),
    member.name,
    getPreviousRole(recovery, member.node),
    member.peerAddress,
    getProbeResult(recovery, member.node),
    member.node === self.node ? 'the only member' : 'removed permanently',
  ]);
  return `${formatTable(rows)}\n${formatFittedTable(['Id', 'Name', 'Role', 'Peers', 'Probe', 'Then'], members)}\n${recovery.isDone ? nextSteps : describeConsequences(recovery)}`;
}

function getProbeResult({ probes }: RecoveryResult, node: number): string {
  return probes.find(({ member }) => member.node === node)?.condition ?? 'no-answer';
}

function getPreviousRole({ forced }: RecoveryResult, node: number): string {
  const { voters, votersOutgoing } = forced.before;
  return [...voters, ...votersOutgoing].some((voter) => voter === node) ? 'voter' : 'learner';
}

function describeConsequences({ forced, unconfirmed }: RecoveryResult): string {
  const { lastIndex } = forced;
  const commitNote =
    unconfirmed === 0
      ? 'Everything in this log is known to be committed.'
      : `The last ${unconfirmed} of its entries are not known to be committed. Recovery keeps and commits them.`;
  return `${commitNote}
Acknowledged writes that are missing from this log will be lost: entries after ${lastIndex}, if there were any.
Compare the survivors first, by the same command with --dry-run on each: recover the one with the highest last_term, and of those the
highest last_index. The others rejoin, with empty directories. Nothing was changed.
`;
}

const nextSteps = `Done. Start the node, unseal it as usual, and check it with lockstep cluster members.
Leases and changes to external systems are paused. Review them with lockstep lease resume --dry-run, then run lockstep lease resume.
The nodes that were left behind must never start again with their old directories. New ones join by lockstep cluster invite.
`;
