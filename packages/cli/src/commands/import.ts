import { type Command, Option } from 'commander';
import { readFileOrStdin } from '../api.ts';
import { command } from '../command.ts';
import { remoteErrorExitCode, CliError, createLocalError } from '../failure.ts';
import { readImportSecretsFile } from '../import/supplied-secrets.ts';
import { importConcurrencyDefault, importConcurrencyMax } from '../import/limits.ts';
import { forwardMountsToSourceVault, importMounts } from '../import/mounts.ts';
import type { MigrationContext } from '../import/migration.ts';
import { importAll, importChildNamespaces, reportUnforwardedNamespaces } from '../import/namespaces.ts';
import { reportUnsupportedPathsInAuditLog } from '../import/used-paths.ts';
import { reportPathsMissingFromSourceVault, switchOverMount } from '../import/switch-over.ts';
import { openNamespaceStorage } from '../import/raw/storage.ts';
import { ImportReport } from '../import/report.ts';
import { type MigrationClient, ResponseError, createClientFromSettings } from '../import/migration-client.ts';
import { parseNamespacePath } from '../namespace-path.ts';
import { formatJson } from '../output.ts';
import { findNamespaceSetting, type GlobalOptions, resolveOutputFormat, resolveClientSettings } from '../settings.ts';
import type { Terminal } from '../terminal.ts';
import { buildImportStatusCommand } from './import-status.ts';

interface ImportOptions extends GlobalOptions {
  readonly from?: string;
  readonly fromCaCert?: string;
  readonly fromTokenFile?: string;
  readonly fromNamespace?: string;
  readonly recursive: boolean;
  readonly raw?: boolean;
  readonly mount?: string;
  readonly secrets?: string;
  readonly used?: string;
  readonly parallel: string;
  readonly dryRun?: boolean;
  readonly json?: boolean;
  readonly forward?: boolean;
  readonly switch?: boolean;
  readonly acceptLoss?: readonly string[];
  readonly overwrite?: boolean;
  readonly trustTimestamps?: boolean;
}

/** Builds the `lockstep import vault` command, which copies data from a Vault or OpenBao server. */
export function buildImportCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  const vault = command(
    'vault',
    'import data from Vault or OpenBao; the source is only read, and existing data is not overwritten by default',
    [
      'lockstep import vault --dry-run',
      'lockstep import vault --raw',
      'lockstep import vault --raw --mount pki --switch',
      'lockstep import vault --from-namespace admin/shop --namespace shop',
      'lockstep import vault --secrets passwords.yaml --json',
    ],
  )
    .option('--from <url>', "the source Vault's address (VAULT_ADDR)")
    .option('--from-ca-cert <file>', "the source's CA certificate (VAULT_CACERT)")
    .option('--from-token-file <file>', "a file with the source's token; - reads stdin (VAULT_TOKEN)")
    .option('--from-namespace <path>', "the source's namespace (VAULT_NAMESPACE), and the default of --namespace")
    .option('--no-recursive', 'do not import child namespaces')
    .option('--mount <path>', 'import only this mount, such as secret or auth/approle', singleMount)
    .option('--raw', 'also import keys and passwords, from sys/raw; needs raw_storage_endpoint and a root token')
    .option('--forward', "forward requests for the source's mounts to it instead of copying data")
    .option('--switch', 'with --mount: stop forwarding the mount and serve it from this cluster')
    .option('--accept-loss <names...>', 'switch without these restrictions: paths or field names from the report')
    .option('--secrets <file>', 'a YAML file of passwords and keys that Vault does not return, by path')
    .option('--used <file>', 'an audit file from the source; reports paths in use that Lockstep does not support')
    .option('--dry-run', 'only list what would be imported and what is unsupported')
    .option(
      '--overwrite',
      'resolve differences in favor of the source; with --switch, also delete entries of the mount that exist only in this cluster',
    )
    .option('--trust-timestamps', 'treat versions with the same number and timestamp as equal, without reading them')
    .option('--json', 'print the report as JSON')
    .addOption(
      new Option('--parallel <number>', 'the number of concurrent requests').default(String(importConcurrencyDefault)),
    )
    .addHelpText('after', '\nSet the destination with LOCKSTEP_ADDR or --address, and its token with LOCKSTEP_TOKEN.')
    .action(async (_options: object, self: Command) => {
      const options: ImportOptions = self.optsWithGlobals();
      const migration = await createMigration(options, terminal).catch(rethrowAsCliError);
      const isJson = options.json === true || resolveOutputFormat(options, terminal) === 'json';
      const { report, isDryRun } = migration;
      await runImport(migration, options, terminal).catch((error: unknown) => {
        // A script needs the findings of a refused switch too.
        if (isJson && report.findings.length > 0) terminal.print(formatJson(report.asJson(isDryRun)));
        rethrowAsCliError(error);
      });
      terminal.print(isJson ? formatJson(report.asJson(isDryRun)) : report.asText(isDryRun));
      if (!report.isConsistent) exitWith(remoteErrorExitCode);
    });
  const status = buildImportStatusCommand(terminal, exitWith, (options) =>
    createMigration({ ...options, namespace: '', fromNamespace: '', recursive: true, parallel: '1' }, terminal),
  );
  return command('import', 'import data from another server', []).addCommand(vault).addCommand(status);
}

