// Entry point of the CLI. `command-groups.ts` lists the commands, and each has its own file in `commands/`.
import { Command, CommanderError, Option } from 'commander';
import { connectToRootNamespace, createSessionFactory } from './command.ts';
import { commandGroups } from './command-groups.ts';
import { localErrorExitCode, CliError, createLocalError } from './failure.ts';
import type { Terminal } from './terminal.ts';

/**
 * Runs one CLI command.
 *
 * @param args - The arguments after the program name.
 * @returns The exit code: 0 on success, 1 for a local error, 2 for a server error or a sealed node's status.
 */
export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  let exitCode = 0;
  try {
    // Handle `--version` here. As a global option, it would also be matched in `kv get --version 2`.
    if (/^--?version$/.test(args[0] ?? '')) return await run(['version'], terminal);
    const normalized = normalizeLongOptions(args);
    const program = await buildProgram(normalized, terminal, (code) => {
      exitCode = code;
    });
    await program.parseAsync(normalized, { from: 'user' });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : localErrorExitCode;
    if (!(error instanceof CliError)) throw error;
    terminal.printError(`Error: ${error.message}\n${error.hint === undefined ? '' : `\n${error.hint}\n`}`);
    return error.exitCode;
  }
}

/** Converts Vault's single-dash long options to the double-dash form. Arguments after `--` are not options. */
function normalizeLongOptions(args: readonly string[]): readonly string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  return args.map((arg, index) => (index < end && /^-[a-z][a-z-]+(=|$)/.test(arg) ? `-${arg}` : arg));
}

/** Builds the program with the commands that `args` can reach. Without arguments, it has every command. */
export async function buildProgram(
  args: readonly string[],
  terminal: Terminal,
  exitWith: (code: number) => void,
): Promise<Command> {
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
    .addOption(
      new Option('--format <table|json>', 'the output format (LOCKSTEP_FORMAT, VAULT_FORMAT); kv get also has env'),
    )
    .addHelpText('after', environmentHelp);
  const name = findCommandName(program, args);
  const named = commandGroups.filter(({ names }) => names.some((candidate) => candidate === name));
  const context = { terminal, connect, connectToCluster: connectToRootNamespace(connect), exitWith };
  // The help text and the suggestions for an unknown command need every command.
  const commands = await Promise.all((named.length > 0 ? named : commandGroups).map(({ load }) => load(context)));
  for (const cmd of commands.flat()) program.addCommand(cmd);
  configureCommand(program, terminal);
  return program;
}

/** Returns the first argument that is neither a global option nor the value of one. */
function findCommandName(program: Command, args: readonly string[]): string | undefined {
  const [first, ...rest] = args;
  const option = program.options.find(({ long }) => long === first?.split('=')[0]);
  if (option === undefined) return first;
  return findCommandName(program, option.required && first === option.long ? rest.slice(1) : rest);
}

const environmentHelp = `
The token is taken from LOCKSTEP_TOKEN, VAULT_TOKEN or ~/.vault-token, never from an option.

Examples:
  lockstep dev --nodes 3
  lockstep status
  lockstep kv put secret/app/db user=app password=@password.txt
  lockstep pki issue web common_name=a.example.com`;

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
