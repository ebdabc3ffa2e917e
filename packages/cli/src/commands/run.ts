import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import type { CommandResult } from '@lockstep/agent/run/command-process';
import { type Environment, parseInheritance } from '@lockstep/agent/run/inheritance';
import { type Mapping, MappingError, parseMappings } from '@lockstep/agent/run/mappings';
import { type RunOptions, runWithSecrets } from '@lockstep/agent/run/run-with-secrets';
import type { HttpClientOptions } from '@lockstep/client/http-client';
import { RequestError } from '@lockstep/client/request-error';
import { tryParseDuration } from '@lockstep/contract/duration';
import type { Command } from 'commander';
import { createApiClient, readClientCertificate } from '../api.ts';
import { command } from '../command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../failure.ts';
import { collectRepeatedOption } from '../option-values.ts';
import { createConnectionError } from '../request-failure.ts';
import { describeTokenSource } from '../token-source.ts';
import { type ClientSettings, type GlobalOptions, resolveClientSettings } from '../settings.ts';
import type { Terminal } from '../terminal.ts';
import { readTextFile } from '../text-input.ts';

interface RunFlags extends GlobalOptions {
  readonly env?: readonly string[];
  readonly file?: readonly string[];
  readonly restart?: boolean;
  readonly pollInterval?: string;
  readonly stopTimeout?: string;
  readonly keepToken?: boolean;
}

const mappingFileDefault = '.lockstep-env';
/** Attempts per request. They span about three seconds, which is enough for an election. */
const attemptsMax = 8;

/** Builds the `lockstep run` command, which runs a program with secrets in its environment. */
export function buildRunCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  return command('run', 'run a command with secrets in its environment', [
    'lockstep run -env APP=secret/app/db -env DB=database/creds/orders -- npm start',
    'lockstep run -env PGUSER=database/creds/orders#username -env PGPASSWORD=database/creds/orders#password -- psql',
    'lockstep run -f .lockstep-env -restart -- ./server',
  ])
    .usage('[options] -- <command...>')
    .argument('<command...>', 'the program and its arguments')
    .option(
      '--env <mapping>',
      'PREFIX=PATH sets PREFIX_FIELD for each field, PATH uses the names of the fields, and NAME=PATH#FIELD sets one variable; repeatable',
      collectRepeatedOption,
    )
    .option(
      '-f, --file <file>',
      `a file with one mapping per line; repeatable (default without --env: ${mappingFileDefault})`,
      collectRepeatedOption,
    )
    .option('--restart', 'restart the command when a value changes or a lease cannot be renewed')
    .option('--poll-interval <duration>', 'with --restart: how often to check for changes (default: 10s)')
    .option('--stop-timeout <duration>', 'with --restart: time from SIGTERM to SIGKILL (default: 10s)')
    .option('--keep-token', "leave LOCKSTEP_TOKEN, VAULT_TOKEN and BAO_TOKEN in the command's environment")
    .action(async (args: readonly string[], _options: object, self: Command) => {
      requireIntactCommand(args, self);
      const flags: RunFlags = self.optsWithGlobals();
      if (flags.wrapTtl !== undefined) throw createLocalError('run cannot use wrapped responses; remove --wrap-ttl');
      const settings = resolveClientSettings(flags, terminal);
      // A closed terminal or pipe must not end this process before it has revoked its leases.
      process.stderr.on('error', () => undefined);
      const log = (message: string): void => terminal.printError(`lockstep: ${message}\n`);
      const inherited = parseInheritance(terminal.environment, log);
      const environment = flags.keepToken === true ? inherited.environment : removeTokens(inherited.environment);
      try {
        const result = await runWithSecrets({
          command: args,
          mappings: readMappings(flags),
          restart: parseRestart(flags),
          connection: toConnection(settings),
          inheritance: { ...inherited, environment },
          log,
          now: Date.now,
        });
        exitWith(finishLike(result, args[0] ?? ''));
      } catch (error) {
        throw toCliError(error, settings);
      }
    });
}

