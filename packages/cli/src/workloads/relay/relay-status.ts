import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RelayStatus } from '@lockstep/agent/relay/status';
import { tryParseDuration } from '@lockstep/contract/duration';
import { getErrorMessage } from '@lockstep/contract/errors';
import { isJsonObject } from '@lockstep/contract/json';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import { parseMetricsAddress } from '../run/run-connection.ts';
import { resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

type Address = ReturnType<typeof parseMetricsAddress>;

const timeoutMs = 10_000;
const pollIntervalMs = 200;

/** Builds the `lockstep relay status` command. It exits with 2 if a relay has no account. */
export function buildRelayStatusCommand(terminal: Terminal): Command {
  return command('status', "show a running relay's accounts, connections and next change", [
    'lockstep relay status 127.0.0.1:9187',
  ])
    .setProperties({ usesContext: false })
    .argument('<address>', 'the --metrics-address of lockstep relay or lockstep run, on this machine')
    .option('--wait <duration>', 'wait this long for the relay to start, and to have an account')
    .action(async (address: string, { wait = '0' }: { readonly wait?: string }, self: Command) => {
      const format = resolveOutputFormat(self.optsWithGlobals(), terminal);
      const seconds = tryParseDuration(wait) ?? -1;
      if (seconds < 0) throw createLocalError(`--wait must be a duration such as 30s, not "${wait}"`);
      const relays = await waitForStatus(parseMetricsAddress('the address', address), seconds * 1_000);
      terminal.print(format === 'json' ? formatJson({ relays }) : relays.map(formatRelay).join('\n'));
      if (!isReady(relays)) throw new CliError(remoteErrorExitCode, 'a relay has no account for new connections');
    });
}

function isReady(relays: readonly RelayStatus[]): boolean {
  return relays.length > 0 && relays.every(({ accounts }) => accounts.some(({ current }) => current));
}

async function waitForStatus(address: Address, waitMs: number): Promise<readonly RelayStatus[]> {
  for (const deadlineMs = performance.now() + waitMs; performance.now() < deadlineMs; await sleep(pollIntervalMs)) {
    const relays = await readStatus(address).catch(() => []);
    if (isReady(relays)) return relays;
  }
  return await readStatus(address);
}

async function readStatus({ host, port }: Address): Promise<readonly RelayStatus[]> {
  try {
    const request = get({ host, port, path: '/status', agent: false, signal: AbortSignal.timeout(timeoutMs) });
    const [response]: IncomingMessage[] = await once(request, 'response');
    const body = response?.statusCode === 200 ? await json(response) : response?.destroy();
    if (isJsonObject(body) && Array.isArray(body['relays'])) return body['relays'];
    throw new Error('the response is not a status');
  } catch (error) {
    throw new CliError(
      remoteErrorExitCode,
      `cannot read the status of a relay at ${host}:${port}: ${getErrorMessage(error)}`,
      'Start the relay with --metrics-address, and ask on its machine or in its pod, at 127.0.0.1.',
    );
  }
}

function formatRelay({ path, address, accounts, next_change: nextChange, error }: RelayStatus): string {
  const rows = accounts.map(({ username, current, connections, ends }) =>
    [username, current ? 'current' : 'replaced', connections, ends ?? 'never'].map(formatPrintable),
  );
  const lines = [
    `${path} at ${address}`,
    `Next change: ${nextChange ?? 'none is planned'}`,
    ...(error === null ? [] : [`Error: ${error}`]),
  ];
  return `${lines.map(formatPrintable).join('\n')}\n\n${formatFittedTable(['Account', 'State', 'Connections', 'Ends'], rows)}`;
}
