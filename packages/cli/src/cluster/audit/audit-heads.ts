import type { RecordedChainHead } from '@lockstep/audit/verify-trail';
import type { Command } from 'commander';
import { isJsonObject, tryParseJson } from '@lockstep/contract/json';
import { command, type SessionFactory } from '../../program/command.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import type { Terminal } from '../../program/terminal.ts';
import { readTextFile } from '../../program/text-input.ts';

/**
 * Builds `audit heads`, which prints the latest hash of each hash-chained audit log. A saved copy can later reveal
 * truncation.
 */
export function buildAuditHeadsCommand(connect: SessionFactory): Command {
  return command('heads', 'show the latest audit line of each node and device, for use with audit verify --heads', [
    'lockstep audit heads > heads.json',
  ])
    .setProperties({ isSingleRequest: true, fixedFormat: 'json' })
    .action(async (_options: object, self: Command) => {
      const { api, terminal } = connect(self);
      terminal.print(formatJson((await api.call('read', 'sys/audit-heads')).data ?? {}));
    });
}

export interface AuditChainHeadSourceFlags {
  readonly heads?: string;
  readonly offline?: boolean;
}

/**
 * Loads the latest recorded hash of each audit log from a file or the cluster. Warns and returns undefined if the
 * cluster request fails.
 */
export async function loadAuditChainHeads(
  options: AuditChainHeadSourceFlags,
  context: { readonly connect: SessionFactory; readonly terminal: Terminal; readonly self: Command },
): Promise<readonly RecordedChainHead[] | undefined> {
  if (options.offline === true) return undefined;
  if (options.heads !== undefined) return parseHeads(readHeadsFile(options.heads), options.heads);
  try {
    const { data } = await context.connect(context.self).api.call('read', 'sys/audit-heads');
    return parseHeads(data, 'the response');
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    context.terminal.printError(
      `WARNING! Could not get the audit heads from the cluster, so a truncated log can't be detected.\n${error.message}\nPass --heads FILE, or --offline to skip this check.\n`,
    );
    return undefined;
  }
}

function readHeadsFile(file: string): unknown {
  const content = tryParseJson(readTextFile(file));
  if (content === undefined) throw createLocalError(`${file} can't be read as JSON: lockstep audit heads writes it`);
  return content;
}

/** Parses the output of `audit heads` or the raw API response. */
function parseHeads(input: unknown, from: string): readonly RecordedChainHead[] {
  const members = isJsonObject(input) && isJsonObject(input['data']) ? input['data'] : input;
  const heads: unknown = isJsonObject(members) ? members['heads'] : undefined;
  if (!Array.isArray(heads) || !heads.every(isHead)) throw createLocalError(`${from} contains no audit heads`);
  return heads;
}

function isHead(input: unknown): input is RecordedChainHead {
  if (!isJsonObject(input)) return false;
  const texts = ['node', 'device', 'run', 'hash', 'time'].map((name) => input[name]);
  if (!['string', 'undefined'].includes(typeof input['node_name'])) return false;
  return texts.every((text) => typeof text === 'string') && Number.isSafeInteger(input['sequence']);
}
