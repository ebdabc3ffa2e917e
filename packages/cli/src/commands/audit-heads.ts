import { readFileSync } from 'node:fs';
import type { KnownHead } from '@lockstep/audit/verify-trail';
import type { Command } from 'commander';
import { isObject } from '../api.ts';
import { command, type Connect } from '../command.ts';
import { Failure, localFailure } from '../failure.ts';
import { json } from '../output.ts';
import type { Terminal } from '../terminal.ts';

/** Builds `audit heads`, which prints the latest hash of each audit chain for storage outside the cluster. */
export function headsCommand(connect: Connect): Command {
  return command('heads', 'show the latest audit line of each node and device, for use with audit verify --heads', [
    'lockstep audit heads > heads.json',
  ]).action(async (_options: object, self: Command) => {
    const { api, terminal } = connect(self);
    terminal.print(json((await api.call('read', 'sys/audit-heads')).data ?? {}));
  });
}

export interface HeadsOptions {
  readonly heads?: string;
  readonly offline?: boolean;
}

/** Loads the audit chain heads from a file or the cluster. Warns and returns undefined if the cluster request fails. */
export async function knownHeads(
  options: HeadsOptions,
  of: { readonly connect: Connect; readonly terminal: Terminal; readonly self: Command },
): Promise<readonly KnownHead[] | undefined> {
  if (options.offline === true) return undefined;
  if (options.heads !== undefined) return headsIn(readHeadsFile(options.heads), options.heads);
  try {
    const { data } = await of.connect(of.self).api.call('read', 'sys/audit-heads');
    return headsIn(data, 'the response');
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    of.terminal.printError(
      `WARNING! Could not get the audit heads from the cluster, so a truncated log can't be detected.\n${error.message}\nPass --heads FILE, or --offline to skip this check.\n`,
    );
    return undefined;
  }
}

function readHeadsFile(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    throw localFailure(`${file} can't be read as JSON: lockstep audit heads writes it`);
  }
}

/** Parses the output of `audit heads` or the raw API response. */
function headsIn(given: unknown, from: string): readonly KnownHead[] {
  const members = isObject(given) && isObject(given['data']) ? given['data'] : given;
  const heads: unknown = isObject(members) ? members['heads'] : undefined;
  if (!Array.isArray(heads) || !heads.every(isHead)) throw localFailure(`${from} contains no audit heads`);
  return heads;
}

function isHead(given: unknown): given is KnownHead {
  if (!isObject(given)) return false;
  const texts = ['node', 'device', 'run', 'hash', 'time'].map((name) => given[name]);
  return texts.every((text) => typeof text === 'string') && Number.isSafeInteger(given['sequence']);
}
