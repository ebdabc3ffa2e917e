import { setFlagsFromString } from 'node:v8';
import { shell } from '@lockstep/contract/command-line';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import {
  type AgentSettings,
  readAgentConfig,
  readAgentSettings,
  readServiceNames,
} from '@lockstep/agent/config/agent-config';
import type { AgentEnvironment } from '@lockstep/agent/daemon/agent';
import type { AgentStatus } from '@lockstep/agent/daemon/metrics';
import { isAgentReady, readAgentStatus } from '@lockstep/agent/daemon/read-status';
import type { ItemStatus, WorkloadStatus } from '@lockstep/agent/workload/options';
import type { JsonObject } from '@lockstep/client/client';
import { shuffleAddresses } from '@lockstep/client/addresses';
import { RequestError } from '@lockstep/client/request-error';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { CliError, createLocalError, localErrorExitCode, remoteErrorExitCode } from '../../program/failure.ts';
import { collectRepeatedOption } from '../../program/option-values.ts';
import { formatJson, replaceControlCharacters } from '../../program/output.ts';
import {
  type GlobalOptions,
  resolveClientSettings,
  resolveHeadersFor,
  resolveOutputFormat,
} from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { splitAddresses } from '../../connection/token-source.ts';
import { readVersion } from '../../version.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { parseWaitMs } from '../../program/wait.ts';
import { formatServiceState } from '@lockstep/reports/service-state';

interface AgentOptions extends GlobalOptions {
  readonly config: string;
  readonly wait?: string;
}

