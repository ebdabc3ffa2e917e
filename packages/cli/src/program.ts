// Entry point of the CLI. Each command group has its own file in `commands/`.
import { createRequire } from 'node:module';
import { Command, CommanderError, Option } from 'commander';
import { command, connectToRootNamespace, type SessionFactory, createSessionFactory } from './command.ts';
import { buildReadWriteCommands } from './commands/generic.ts';
import { buildAuditCommand } from './commands/audit.ts';
import { buildClusterFileCommands } from './commands/declared.ts';
import { buildClusterCommand } from './commands/cluster.ts';
import { buildRaftAutopilotCommand } from './commands/cluster-autopilot.ts';
import { buildDatabaseCommand } from './commands/database.ts';
import { buildDevCommand } from './commands/dev.ts';
import { buildBreakGlassCommand } from './commands/break-glass.ts';
import { buildDoctorCommand } from './commands/doctor.ts';
import { buildEventsCommand } from './commands/events.ts';
import { buildImportCommand } from './commands/import.ts';
import { buildKeyShareCommands } from './commands/key-shares.ts';
import { buildKeyringCommands } from './commands/keyring.ts';
import { buildKvCommand } from './commands/kv.ts';
import { buildLeaseCommand } from './commands/lease.ts';
import { buildLoginCommand } from './commands/login.ts';
import { buildAuthCommand, buildSecretsCommand } from './commands/mounts.ts';
import { buildNamespaceCommand } from './commands/namespace.ts';
import { buildPkiCommand } from './commands/pki.ts';
import { buildPluginCommand } from './commands/plugin.ts';
import { buildPolicyCommand } from './commands/policy.ts';
import { buildPolicyTestCommand } from './commands/policy-test.ts';
import { buildSealCommands } from './commands/seal.ts';
import { buildConfigCommand, buildServerCommand } from './commands/server.ts';
import { buildSnapshotCommand } from './commands/snapshot.ts';
import { buildUpgradeCommand } from './commands/upgrade.ts';
import { buildTokenCommand } from './commands/token.ts';
import { buildUnwrapCommand } from './commands/unwrap.ts';
import { localErrorExitCode, CliError, createLocalError } from './failure.ts';
import type { Terminal } from './terminal.ts';
import { buildAuthExplainCommand } from './commands/auth-explain.ts';
import { buildDebugCommand } from './commands/debug.ts';
import { buildMonitorCommand } from './commands/monitor.ts';

/**
 * Runs one CLI command.
 *
 * @param args - The arguments after the program name.
 * @returns The exit code: 0 on success, 1 for a local error, 2 for a server error or a sealed node's status.
 */
export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  let exitCode = 0;
  const program = buildProgram(terminal, (code) => {
    exitCode = code;
  });
  try {
    // Handle `--version` here. As a global option, it would also be matched in `kv get --version 2`.
    if (/^--?version$/.test(args[0] ?? '')) return await run(['version'], terminal);
    await program.parseAsync(args.map(normalizeLongOption), { from: 'user' });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : localErrorExitCode;
    if (!(error instanceof CliError)) throw error;
    terminal.printError(`Error: ${error.message}\n${error.hint === undefined ? '' : `\n${error.hint}\n`}`);
    return error.exitCode;
  }
}

/** Converts Vault's single-dash long options to the double-dash form. */
function normalizeLongOption(arg: string): string {
  return /^-[a-z][a-z-]+(=|$)/.test(arg) ? `-${arg}` : arg;
}

function buildProgram(terminal: Terminal, exitWith: (code: number) => void): Command {
  const connect = createSessionFactory(terminal, exitWith);
  const program = new Command('lockstep')
    .description('A secrets cluster: secrets, certificates and short-lived credentials.')
    .addOption(new Option('--address <url>', "the node's address (LOCKSTEP_ADDR, VAULT_ADDR)"))
    .addOption(
      new Option('--ca-cert <file>', 'the CA certificate that verifies the node (LOCKSTEP_CACERT, VAULT_CACERT)'),
    )
    .addOption(
      new Option('--client-cert <file>', 'the TLS client certificate (LOCKSTEP_CLIENT_CERT, VAULT_CLIENT_CERT)'),
    )
    .addOption(new Option('--client-key <file>', 'its private key (LOCKSTEP_CLIENT_KEY, VAULT_CLIENT_KEY)'))
    .addOption(new Option('--namespace <path>', 'the namespace (LOCKSTEP_NAMESPACE, BAO_NAMESPACE, VAULT_NAMESPACE)'))
    .addOption(new Option('--ns <path>', 'short for --namespace'))
    .addOption(
      new Option('--tls-skip-verify', "don't check the node's certificate (LOCKSTEP_SKIP_VERIFY, VAULT_SKIP_VERIFY)"),
    )
    .addOption(
      new Option('--wrap-ttl <duration>', 'wrap the response in a single-use token with this TTL (see unwrap)'),
    )
    .addOption(new Option('--format <table|json>', 'the output format (LOCKSTEP_FORMAT, VAULT_FORMAT)'))
    .addHelpText('after', environmentHelp);
  for (const cmd of buildCommands(terminal, { connect, exitWith })) program.addCommand(cmd);
  configureCommand(program, terminal);
  return program;
}

