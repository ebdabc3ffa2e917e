import { Readable } from 'node:stream';
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import type { LostEntryRange, ReportedRecovery } from '@lockstep/server/node/recovery/read-lost-entries';
import type { Command } from 'commander';
import { getObjectArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { formatJson, formatValue } from '../../program/output.ts';
import { createDataDirectoryError, type DataDirectoryOptions, parseTarget } from '../members/cluster-recover.ts';

interface FailbackOptions extends DataDirectoryOptions {
  readonly dryRun?: boolean;
}

interface Findings {
  /** Kept only for JSON output. Text is printed as it arrives, because the list can be long. */
  readonly transactions: JsonObject[];
  transactionCount: number;
  repeatedCount: number;
  unreadableCount: number;
}

/** Builds `lockstep region failback`, which reads a stopped node's disk and calls the new primary. */
export function buildFailbackCommand(connect: SessionFactory): Command {
  return command('failback', "list an old primary node's lost writes, repeat its revocations, and let it rejoin", [
    'lockstep region failback -f /etc/lockstep/cluster.yaml --dry-run',
    'lockstep region failback -f /etc/lockstep/cluster.yaml',
    'lockstep region failback --dir /mnt/old-disk/lockstep',
  ])
    .option('-f, --file <file>', 'the cluster file')
    .option('--node <name>', "this node's name in the cluster file (default: chosen by hostname)")
    .option('--config <file>', "the node's configuration")
    .option('--dir <directory>', 'a data directory whose node is not to rejoin')
    .option('--dry-run', 'only list the lost writes')
    .action(async (options: FailbackOptions, self: Command) => {
      await failBack(options, connect(self)).catch(async (error: unknown) => {
        throw error instanceof LockstepError ? await createDataDirectoryError(error) : error;
      });
    });
}

async function failBack(options: FailbackOptions, session: CommandSession): Promise<void> {
  const { format, terminal } = session;
  const api = session.api.forLookup();
  const target = parseTarget(options);
  const isDryRun = options.dryRun === true;
  const mustRejoin = !isDryRun && options.dir === undefined;
  // Use the server's umask, because it determines the permissions of the databases' files.
  process.umask(0o077);
  const { readStartConfig } = await import('@lockstep/server/node/config/read-config');
  const { readLostEntries } = await import('@lockstep/server/node/recovery/read-lost-entries');
  const directory = 'directory' in target ? target.directory : readStartConfig(target.configFile).config.dataDirectory;
  const findings: Findings = { transactions: [], transactionCount: 0, repeatedCount: 0, unreadableCount: 0 };
  const range = await readLostEntries({
    directory,
    recoveries: await readRecoveries(api),
    clusterId: formatValue((await api.call('read', 'sys/seal-status')).data?.['cluster_id']),
    uid: process.getuid?.(),
    onBatch: async (batch) => {
      const entries = batch.map(({ index, term, data }) => ({
        index,
        term,
        data: Buffer.from(data).toString('base64'),
      }));
      const body = Buffer.from(JSON.stringify({ entries }));
      const path = `sys/regions/failback/${isDryRun ? 'list' : 'repeat'}`;
      const { data = {} } = await api.upload(path, { bytes: body.length, data: Readable.from([body]) });
      addFindings(findings, data, session);
    },
  });
  if (format !== 'json') terminal.print(formatSummary(range, findings, isDryRun));
  if (mustRejoin) await prepareRejoin(api, directory, range);
  if (format === 'json')
    terminal.print(formatJson({ dry_run: isDryRun, rejoins: mustRejoin, ...toJson(range, findings) }));
  else if (mustRejoin)
    terminal.print(
      `Start the node within a day. It moves its data to ${directory}/set-aside, and joins as a new member.\n`,
    );
}

async function readRecoveries(api: ApiClient): Promise<readonly ReportedRecovery[]> {
  const { data = {} } = await api.call('read', 'sys/cluster/members');
  return getObjectArrayField(data, 'recoveries').map((recovery) => ({
    removedNodes: [recovery['removed_nodes']].flat().map(Number),
    lastIndex: Number(recovery['last_index']),
    lastTerm: Number(recovery['last_term']),
    commit: Number(recovery['commit_index']),
  }));
}

function addFindings(findings: Findings, data: JsonObject, { format, terminal }: CommandSession): void {
  findings.unreadableCount += [data['unreadable_indexes'] ?? []].flat().length;
  for (const transaction of getObjectArrayField(data, 'transactions')) {
    const facts = getObjectArrayField(transaction, 'facts');
    findings.transactionCount += 1;
    findings.repeatedCount += facts.filter(({ repeat }) => repeat === true).length;
    if (format === 'json') findings.transactions.push(transaction);
    else terminal.print(facts.map((fact) => formatFact(transaction, fact)).join(''));
  }
}

function formatFact({ index, time }: JsonObject, { namespace, mount, type, name, repeat }: JsonObject): string {
  const place = [namespace, mount].filter((part) => part !== '').map((part) => formatValue(part));
  const subject = name === '' ? '' : ` ${JSON.stringify(name)}`;
  return `${formatValue(index)}  ${formatValue(time)}  ${repeat === true ? 'repeat' : '-     '}  ${place.join('')}  ${formatValue(type)}${subject}\n`;
}

async function prepareRejoin(api: ApiClient, directory: string, { node }: LostEntryRange): Promise<void> {
  const { openPromotionFiles } = await import('@lockstep/server/disk/promotion-files');
  const { requireMovableNodeData } = await import('@lockstep/server/disk/set-aside');
  requireMovableNodeData(directory);
  const { data = {} } = await api.call('write', 'sys/cluster/invite', { ttl: '24h', note: `failback of node ${node}` });
  openPromotionFiles(directory).write('rejoin', { node, joinToken: formatValue(data['token']) });
}

function formatSummary(range: LostEntryRange, findings: Findings, isDryRun: boolean): string {
  const { forkIndex, lastIndex, commitIndex, compactedCount, controlCount } = range;
  const { transactionCount, repeatedCount, unreadableCount } = findings;
  const lines = [
    `The logs fork after entry ${forkIndex}, and this one ends at ${lastIndex}. Lost transactions: ${transactionCount}.`,
    `Revocations and certificates ${isDryRun ? 'to repeat' : 'repeated'}: ${repeatedCount}.`,
    transactionCount > 0 &&
      'Changes marked "-" are NOT repeated. A policy, role, user or mount that was restricted or deleted grants its old access until you change it again.',
    lastIndex > Math.max(forkIndex, commitIndex) && `Entries after ${commitIndex} may never have been acknowledged.`,
    controlCount > 0 && `Changes of the members, seals or keys, and restores, which are not listed: ${controlCount}.`,
    compactedCount > 0 &&
      `WARNING: compaction has removed the first ${compactedCount} lost entries. Try another node's disk, or the audit log.`,
    unreadableCount > 0 &&
      `WARNING: ${unreadableCount} entries cannot be decrypted, probably because the old primary rotated its key. Use its audit log.`,
  ];
  return lines.map((line) => (line === false ? '' : `${line}\n`)).join('');
}

function toJson(range: LostEntryRange, findings: Findings): JsonObject {
  return {
    node_id: String(range.node),
    fork_index: range.forkIndex,
    last_index: range.lastIndex,
    commit_index: range.commitIndex,
    compacted_entries: range.compactedCount,
    control_entries: range.controlCount,
    unreadable_entries: findings.unreadableCount,
    repeated_facts: findings.repeatedCount,
    transactions: findings.transactions,
  };
}
