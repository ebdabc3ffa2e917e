import { shell } from '@lockstep/contract/command-line';
import { readAgentSettings, readServiceNames } from '@lockstep/agent/config/agent-config';
import type { AgentStatus } from '@lockstep/agent/daemon/metrics';
import { isAgentReady, readAgentStatus } from '@lockstep/agent/daemon/read-status';
import type { ItemStatus, WorkloadStatus } from '@lockstep/agent/workload/options';
import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { formatServiceState } from '@lockstep/reports/service-state';
import { command } from '../../program/command.ts';
import { createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson, replaceControlCharacters } from '../../program/output.ts';
import { resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { parseWaitMs } from '../../program/wait.ts';
import { type AgentOptions, withOptions } from './agent-options.ts';

/** Builds the `lockstep agent status` command. */
export function buildStatusCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  return command(
    'status',
    'show each file, its version and the last error; exit with 2 unless the workloads are ready',
    ['lockstep agent status', 'lockstep agent status --wait=60s orders'],
  )
    .setProperties({ usesContext: false })
    .argument('[workloads...]', 'the workloads or services to show (default: all)')
    .option('--wait <duration>', 'first wait this long for the files; ignores the reload and health commands')
    .action(withOptions(async (options, names) => exitWith(await printStatus(terminal, options, names))));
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
  const hasOnlyServices = workloads.every(({ service }) => service !== undefined);
  const subject = hasOnlyServices ? 'Service' : 'Workload';
  // A service that receives no SVID uses its SPIFFE ID only to log in.
  const showsIds = !hasOnlyServices || workloads.some(({ files }) => files.some(({ name }) => name === 'svid.pem'));
  const summary = workloads.map(({ name, isReady, health, spiffeId = '-' }) => [
    name,
    formatServiceState({ ready: isReady, healthy: health === 'healthy' }),
    ...(showsIds ? [spiffeId] : []),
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
    formatFittedTable([subject, 'State', ...(showsIds ? ['SPIFFE ID'] : [])], summary),
    formatFittedTable([subject, 'File', 'State', 'Expires', 'Version'], files),
    formatFittedTable([subject, 'Item', 'Expires', 'Last error'], details),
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