function buildCommands(
  terminal: Terminal,
  { connect, exitWith }: { readonly connect: SessionFactory; readonly exitWith: (code: number) => void },
): readonly Command[] {
  const connectToCluster = connectToRootNamespace(connect);
  return [
    buildDevCommand(terminal),
    buildServerCommand(terminal),
    buildConfigCommand(terminal),
    ...buildSealCommands(connectToCluster),
    ...buildKeyShareCommands(connectToCluster),
    buildBreakGlassCommand(terminal),
    ...buildKeyringCommands(connectToCluster),
    buildClusterCommand(connectToCluster, terminal),
    buildUpgradeCommand(connectToCluster),
    buildKvCommand(connect),
    buildPkiCommand(connect),
    buildDatabaseCommand(connect, exitWith),
    buildPluginCommand(terminal, exitWith),
    buildLoginCommand(connect),
    buildTokenCommand(connect),
    buildLeaseCommand(connect),
    buildUnwrapCommand(connect),
    buildPolicyCommand(connect, buildPolicyTestCommand(terminal, exitWith)),
    buildAuthCommand(connect).addCommand(buildAuthExplainCommand(connect)),
    buildSecretsCommand(connect),
    buildNamespaceCommand(connect),
    buildAuditCommand(connect, terminal, exitWith),
    buildEventsCommand(connect),
    ...buildClusterFileCommands(connect),
    buildImportCommand(terminal, exitWith),
    buildDoctorCommand(connectToCluster),
    buildMonitorCommand(connectToCluster),
    buildDebugCommand(connectToCluster),
    buildSnapshotCommand(connect, terminal),
    ...buildReadWriteCommands(connect),
    operatorCommand([
      ...buildSealCommands(connectToCluster),
      ...buildKeyShareCommands(connectToCluster),
      ...buildKeyringCommands(connectToCluster),
      raftCommand([buildSnapshotCommand(connect, terminal), buildRaftAutopilotCommand(connectToCluster)]),
    ]),
    versionCommand(terminal),
  ];
}

const environmentHelp = `
The token is taken from LOCKSTEP_TOKEN, VAULT_TOKEN or ~/.vault-token, never from an option.

Examples:
  lockstep dev --nodes 3
  lockstep status
  lockstep kv put secret/app/db user=app password=@password.txt
  lockstep pki issue web common_name=a.example.com`;

/** Builds the `lockstep operator` command, which offers commands under the names that Vault uses. */
function operatorCommand(commands: readonly Command[]): Command {
  const operator = command('operator', 'Vault-compatible names for init, unseal, seal, snapshots and autopilot', []);
  for (const cmd of commands) if (cmd.name() !== 'status') operator.addCommand(cmd);
  return operator;
}

function raftCommand(commands: readonly Command[]): Command {
  const raft = command('raft', 'snapshots and autopilot', ['lockstep operator raft snapshot save backup.snapshot']);
  for (const cmd of commands) raft.addCommand(cmd);
  return raft;
}

function versionCommand(terminal: Terminal): Command {
  return command('version', 'print the version', []).action(() => {
    const manifest: { readonly version: string } = createRequire(import.meta.url)('../package.json');
    terminal.print(`Lockstep ${manifest.version}\n`);
  });
}

/** Makes a command and its subcommands print through `terminal` and throw instead of exiting. */
function configureCommand(cmd: Command, terminal: Terminal): void {
  cmd
    .exitOverride()
    .configureOutput({ writeOut: terminal.print, writeErr: terminal.printError })
    .showHelpAfterError(`(see lockstep ${getCommandPath(cmd)}--help)`)
    .configureHelp({ showGlobalOptions: true });
  if (!vaultCommandPath.test(getCommandPath(cmd)))
    for (const option of cmd.options) if (!isRepeatable(option)) rejectSecondValue(cmd, option);
  for (const inner of cmd.commands) configureCommand(inner, terminal);
}

/**
 * Matches the program itself, which has the global options, and the client commands of Vault's CLI. There the last
 * value of an option counts, so that a caller can override the options of a shell alias or a wrapper script.
 */
const vaultCommandPath =
  /^$|^(read|write|patch|list|delete|unwrap|login|monitor|kv|token|lease|secrets|namespace|audit enable|auth (enable|tune)) /;

/** An option collects its values if it is variadic, or if its parser takes the previous value. */
function isRepeatable({ variadic, parseArg, argChoices }: Option): boolean {
  return variadic || (argChoices === undefined && parseArg !== undefined && parseArg.length > 1);
}

/** Makes a second, different value of an option an error. Commander would silently discard the first one. */
function rejectSecondValue(cmd: Command, option: Option): void {
  const values = new Set<unknown>();
  cmd.on(`option:${option.name()}`, (value: unknown) => {
    if (values.add(value).size > 1) throw createLocalError(`--${option.name()} can be given only once`);
  });
}

function getCommandPath(cmd: Command): string {
  const names: string[] = [];
  for (let current: Command | null = cmd; current !== null && current.parent !== null; current = current.parent)
    names.unshift(current.name());
  return names.length === 0 ? '' : `${names.join(' ')} `;
}
