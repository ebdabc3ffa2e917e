import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findServiceAccount } from '@lockstep/agent/config/accounts';
import { readAgentConfig } from '@lockstep/agent/config/agent-config';
import { readAgentStatus, reportRestart } from '@lockstep/agent/daemon/read-status';
import { runHealthCommand } from '@lockstep/agent/service/health-command';
import { shell } from '@lockstep/contract/command-line';
import { describeUnquotedFile } from '@lockstep/service/delivery/files-variable';
import { createLocalError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import type { Terminal } from '../../program/terminal.ts';
import { readOptionalFile } from '../../program/user-files.ts';
import { planServiceEntry, replaceFiles } from './agent-files.ts';
import { formatServiceUnit, getStateDirectory, unitHeader } from './service-unit.ts';

export interface AddServiceOptions {
  readonly config: string;
  readonly env?: readonly string[];
  readonly health?: string;
  readonly metricsAddress?: string;
  readonly dryRun?: boolean;
}

/** The configuration that the agent's units read. */
const unitConfigFile = '/etc/lockstep/agent.yaml';
const unitFolder = '/etc/systemd/system';
const unitFolders = ['/etc', '/run', '/usr/local/lib', '/usr/lib', '/lib'].map((base) => `${base}/systemd/system`);
/** Interval between the checks of a started program. It is shorter than the unit's `RestartSec`. */
const startCheckIntervalMs = 1_000;
/** Time limit for the agent's result. It exceeds the longest `health_timeout`. */
const startTimeoutMs = 240_000;
/** Time limit for `systemctl` in the last check of a started program. */
const lastCheckTimeoutMs = 30_000;

/** Runs `lockstep agent add-service`. Repeating it is safe, and restarts the program. */
export async function addService(
  terminal: Terminal,
  options: AddServiceOptions,
  [name = '', ...command]: readonly string[],
): Promise<void> {
  const { directory } = readAgentConfig(options.config);
  const { env: variables = [], metricsAddress } = options;
  const text = formatServiceUnit({ name, directory, command, variables, metricsAddress });
  const config = planServiceEntry(options.config, name, options.health);
  if (options.dryRun === true) return terminal.print(text);
  if (process.geteuid?.() !== 0 || resolve(options.config) !== unitConfigFile)
    throw createLocalError(
      `agent add-service needs root, and the configuration ${unitConfigFile}`,
      'To only print the unit, add --dry-run.',
    );
  if (findUnit('lockstep-agent-wait@') === undefined)
    throw createLocalError("the agent's units are not installed", 'See step 4 of docs/workloads/prepare.md.');
  const existing = findUnit(name);
  if (existing !== undefined && readOptionalFile(existing)?.startsWith(unitHeader) !== true)
    throw createLocalError(
      `${existing} already exists`,
      'Nothing was changed. To keep a unit, see docs/workloads/nginx.md.',
    );
  prepareUser(name);
  if (existing === undefined) requireDedicatedUser(name);
  const unit = `${name}.service`;
  replaceFiles([config, { path: join(unitFolder, unit), text, mode: 0o644 }]);
  terminal.print(`Wrote ${join(unitFolder, unit)} and ${options.config}. Waiting for the service's secrets.\n`);
  runProgram(['systemctl', 'daemon-reload']);
  runProgram(['systemctl', 'reload', 'lockstep-agent'], 'Start lockstep-agent, and run this command again.');
  const hint = `To find the cause, run ${shell`lockstep agent status ${name}`} and ${shell`journalctl -u ${name}`}.`;
  runProgram(['systemctl', 'start', `lockstep-agent-wait@${name}.service`], hint);
  const warning = describeUnquotedFile(command, readdirSync(join(directory, name)));
  if (warning !== undefined) terminal.printError(`Warning: ${warning}.\n`);
  if (existing !== undefined) runProgram(['systemctl', 'try-restart', unit], hint);
  runProgram(['systemctl', 'enable', '--now', unit], hint);
  terminal.print('Waiting for the health check.\n');
  const problem = await findStartProblem(directory, name);
  if (problem !== undefined) throw createLocalError(`${name} ${problem}`, hint);
  terminal.print(`Success! Started ${name}, and it is healthy.\n`);
}

/** Waits for the agent's result, because the health command must pass as the agent runs it. */
async function findStartProblem(directory: string, name: string): Promise<string | undefined> {
  const unit = `${name}.service`;
  await reportRestart(directory, name);
  for (const deadlineMs = performance.now() + startTimeoutMs; performance.now() < deadlineMs;) {
    await sleep(startCheckIntervalMs);
    if (spawnSync('systemctl', ['is-active', unit]).status !== 0) return 'exited after it started';
    const status = (await readAgentStatus(directory, { names: [name], waitMs: 0 }))?.workloads[0];
    if (status?.health === undefined) return 'was started, but the agent has not loaded its health command';
    if (status.health === 'starting') continue;
    const errors = status.items.flatMap((item) => (item.error === undefined ? [] : `${item.name}: ${item.error}`));
    if (!status.isReady) return `was started, but is not ready: ${formatPrintable(errors.join('; '))}`;
    // The program may have exited since the agent's last check.
    const health = { command: ['systemctl', 'is-active', unit], timeoutMs: lastCheckTimeoutMs };
    return await runHealthCommand(health, status, new AbortController().signal).then(
      () => undefined,
      () => 'exited after it started',
    );
  }
  return 'was started, but its health check has no result';
}

function findUnit(name: string): string | undefined {
  return unitFolders.map((folder) => join(folder, `${name}.service`)).find((file) => existsSync(file));
}

function prepareUser(name: string): void {
  // getent(1) exits with 2 if the key is not found.
  if (spawnSync('getent', ['passwd', name]).status === 2)
    runProgram([
      'useradd',
      '--system',
      '--user-group',
      '--home-dir',
      `/var/lib/${getStateDirectory(name)}`,
      '--shell',
      '/usr/sbin/nologin',
      name,
    ]);
  if (findServiceAccount(name).access.kind !== 'group')
    throw createLocalError(
      `the user "${name}" must not be root, and must have a group of its own`,
      'No file was changed.',
    );
}

/**
 * A team chooses its service's name and variables, so it could otherwise run code as a user such as `gitlab-runner`.
 */
function requireDedicatedUser(name: string): void {
  const canLogIn = !/\/(nologin|false)$/.test(runProgram(['getent', 'passwd', name]));
  if (canLogIn || runProgram(['id', '-G', name]).includes(' '))
    throw createLocalError(
      `the existing user "${name}" has a login shell or further groups, so the service would share its access`,
      'No file was changed. Rename the service, or remove the shell and the groups with usermod.',
    );
}

/** Runs a program, and returns its output. Throws a local `CliError` with the hint if it fails. */
export function runProgram([program = '', ...args]: readonly string[], hint?: string): string {
  const { status, error, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  if (status !== 0)
    throw createLocalError(`${program} ${args.join(' ')} failed: ${error?.message ?? stderr.trim()}`, hint);
  return stdout.trim();
}
