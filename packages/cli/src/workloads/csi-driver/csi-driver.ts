import { resolve } from 'node:path';
import type { CsiDriverOptions } from '@lockstep/agent/csi/csi-driver';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { describeVersion } from '../../version.ts';
import { buildEnvironment } from '../agent/agent-environment.ts';

/** Builds the `lockstep csi-driver` command. */
export function buildCsiDriverCommand(terminal: Terminal): Command {
  return command('csi-driver', "deliver secrets and certificates to a Kubernetes node's pods; the Helm chart runs it", [
    'lockstep csi-driver --node-name=node-1 --spiffe=spiffe/role/pods',
  ])
    .setProperties({ usesContext: false, fixedFormat: 'table' })
    .requiredOption('--node-name <name>', "the node's name in Kubernetes")
    .option('--name <name>', 'the name of the CSIDriver object', 'csi.lockstep')
    .option('--kubelet-directory <path>', "the kubelet's root directory", '/var/lib/kubelet')
    .option('--auth-path <path>', 'the Kubernetes auth method that pods log in with', 'kubernetes')
    .option('--audience <name>', "the audience of the pods' tokens", 'lockstep')
    .option('--spiffe <path>', 'the SPIFFE role for volumes that name none')
    .option('--metrics-port <port>', 'serve /metrics on this port of every IPv4 address', parseWholeNumber)
    .action(async (_, cmd: Command) => await runDriver(terminal, cmd.optsWithGlobals()));
}

async function runDriver(terminal: Terminal, options: GlobalOptions & CsiDriverOptions): Promise<void> {
  const settings = { ...options, version: describeVersion(), kubeletDirectory: resolve(options.kubeletDirectory) };
  const environment = buildEnvironment(terminal, options, {});
  // As process 1 of a container, the driver would ignore a signal that has no handler.
  const signal = new Promise((stop) => process.once('SIGTERM', stop).once('SIGINT', stop));
  const { startCsiDriver } = await import('@lockstep/agent/csi/csi-driver');
  const driver = await startCsiDriver(environment, settings).catch((error: unknown) => {
    throw error instanceof Error ? createLocalError(error.message) : error;
  });
  environment.log('info', 'started');
  await signal;
  await driver.close();
  environment.log('info', 'stopped');
}
