import { statSync } from 'node:fs';
import { formatUrl, generatePassword, type RelayAddress, revealUrl } from '@lockstep/agent/relay/address';
import { type ServeRelaysOptions, serveRelays } from '@lockstep/agent/relay/serve-relays';
import { ReservedVariablesError } from '@lockstep/agent/run/environment';
import { Secret } from '@lockstep/contract/secret';
import { rolePathPattern, rolePathRule } from '@lockstep/service/delivery/parse-relay';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { replaceControlCharacters } from '../../program/output.ts';
import {
  explainFailure,
  parseMetricsAddress,
  type RunAccess,
  selectAccess,
  toConnection,
} from '../run/run-connection.ts';
import { createVariableOptions, explainConsent } from '../consent/run-consent.ts';
import { agentConfigDefault, describeServiceFiles, getRelayLogin, type LoginFlags } from '../run/run-login.ts';
import type { Terminal } from '../../program/terminal.ts';
import { readOptionalFile, writePrivateFile } from '../../program/user-files.ts';
import { buildRelayStatusCommand } from './relay-status.ts';

interface RelayFlags extends LoginFlags {
  readonly port?: number;
  readonly passwordFile?: string;
  /** Node.js would take an option named `--env-file` for its own. */
  readonly writeEnv?: string;
  readonly metricsAddress?: string;
}

/** Every local user can try passwords at the relay's port, thousands of times a second. */
const passwordLengthMin = 16;

/** Builds the `lockstep relay` command, which serves a database at a local port. */
export function buildRelayCommand(terminal: Terminal): Command {
  return command('relay', 'serve a database at a local port, and change its accounts without a restart', [
    'lockstep relay database/creds/shop',
    'lockstep relay --port 5433 --password-file ~/.shop-relay database/creds/shop',
    'lockstep relay --service shop-cart --port 5432 --password-file /run/relay/password --write-env /run/relay/env',
  ])
    .setProperties({ fixedFormat: 'table' })
    .argument('[path]', 'the credentials of a database role; --service needs none')
    .option(
      '--service <name>',
      "serve the service's relays, and log in as the service in a CI job, in a pod or on an enrolled host",
    )
    .option('--agent-config <file>', `with --service: the file of this host's agent (default: ${agentConfigDefault})`)
    .option('--login <method,key=value,...>', 'log in as with lockstep run')
    .option(
      '--port <port>',
      'the port on 127.0.0.1; further relays get the next ports (default: a free port)',
      parseWholeNumber,
    )
    .option(
      '--password-file <file>',
      "keep the relay's password in this file, which is created if it is missing, and do not print it",
    )
    .option(
      '--write-env <file>',
      "when the relay is ready, write the service's relay variables, or DATABASE_URL, to this file",
    )
    .option('--metrics-address <host:port>', 'serve /metrics, and the status for lockstep relay status')
    .addCommand(buildRelayStatusCommand(terminal))
    .action((path: string | undefined, _options: object, self: Command) =>
      runRelay(path, self.optsWithGlobals(), terminal),
    );
}

async function runRelay(path: string | undefined, flags: RelayFlags, terminal: Terminal): Promise<void> {
  const { port, passwordFile, metricsAddress, writeEnv } = flags;
  if (flags.wrapTtl !== undefined) throw createLocalError('relay cannot use wrapped responses; remove --wrap-ttl');
  if (port !== undefined && (port < 1 || port > 65_535)) throw createLocalError('--port must be from 1 to 65535');
  const log = (message: string): void => terminal.printError(`lockstep: ${replaceControlCharacters(message)}\n`);
  if (path === undefined ? flags.service === undefined : !rolePathPattern.test(path))
    throw createLocalError(`give --service, or ${rolePathRule}`);
  const access = await selectAccess(flags, terminal);
  const mappings = await selectMappings(path, access, terminal, log);
  // As process 1 of a container, the relay would ignore a signal that has no handler.
  const stopped = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stopped.abort());
  // A closed terminal or pipe must not end this process before it has revoked its accounts.
  process.stderr.on('error', () => undefined);
  try {
    await serveRelays({
      connection: toConnection(access),
      login: getRelayLogin(access.selected),
      mappings,
      firstPort: port,
      password: passwordFile === undefined ? undefined : readOrCreatePassword(passwordFile),
      statusAddress:
        metricsAddress === undefined ? undefined : parseMetricsAddress('--metrics-address', metricsAddress),
      envFile:
        writeEnv === undefined
          ? undefined
          : { options: createVariableOptions(access, terminal), write: (text) => writePrivateFile(writeEnv, text) },
      onReady: (addresses, hasFileRelays) =>
        announce(addresses, hasFileRelays || (passwordFile ?? writeEnv) !== undefined, terminal),
      signal: stopped.signal,
      log,
      now: Date.now,
    });
  } catch (error) {
    if (error instanceof ReservedVariablesError) throw explainConsent(error, access.flags);
    throw explainFailure(error, access);
  }
}

async function selectMappings(
  path: string | undefined,
  { selected, flags: { service = '' } }: RunAccess,
  terminal: Terminal,
  log: (message: string) => void,
): Promise<ServeRelaysOptions['mappings']> {
  if (path === undefined) {
    const { createServiceMappingsReader } = await import('@lockstep/agent/run/service-mappings');
    return createServiceMappingsReader(service, {
      ...describeServiceFiles(selected, service, terminal),
      overrides: [],
      keepsToken: false,
      hasOnlyRelays: true,
      log,
    });
  }
  return [
    { kind: 'relay', origin: 'relay', declaredIn: 'option', name: 'DATABASE_URL', rolePath: path, format: undefined },
  ];
}

function readOrCreatePassword(file: string): Secret {
  const text = readOptionalFile(file)?.trim();
  if (text === undefined) {
    const password = generatePassword();
    writePrivateFile(file, `${password.revealText()}\n`);
    return password;
  }
  // In a shared folder such as /tmp, another user could have created the file first. Windows reports 0 for every file.
  const { uid } = statSync(file);
  if (uid !== 0 && uid !== process.geteuid?.())
    throw createLocalError(
      `${file} belongs to another user, who could use the relay`,
      'Choose a file of your own, or a new one in a folder that only you can write.',
    );
  if (text.length < passwordLengthMin || /\p{Cc}/u.test(text))
    throw createLocalError(
      `the password in ${file} must be one line of at least ${passwordLengthMin} characters`,
      'Delete the file to get a random password.',
    );
  return Secret.fromText(text);
}

/** A container's output ends up in logs, so the URLs have the password only if no file has it. */
function announce(addresses: readonly RelayAddress[], isPasswordInFile: boolean, { print }: Terminal): void {
  for (const address of addresses) print(`${isPasswordInFile ? formatUrl(address) : revealUrl(address)}\n`);
}
