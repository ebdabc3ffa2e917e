import { tryParseDuration } from '@lockstep/contract/duration';
import type { MigrationContext } from '@lockstep/importer/migration';
import { checkMigration } from '@lockstep/importer/status/check-migration';
import { formatStatus } from '@lockstep/importer/status/format-status';
import { getVerdict, type MigrationStatus } from '@lockstep/importer/status/migration-status';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import { type GlobalOptions, resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';

/** Default time without use of old tokens. It covers batch tokens, which the source cannot list. */
const quietPeriodDefault = '1h';

export interface ImportStatusOptions extends GlobalOptions {
  readonly quietPeriod: string;
  readonly ignore?: readonly string[];
  readonly json?: boolean;
}

const exitCodes = { unknown: remoteErrorExitCode, 'in-use': 3 } as const;
const help = `
Set the cluster with LOCKSTEP_ADDR or --address, and its token with LOCKSTEP_TOKEN.
All namespaces are checked, whichever is selected. Both tokens need sudo. Nothing is changed.

Exit codes:
  0  the source Vault can be switched off
  1  usage error
  2  a check could not be completed
  3  the source Vault is still in use`;

/**
 * Builds the `lockstep import status` command.
 *
 * @param connect - Returns clients for the root namespaces of the source and the cluster.
 */
export function buildImportStatusCommand(
  terminal: Terminal,
  exitWith: (code: number) => void,
  connect: (options: ImportStatusOptions) => Promise<Pick<MigrationContext, 'from' | 'to'>>,
): Command {
  return command('status', 'show the dependencies on the source Vault, and whether it can be switched off', [
    'lockstep import status',
    'lockstep import status --quiet-period 24h --ignore rabbitmq --json',
  ])
    .option('--from <url>', "the source Vault's address (VAULT_ADDR)")
    .option('--from-ca-cert <file>', "the source's CA certificate (VAULT_CACERT)")
    .option('--from-token-file <file>', "a file with the source's token; - reads stdin (VAULT_TOKEN)")
    .option(
      '--quiet-period <duration>',
      'required time without old tokens or forwarded logins; 0 skips the check',
      quietPeriodDefault,
    )
    .option('--ignore <paths...>', 'mounts that need not move; their tokens and leases still count')
    .option('--json', 'print the status as JSON')
    .addHelpText('after', help)
    .action(async (_options: object, self: Command) => {
      const options: ImportStatusOptions = self.optsWithGlobals();
      const quietSeconds = tryParseDuration(options.quietPeriod);
      if (quietSeconds === undefined)
        throw createLocalError(`--quiet-period must be a duration such as 24h, not "${options.quietPeriod}"`);
      const { from, to } = await connect(options);
      const status: MigrationStatus = {
        findings: [],
        forwarded_mounts: [],
        awaiting_take_over: [],
        recent_uses: [],
        tokens: [],
        leases: [],
      };
      const ignored = new Set(options.ignore?.map((path) => path.replace(/^\/+|\/+$/g, '')));
      const printProgress = (line: string): void => terminal.printError(`${line}\n`);
      await checkMigration({ from, to, status, namespace: '', ignored, printProgress }, quietSeconds);
      const verdict = getVerdict(status);
      const isJson = options.json === true || resolveOutputFormat(options, terminal) === 'json';
      terminal.print(isJson ? formatJson({ verdict, ...status }) : formatStatus(status, terminal.width));
      if (verdict !== 'safe') exitWith(exitCodes[verdict]);
    });
}