function rethrowAsCliError(error: unknown): never {
  throw error instanceof ResponseError ? new CliError(remoteErrorExitCode, error.message) : error;
}

function singleMount(path: string, previous: string | undefined): string {
  if (previous !== undefined) throw createLocalError('--mount may be given only once');
  return path;
}

async function runImport(migration: MigrationContext, options: ImportOptions, terminal: Terminal): Promise<void> {
  if (options.switch === true) {
    if (options.mount === undefined || migration.isDryRun)
      throw createLocalError('--switch needs --mount, and no --dry-run');
    if (options.forward === true) throw createLocalError('--forward and --switch cannot be combined');
    await switchOverMount(migration, options.mount, (line) => terminal.printError(`${line}\n`));
  } else if (options.forward === true) {
    await forwardMountsToSourceVault(migration, options.mount);
    if (options.mount === undefined) await reportUnforwardedNamespaces(migration);
  } else if (options.mount === undefined) {
    await importAll(migration);
    if (options.recursive) await importChildNamespaces(migration);
  } else {
    await importMounts(migration, options.mount);
    if (migration.isDryRun) await reportPathsMissingFromSourceVault(migration, options.mount);
  }
  if (options.used !== undefined) await reportUnsupportedPathsInAuditLog(migration, options.used);
}

async function createMigration(options: ImportOptions, terminal: Terminal): Promise<MigrationContext> {
  const parallel = Number(options.parallel);
  if (!Number.isInteger(parallel) || parallel < 1 || parallel > importConcurrencyMax)
    throw createLocalError(`--parallel must be from 1 to ${importConcurrencyMax}, not "${options.parallel}"`);
  const { VAULT_ADDR, VAULT_TOKEN, VAULT_CACERT, VAULT_NAMESPACE, BAO_NAMESPACE, ...environment } =
    terminal.environment;
  // In this command, these variables describe the Vault server to import from, not the Lockstep cluster.
  const sourceNamespace = parseNamespacePath(options.fromNamespace ?? (BAO_NAMESPACE || VAULT_NAMESPACE));
  // A tenant's policies and logins must not reach the root namespace by default: there they would govern the cluster.
  const namespace = findNamespaceSetting(options, { ...terminal, environment }) ?? sourceNamespace;
  const settings = resolveClientSettings({ ...options, namespace }, { ...terminal, environment });
  if ((options.forward === true || options.switch === true) && `${sourceNamespace}${settings.namespace}` !== '')
    throw createLocalError(
      '--forward and --switch work only in the root namespace',
      "Stop writes to the source's namespace, import it again, and then give its clients the new address.",
    );
  const address = options.from ?? VAULT_ADDR;
  if (address === undefined) throw createLocalError('no source Vault is specified', 'Set VAULT_ADDR or --from.');
  const token =
    options.fromTokenFile === undefined
      ? VAULT_TOKEN
      : (await readFileOrStdin(options.fromTokenFile, terminal.readStdin)).trim();
  const caFile = options.fromCaCert ?? VAULT_CACERT;
  const source = { address, token, caFile, serverName: undefined, namespace: sourceNamespace };
  const from = createClientFromSettings({ ...settings, ...source }, 'VAULT_TOKEN');
  // During a migration, Lockstep may proxy a mount to the source Vault. This header bypasses the proxy, so the imported
  // data is stored in Lockstep.
  const to = createClientFromSettings(settings, 'LOCKSTEP_TOKEN', { 'X-Vault-No-Request-Forwarding': 'true' });
  if (from.address === to.address)
    throw createLocalError(`the source and the destination are both ${to.address}`, 'Set LOCKSTEP_ADDR or --address.');
  await requireNamespace(from, sourceNamespace, 'Check VAULT_NAMESPACE or --from-namespace.');
  await requireNamespace(to, settings.namespace, `Create it: lockstep namespace create ${settings.namespace}`);
  const raw = createClientFromSettings({ ...settings, ...source, namespace: '' }, 'VAULT_TOKEN');
  if (options.raw === true) await openNamespaceStorage(raw, { sourceNamespace });
  return {
    from,
    to,
    ...(options.raw === true ? { raw } : {}),
    sourceNamespace,
    parallel,
    report: new ImportReport((line) => terminal.printError(`${line}\n`)),
    isDryRun: options.dryRun === true,
    overwrites: options.overwrite === true,
    accepted: new Set(options.acceptLoss),
    trustsTimestamps: options.trustTimestamps === true,
    given: readImportSecretsFile(options.secrets, environment),
  };
}

/** Throws if the client's namespace does not exist. The import would otherwise take every 404 for an empty list. */
async function requireNamespace(server: MigrationClient, namespace: string, hint: string): Promise<void> {
  if (namespace !== '' && (await server.request('GET', 'sys/mounts')) === undefined)
    throw new CliError(remoteErrorExitCode, `${server.address} has no namespace ${namespace}`, hint);
}
