import { getStringArrayField } from '@lockstep/contract/json';
import type { Command } from 'commander';
import { command, type SessionFactory, type CommandSession } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { confirmLoss, type YesOption } from '../../api/losses/confirm-loss.ts';
import { formatJson, printResponse, toSortedRows, formatTable } from '../../program/output.ts';
import { readPgpKeys } from './pgp-key-files.ts';
import { readKeyShare } from './seal.ts';

/** Builds `rekey` and `generate-root`, which require a threshold of key shares. */
export function buildKeyShareCommands(connect: SessionFactory): readonly Command[] {
  return [rekey(connect), generateRoot(connect)];
}

interface StepOptions {
  readonly init?: boolean;
  readonly status?: boolean;
  readonly cancel?: boolean;
  readonly nonce?: string;
}

interface RekeyOptions extends StepOptions, YesOption {
  readonly keyShares: number;
  readonly keyThreshold: number;
  readonly verify?: boolean;
  readonly target: string;
  readonly pgpKeys?: string;
  readonly backup?: boolean;
  readonly backupRetrieve?: boolean;
  readonly backupDelete?: boolean;
}

const keyArgument = [
  '[key]',
  'a key share in hex or base64; - reads stdin; omit it to be prompted (arguments stay in the shell history)',
] as const;

function rekey(connect: SessionFactory): Command {
  return command('rekey', 'generate new key shares; requires a threshold of the current shares', [
    'lockstep rekey --init --key-shares=5 --key-threshold=3 --verify',
    'lockstep rekey --nonce=$NONCE',
    'lockstep rekey --verify --nonce=$VERIFICATION_NONCE',
    'lockstep rekey --status',
  ])
    .setProperties({ isPinned: true })
    .argument(...keyArgument)
    .option('--init', 'start a rekey, and print the nonce that each share holder needs')
    .option('--key-shares <number>', 'the number of key shares to generate', parseWholeNumber, 5)
    .option('--key-threshold <number>', 'the number of shares required to unseal', parseWholeNumber, 3)
    .option(
      '--verify',
      'with --init: require verification of the new shares; otherwise: submit a new share to verify it',
    )
    .option('--nonce <nonce>', 'the nonce of the operation (default: the one in progress)')
    .option('--status', 'show the progress')
    .option('--cancel', 'cancel the operation')
    .option('--pgp-keys <files>', 'with --init: PGP public keys to encrypt the new shares, one per share')
    .option('--backup', 'with --init and --pgp-keys: store a backup of the encrypted shares')
    .option('--backup-retrieve', 'show the backup of the encrypted shares')
    .option('--backup-delete', 'delete the backup of the encrypted shares')
    .option('-y, --yes', 'with --backup-delete: do not ask for confirmation')
    .option(
      '--target <barrier|recovery>',
      'accepted for compatibility with Vault; there is only one set of shares',
      'barrier',
    )
    .action(async (key: string | undefined, options: RekeyOptions, self: Command) => {
      const session = connect(self);
      const { api } = session;
      if (!['barrier', 'recovery'].includes(options.target)) self.error('error: --target must be barrier or recovery');
      const at = options.target === 'recovery' ? 'sys/rekey-recovery-key' : 'sys/rekey';
      const request = {
        secret_shares: options.keyShares,
        secret_threshold: options.keyThreshold,
        require_verification: options.verify === true,
        ...(options.pgpKeys === undefined ? {} : { pgp_keys: readPgpKeys(options.pgpKeys) }),
        ...(options.backup === true ? { backup: true } : {}),
      };
      if (options.backupRetrieve === true)
        return session.terminal.print(formatJson((await api.call('read', 'sys/rekey/backup')).data ?? {}));
      if (options.backupDelete === true) {
        await confirmLoss(session, { operation: 'delete', path: 'sys/rekey/backup' }, options);
        return printStep(session, await api.call('delete', 'sys/rekey/backup'));
      }
      if (options.init === true) return printStep(session, await api.call('write', `${at}/init`, request));
      if (options.cancel === true) return printStep(session, await api.call('delete', `${at}/init`));
      const [read, write] = options.verify === true ? [`${at}/verify`, `${at}/verify`] : [`${at}/init`, `${at}/update`];
      if (options.status === true) return printStep(session, await api.call('read', read));
      const nonce = options.nonce ?? (await fetchCurrentNonce(session, read));
      printStep(session, await api.call('write', write, { nonce, key: await readKeyShare(key, session.terminal) }));
    });
}

