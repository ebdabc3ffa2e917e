// Vault's token helper: a program that stores the token in place of `~/.vault-token`, for example in a keychain.
import { spawnSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { decodeLossily, decodeText } from '@lockstep/client/text-decoding';
import { LockstepError } from '@lockstep/contract/errors';
import { parseHcl } from '@lockstep/policy/hcl';
import { createLocalError } from '../program/failure.ts';
import { formatPrintable } from '../program/output.ts';
import type { Terminal } from '../program/terminal.ts';
import { readTextFile } from '../program/text-input.ts';
import { splitAddresses } from './token-source.ts';
import { describeFileError } from '../program/user-files.ts';

export interface TokenHelper {
  /** An absolute path. */
  readonly program: string;
  readonly environment: Terminal['environment'];
}

const setting = 'token_helper';
/** Leaves time to unlock a keychain. */
const helperTimeoutMs = 120_000;

/**
 * Returns the helper that the configuration of `vault` or `bao` names, if any.
 *
 * @throws {CliError} If a file mentions the setting and is invalid. The token must then not be stored elsewhere.
 */
export function findTokenHelper({
  environment,
  homeDirectory: home,
}: Pick<Terminal, 'environment' | 'homeDirectory'>): TokenHelper | undefined {
  const named = environment['BAO_CONFIG_PATH'] || environment['VAULT_CONFIG_PATH'];
  const files = named ? [named.replace(/^~(?=[/\\])/, () => home)] : [join(home, '.vault'), join(home, '.bao')];
  for (const file of files) {
    const program = readSetting(file);
    if (program) return { program: resolve(program), environment };
  }
  return undefined;
}

function readSetting(file: string): string | undefined {
  if (!existsSync(file) || !statSync(file).isFile()) return undefined;
  // Ansible's users keep a password in `~/.vault`, so other contents are no error, and no error quotes the file.
  const text = readTextFile(file, {
    decode: (bytes, source) => (decodeLossily(bytes).includes(setting) ? decodeText(bytes, source) : ''),
  });
  try {
    const value = parseHcl(text).entries.findLast(({ key }) => key === setting)?.value;
    if (value === undefined || value.kind === 'text') return value?.text;
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
  }
  throw createLocalError(`${file} is invalid`, `It must have the form ${setting} = "/path/to/program".`);
}

/**
 * Runs the helper without a shell, and returns its output. Like `bao`, it passes the command's address in `VAULT_ADDR`
 * and `BAO_ADDR`.
 *
 * @throws {CliError} If the helper fails.
 */
export function runTokenHelper(
  { program, environment }: TokenHelper,
  operation: 'get' | 'store' | 'erase',
  { address, token = '' }: { readonly address: string; readonly token?: string },
): string {
  const [first] = splitAddresses(address);
  // Windows runs a batch file only through its shell.
  const shell = process.platform === 'win32' && /\.(?:bat|cmd)$/i.test(program);
  const { error, status, signal, stdout, stderr } = spawnSync(
    shell ? `"${program}" ${operation}` : program,
    shell ? [] : [operation],
    {
      shell,
      input: token,
      encoding: 'utf8',
      env: { ...environment, VAULT_ADDR: first, BAO_ADDR: first },
      timeout: helperTimeoutMs,
    },
  );
  if (status === 0) return stdout;
  const cause = status === null ? (error === undefined ? signal : describeFileError(error)) : `exit code ${status}`;
  const output = formatPrintable((token === '' ? stderr : stderr?.replaceAll(token, '(token)'))?.trim() ?? '');
  throw createLocalError(
    `the token helper ${program} failed to ${operation} the token (${cause})${output === '' ? '' : `: ${output}`}`,
  );
}
