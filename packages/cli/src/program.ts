// Entry point of the CLI. Each command group has its own file in `commands/`.
import { createRequire } from 'node:module';
import { Command, CommanderError, Option } from 'commander';
import { command, type Connect, createConnector } from './command.ts';
import { genericCommands } from './commands/generic.ts';
import { auditCommand } from './commands/audit.ts';
import { clusterFileCommands } from './commands/declared.ts';
import { clusterCommand } from './commands/cluster.ts';
import { raftAutopilotCommand } from './commands/cluster-autopilot.ts';
import { databaseCommand } from './commands/database.ts';
import { devCommand } from './commands/dev.ts';
import { doctorCommand } from './commands/doctor.ts';
import { eventsCommand } from './commands/events.ts';
import { importCommand } from './commands/import.ts';
import { keyShareCommands } from './commands/key-shares.ts';
import { keyringCommands } from './commands/keyring.ts';
import { kvCommand } from './commands/kv.ts';
import { leaseCommand } from './commands/lease.ts';
import { loginCommand } from './commands/login.ts';
import { authCommand, secretsCommand } from './commands/mounts.ts';
import { pkiCommand } from './commands/pki.ts';
import { pluginCommand } from './commands/plugin.ts';
import { policyCommand } from './commands/policy.ts';
import { policyTestCommand } from './commands/policy-test.ts';
import { sealCommands } from './commands/seal.ts';
import { serverCommand } from './commands/server.ts';
import { snapshotCommand } from './commands/snapshot.ts';
import { upgradeCommand } from './commands/upgrade.ts';
import { tokenCommand } from './commands/token.ts';
import { unwrapCommand } from './commands/unwrap.ts';
import { exitLocalError, CliError } from './failure.ts';
import type { Terminal } from './terminal.ts';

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
    // `--version` is not a global option, because Commander would also match it in `kv get --version 2`.
    if (/^--?version$/.test(args[0] ?? '')) return await run(['version'], terminal);
    await program.parseAsync(args.map(normalizeLongOption), { from: 'user' });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : exitLocalError;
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
  const connect = createConnector(terminal, exitWith);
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
    .addOption(
      new Option('--namespace <name>', 'only the root namespace is supported (LOCKSTEP_NAMESPACE, VAULT_NAMESPACE)'),
    )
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
  { connect, exitWith }: { readonly connect: Connect; readonly exitWith: (code: number) => void },
): readonly Command[] {
  return [
    devCommand(terminal),
    serverCommand(terminal),
    ...sealCommands(connect),
    ...keyShareCommands(connect),
    ...keyringCommands(connect),
    clusterCommand(connect, terminal),
    upgradeCommand(connect),
    kvCommand(connect),
    pkiCommand(connect),
    databaseCommand(connect, exitWith),
    pluginCommand(terminal, exitWith),
    loginCommand(connect),
    tokenCommand(connect),
    leaseCommand(connect),
    unwrapCommand(connect),
    policyCommand(connect, policyTestCommand(terminal, exitWith)),
    authCommand(connect),
    secretsCommand(connect),
    auditCommand(connect, terminal, exitWith),
    eventsCommand(connect),
    ...clusterFileCommands(connect),
    importCommand(terminal, exitWith),
    doctorCommand(connect),
    snapshotCommand(connect, terminal),
    ...genericCommands(connect),
    operatorCommand([
      ...sealCommands(connect),
      ...keyShareCommands(connect),
      ...keyringCommands(connect),
      raftCommand([snapshotCommand(connect, terminal), raftAutopilotCommand(connect)]),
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
  for (const inner of cmd.commands) configureCommand(inner, terminal);
}

function getCommandPath(cmd: Command): string {
  const names: string[] = [];
  for (let current: Command | null = cmd; current !== null && current.parent !== null; current = current.parent)
    names.unshift(current.name());
  return names.length === 0 ? '' : `${names.join(' ')} `;
}
