import { setFlagsFromString } from 'node:v8';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import { readAgentConfig } from '@lockstep/agent/config/agent-config';
import { createLocalError } from '../../program/failure.ts';
import type { Terminal } from '../../program/terminal.ts';
import type { AgentOptions } from './agent-options.ts';
import { buildEnvironment } from './agent-environment.ts';

/** Runs the agent until it stops. SIGHUP reloads its configuration, and SIGTERM or SIGINT stops it. */
export async function runAgent(terminal: Terminal, options: AgentOptions): Promise<void> {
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