/** Builds the `lockstep agent` command. */
export function buildAgentCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  const status = command(
    'status',
    'show each file, its version and the last error; exit with 2 unless the workloads are ready',
    ['lockstep agent status', 'lockstep agent status --wait=60s orders'],
  )
    .setProperties({ usesContext: false })
    .argument('[workloads...]', 'the workloads or services to show (default: all)')
    .option('--wait <duration>', 'first wait this long for the files; ignores the reload and health commands')
    .action(withOptions(async (options, names) => exitWith(await printStatus(terminal, options, names))));
  const validate = command('validate', 'check the configuration, without contacting the cluster', [])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .action(
      withOptions(async ({ config }) => {
        const { workloads, services } = readAgentConfig(config);
        terminal.print(`${config} is valid. Workloads: ${workloads.length}. Services: ${services.length}.\n`);
        for (const { name, note } of services) if (note !== undefined) terminal.print(`${name}: ${note}.\n`);
      }),
    );
  const revoke = command('revoke', "stop the agent, delete the workloads' files, and revoke every lease and token", [])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .action(
      withOptions(async (options) => {
        const settings = readAgentSettings(options.config);
        const { revokeAgent } = await import('@lockstep/agent/daemon/agent');
        await revokeAgent(settings, buildEnvironment(terminal, options, settings));
        terminal.print("Success! The agent's leases and tokens are revoked.\n");
      }),
    );
  return command('agent', "deliver secrets and certificates to this machine's workloads", [
    'lockstep agent --config agent.yaml',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .option('--config <file>', 'the configuration; SIGHUP reads it again', '/etc/lockstep/agent.yaml')
    .action(withOptions((options) => runAgent(terminal, options)))
    .addCommand(buildEnrollCommand(terminal))
    .addCommand(buildAddServiceCommand(terminal))
    .addCommand(status)
    .addCommand(validate)
    .addCommand(revoke);
}

function buildEnrollCommand(terminal: Terminal): Command {
  return command('enroll', "write this machine's login and CA, for an invitation or a group's enrollment rule", [
    'lockstep agent enroll --service orders',
    'lockstep agent enroll --config agent.yaml @token.txt',
    'lockstep agent enroll --group web --login aws --address https://lockstep.example.com:8200 --service orders',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('[token]', 'the token of lockstep host invite, or @FILE (default: read it from stdin)')
    .option('--group <name>', 'use no token; the agent enrolls in this host group when it starts')
    .option(
      '--login <method>',
      "with --group, the machine's identity: aws, jwt,jwt_file=FILE or cert,cert_file=FILE,key_file=FILE",
    )
    .option(
      '--service <name>',
      'add this service to the configuration; repeatable',
      (value: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), value],
    )
    .action(withOptions(async (options, [source]) => (await import('./enroll.ts')).enroll(terminal, options, source)));
}

function buildAddServiceCommand(terminal: Terminal): Command {
  return command('add-service', "write a service's systemd unit, create its user, and start it with its secrets", [
    'lockstep agent add-service shop-orders -- /opt/orders/bin/server --port 8000',
    "lockstep agent add-service shop-orders --health='curl -fs localhost:8000' -- python3 /opt/orders/app.py",
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .argument('<name>', 'the service; its unit and its Unix user get the same name')
    .argument('<command...>', 'the program and its arguments, after --')
    .option('--env <name=value>', 'set a variable that is not secret; repeatable', collectRepeatedOption)
    .option(
      '--health <command>',
      'a shell command that succeeds while the program works (default: systemctl is-active)',
    )
    .option('--metrics-address <host:port>', "serve the metrics and the status of the service's relays")
    .option('--dry-run', 'only print the unit')
    .action(
      withOptions(async (options, args) => (await import('./add-service.ts')).addService(terminal, options, args)),
    );
}

/** Passes an action its options and arguments, and converts its failure to an exit code. */
function withOptions(
  action: (options: AgentOptions, args: readonly string[]) => Promise<void>,
): (this: Command) => Promise<void> {
  return async function () {
    await action(this.optsWithGlobals(), this.args).catch((error: unknown) => {
      if (error instanceof CliError || !(error instanceof Error)) throw error;
      if (!(error instanceof RequestError)) throw new CliError(localErrorExitCode, error.message);
      throw new CliError(
        remoteErrorExitCode,
        error.message,
        'Some credentials are still valid. Run the command again.',
      );
    });
  };
}

async function runAgent(terminal: Terminal, options: AgentOptions): Promise<void> {
  if (getOperatingSystem() === 'windows')
    throw createLocalError(
      'the agent needs Linux or macOS',
      'On Windows, use lockstep run, or start the agent in WSL.',
    );
  // The agent is mostly idle, so V8 should not keep the heap that the burst at the start needs.
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--optimize-for-size');
  const config = readAgentConfig(options.config);
  const environment = buildEnvironment(terminal, options, config);
  const starting = import('@lockstep/agent/daemon/agent').then(({ startAgent }) => startAgent(config, environment));
  // The signals are handled from now on, because their default action would end the process.
  // The await below reports a failed start.
  const reload = (): void =>
    void starting.then((agent) => agent.reload(() => readAgentConfig(options.config))).catch(() => undefined);
  const stop = (): void => void starting.then((agent) => agent.stop()).catch(() => undefined);
  // A closed log pipe must not stop the renewals.
  process.stderr.on('error', () => undefined);
  process.on('SIGHUP', reload).once('SIGTERM', stop).once('SIGINT', stop);
  try {
    const agent = await starting;
    environment.log('info', 'started', { directory: config.directory });
    await agent.stopped;
    environment.log('info', 'stopped');
  } finally {
    process.off('SIGHUP', reload).off('SIGTERM', stop).off('SIGINT', stop);
  }
}

/** An option takes precedence over the configuration, and the configuration over a variable. */
export function buildEnvironment(
  terminal: Terminal,
  options: GlobalOptions,
  settings: Partial<AgentSettings>,
): AgentEnvironment {
  if ((options.clientCert ?? options.clientKey ?? options.wrapTtl) !== undefined)
    throw createLocalError(
      'the agent does not support --client-cert, --client-key or --wrap-ttl',
      'To log in with a certificate, set login in its configuration.',
    );
  const { address, caFile, namespace, skipVerify, serverName, selectProxy } = resolveClientSettings(
    { caCert: settings.caFile, namespace: settings.namespace, ...options, context: '', ignoresStoredToken: true },
    terminal,
  );
  const { addresses = splitAddresses(address), fallbackAddresses = [] } = options.address === undefined ? settings : {};
  return {
    connection: {
      ...shuffleAddresses({ addresses, fallbackAddresses }),
      learnMembers: settings.learnMembers,
      namespace: namespace.slice(0, -1),
      skipVerify,
      serverName,
      selectProxy,
      gatewayHeaders: resolveHeadersFor(addresses, options, terminal),
      ...(caFile === undefined ? {} : { caFile }),
    },
    // systemd sets this variable for `StateDirectory=`, which survives a reboot.
    epochDirectories: terminal.environment['STATE_DIRECTORY']?.split(':', 1) ?? [],
    version: readVersion(),
    now: Date.now,
    log: (level, message, fields) =>
      terminal.printError(`${JSON.stringify({ time: new Date().toISOString(), level, ...fields, message })}\n`),
  };
}

async function printStatus(terminal: Terminal, options: AgentOptions, names: readonly string[]): Promise<number> {
  const format = resolveOutputFormat(options, terminal);
  const waitMs = parseWaitMs(options.wait);
  const { directory } = readAgentSettings(options.config);
  const required = names.length === 0 ? readServiceNames(options.config) : names;
  const status = await readAgentStatus(directory, { names, required, waitMs });
  if (status === undefined)
    throw createLocalError(
      `no agent is running in ${directory}`,
      'Run systemctl start lockstep-agent, or lockstep agent without systemd.',
    );
  const unknown = required.filter((name) => !status.workloads.some((workload) => workload.name === name));
  if (names.length > 0 && unknown.length > 0)
    throw createLocalError(`the agent has no workload or service "${unknown[0]}"`, 'If it is new, reload the agent.');
  terminal.print(format === 'json' ? formatJson(toJson(status)) : replaceControlCharacters(formatStatus(status)));
  if (unknown.length > 0)
    terminal.printError(
      `The agent has not loaded these services of ${options.config}: ${unknown.join(', ')}. To load them, reload the agent.\n`,
    );
  return isAgentReady(status, { ignoresReload: waitMs > 0 }) && unknown.length === 0 ? 0 : remoteErrorExitCode;
}

function toJson({ items, workloads }: AgentStatus): JsonObject {
  const convert = ({ name, expiresMs, error, failures }: ItemStatus): JsonObject => ({
    name,
    expiration: formatTime(expiresMs) ?? null,
    error: error ?? null,
    failures,
  });
  return {
    items: items.map(convert),
    workloads: workloads.map((one) => ({
      name: one.name,
      directory: one.directory,
      ready: one.isReady,
      health: one.health ?? null,
      spiffe_id: one.spiffeId ?? null,
      service:
        one.service === undefined
          ? null
          : {
              version: one.service.version,
              note: one.service.note ?? null,
              has_pending_change: one.service.hasPendingChange === true,
            },
      files: one.files.map(({ name, state, version, expiresMs }) => ({
        name,
        state,
        version: version ?? null,
        expiration: formatTime(expiresMs) ?? null,
      })),
      items: one.items.map(convert),
    })),
  };
}

function formatStatus({ items, workloads }: AgentStatus): string {
  const summary = workloads.map(({ name, isReady, health, spiffeId = '-' }) => [
    name,
    formatServiceState({ ready: isReady, healthy: health === 'healthy' }),
    spiffeId,
  ]);
  const files = workloads.flatMap((owner) =>
    owner.files.map(({ name, state, version = '-', expiresMs }) => [
      owner.name,
      name,
      state,
      formatTime(expiresMs) ?? '-',
      version,
    ]),
  );
  const details = [{ name: '(host)', items, files: [] }, ...workloads].flatMap((owner) =>
    owner.items
      .filter(
        ({ name, expiresMs, error }) =>
          error !== undefined || (expiresMs !== undefined && !owner.files.some((file) => file.name === name)),
      )
      .map(({ name, expiresMs, error = '-' }) => [owner.name, name, formatTime(expiresMs) ?? '-', error]),
  );
  return [
    formatFittedTable(['Workload', 'State', 'SPIFFE ID'], summary),
    formatFittedTable(['Workload', 'File', 'State', 'Expires', 'Version'], files),
    formatFittedTable(['Workload', 'Item', 'Expires', 'Last error'], details),
    ...workloads.flatMap(describeService),
  ].join('\n');
}

function describeService({ service, health, items }: WorkloadStatus): readonly string[] {
  if (service === undefined) return [];
  const { name, version, note, hasPendingChange } = service;
  const lines = [
    version === 0 ? 'no definition is in use' : `version ${version} of the definition is in use`,
    ...(hasPendingChange === true
      ? [`the latest change is waiting, on trial or halted; see ${shell`lockstep service rollout ${name}`}`]
      : []),
    ...(health === 'starting' ? ['its health command has not yet passed for long enough'] : []),
    ...(note === undefined ? [] : [note]),
    ...(items.some(({ error }) => error !== undefined)
      ? [`to find the cause of an error, run ${shell`lockstep service check ${name}`}`]
      : []),
  ];
  return [lines.map((line) => `${name}: ${line}\n`).join('')];
}

const formatTime = (ms: number | undefined): string | undefined =>
  ms === undefined ? undefined : new Date(ms).toISOString().replace(/\.\d+/, '');