/** Without `--`, the parser would take an argument such as `--namespace` away from the command. */
function requireIntactCommand(args: readonly string[], { parent }: Command): void {
  const all = parent !== null && 'rawArgs' in parent && Array.isArray(parent.rawArgs) ? parent.rawArgs : args;
  if (!isDeepStrictEqual(all.slice(-args.length), args))
    throw createLocalError('put the options first, then --, then the command');
}

function readMappings({ env = [], file = [] }: RunFlags): readonly Mapping[] {
  const usesDefault = env.length === 0 && file.length === 0 && existsSync(mappingFileDefault);
  const files = (usesDefault ? [mappingFileDefault] : file).map((name) => ({ name, text: readTextFile(name) }));
  const mappings = parseMappings(files, env);
  if (mappings.length > 0) return mappings;
  throw createLocalError('no secrets are mapped', `Add -env PREFIX=PATH, or put such lines in ${mappingFileDefault}.`);
}

function parseRestart({ restart, pollInterval, stopTimeout }: RunFlags): RunOptions['restart'] {
  if (restart === true)
    return {
      pollIntervalMs: parseMs('--poll-interval', pollInterval ?? '10s'),
      stopTimeoutMs: parseMs('--stop-timeout', stopTimeout ?? '10s'),
    };
  if ((pollInterval ?? stopTimeout) === undefined) return undefined;
  throw createLocalError('--poll-interval and --stop-timeout need --restart');
}

function parseMs(option: string, text: string): number {
  const seconds = tryParseDuration(text) ?? 0;
  if (!(seconds >= 1)) throw createLocalError(`${option} must be a duration of at least 1s, not "${text}"`);
  return seconds * 1_000;
}

function toConnection(settings: ClientSettings): HttpClientOptions {
  // This reports a bad address or TLS file in the same words as other commands.
  createApiClient(settings);
  const { address, token, caFile, namespace, skipVerify, serverName, timeoutMs } = settings;
  const { cert, key } = readClientCertificate(settings);
  return {
    addresses: [address],
    namespace: namespace.slice(0, -1),
    deadlineMs: timeoutMs,
    attemptsMax,
    skipVerify,
    serverName,
    ...(token === undefined ? {} : { token }),
    ...(caFile === undefined ? {} : { caFile }),
    ...(cert === undefined || key === undefined ? {} : { certPem: cert, keyPem: key }),
  };
}

function removeTokens(environment: Environment): Environment {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !/^(LOCKSTEP|VAULT|BAO)_TOKEN$/.test(name)));
}

/** Returns the exit code that a shell would report for the command, or ends this process with the command's signal. */
function finishLike(result: CommandResult, program: string): number {
  switch (result.kind) {
    case 'exited':
      return result.code;
    case 'signaled':
      // A shell stops its script only if the process itself died of SIGINT. Other signals could dump this process's
      // memory, or are handled by Node.js.
      if (/^SIG(INT|TERM|HUP|KILL)$/.test(result.signal)) process.kill(process.pid, result.signal);
      return 128 + constants.signals[result.signal];
    case 'not-started':
      if (result.errorCode === 'ENOENT') {
        const hint = /[\s&|;=]/.test(program)
          ? "No shell reads the command. For a command line, use sh -c '…'."
          : undefined;
        throw new CliError(127, `${program}: command not found`, hint);
      }
      throw new CliError(126, `cannot execute ${program} (${result.errorCode})`);
    default:
      return result satisfies never;
  }
}

function toCliError(error: unknown, settings: ClientSettings): unknown {
  if (error instanceof MappingError) return createLocalError(error.message);
  if (!(error instanceof RequestError)) return error;
  if (error.subcode === 'not-sent') return createConnectionError(error.message, settings);
  const message = settings.namespace === '' ? error.message : `${error.message}\nNamespace: ${settings.namespace}`;
  const hint = error.code === 'denied' ? describeTokenSource(settings) : undefined;
  return new CliError(remoteErrorExitCode, message, hint);
}