interface GenerateRootOptions extends StepOptions {
  readonly decode?: string;
  readonly otp?: string;
  readonly pgpKey?: string;
}

function generateRoot(connect: SessionFactory): Command {
  const at = 'sys/generate-root';
  return command('generate-root', 'generate a new root token; requires a threshold of key shares', [
    'lockstep generate-root --init',
    'lockstep generate-root --nonce=$NONCE',
    'lockstep generate-root --decode=$ENCODED_TOKEN --otp=$OTP',
  ])
    .setProperties({ isPinned: true })
    .argument(...keyArgument)
    .option('--init', 'start, and print the nonce for share holders and the one-time password that decodes the token')
    .option('--nonce <nonce>', 'the nonce of the operation (default: the one in progress)')
    .option('--status', 'show the progress')
    .option('--cancel', 'cancel the operation')
    .option('--decode <text>', 'decode this encoded token; requires --otp')
    .option('--otp <password>', 'the one-time password that --init printed')
    .option(
      '--pgp-key <file>',
      'with --init: encrypt the token with this PGP public key instead of a one-time password',
    )
    .action(async (key: string | undefined, options: GenerateRootOptions, self: Command) => {
      const session = connect(self);
      const { api, terminal } = session;
      if (options.decode !== undefined)
        return terminal.print(`${decodeRootToken(options.decode, options.otp ?? '')}\n`);
      const [key64] = options.pgpKey === undefined ? [] : readPgpKeys(options.pgpKey);
      const request = key64 === undefined ? {} : { pgp_key: key64 };
      if (options.init === true) return printStep(session, await api.call('write', `${at}/attempt`, request));
      if (options.cancel === true) return printStep(session, await api.call('delete', `${at}/attempt`));
      if (options.status === true) return printStep(session, await api.call('read', `${at}/attempt`));
      const nonce = options.nonce ?? (await fetchCurrentNonce(session, `${at}/attempt`));
      printStep(session, await api.call('write', `${at}/update`, { nonce, key: await readKeyShare(key, terminal) }));
    });
}

function decodeRootToken(encoded: string, otp: string): string {
  const bytes = Buffer.from(encoded, 'base64');
  if (bytes.length === 0 || bytes.length !== Buffer.byteLength(otp))
    throw createLocalError('--otp must be as long as the token: give what --init printed');
  const password = Buffer.from(otp);
  return Buffer.from(bytes.map((byte, at) => byte ^ (password[at] ?? 0))).toString();
}

async function fetchCurrentNonce({ api }: CommandSession, path: string): Promise<string> {
  const nonce = (await api.call('read', path)).data?.['nonce'];
  if (typeof nonce !== 'string' || nonce === '')
    throw createLocalError('no operation is in progress', 'Start one with --init.');
  return nonce;
}

function printStep(
  { terminal, format }: CommandSession,
  response: Awaited<ReturnType<CommandSession['api']['call']>>,
): void {
  if (response.data === undefined)
    return printResponse(terminal, response, { format, done: 'Success! Canceled the operation.' });
  if (format === 'json') return terminal.print(formatJson(response.data));
  const keys = getStringArrayField(response.data, 'keys_base64').map((key, at) => `Key ${at + 1}: ${key}\n`);
  const hidden = ['keys', 'keys_base64', 'pgp_fingerprints', 'pgp_fingerprint', 'backup'];
  const rows = toSortedRows(response.data).filter(([name, value]) => !hidden.includes(name) && value !== '');
  terminal.print(`${keys.join('')}${keys.length === 0 ? '' : '\n'}${formatTable(rows)}`);
}
