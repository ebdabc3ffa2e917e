import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import type { RelayStatus } from '@lockstep/agent/relay/status';
import { isJsonObject } from '@lockstep/contract/json';
import type { Command } from 'commander';
import { command } from '../command.ts';
import { CliError, remoteErrorExitCode } from '../failure.ts';
import { formatJson, formatPrintable } from '../output.ts';
import { parseMetricsAddress } from '../run-connection.ts';
import { resolveOutputFormat } from '../settings.ts';
import type { Terminal } from '../terminal.ts';
import { formatFittedTable } from '../terminal-width.ts';

const timeoutMs = 10_000;

/** Builds the `lockstep relay status` command. It exits with 2 if a relay has no account. */
export function buildRelayStatusCommand(terminal: Terminal): Command {
  return command('status', "show a running relay's accounts, connections and next change", [
    'lockstep relay status 127.0.0.1:9187',
  ])
    .setProperties({ usesContext: false })
    .argument('<address>', 'the --metrics-address of lockstep relay or lockstep run, on this machine')
    .action(async (address: string, _options: object, self: Command) => {
      const format = resolveOutputFormat(self.optsWithGlobals(), terminal);
      const relays = await readStatus(address);
      terminal.print(format === 'json' ? formatJson({ relays }) : relays.map(formatRelay).join('\n'));
      if (relays.length === 0) throw new CliError(remoteErrorExitCode, 'no relay has started yet');
      const unready = relays.find(({ accounts }) => !accounts.some(({ current }) => current));
      if (unready !== undefined)
        throw new CliError(remoteErrorExitCode, `the relay for ${unready.path} has no account`);
    });
}

async function readStatus(address: string): Promise<readonly RelayStatus[]> {
  const { host, port } = parseMetricsAddress('the address', address);
  try {
    const request = get({ host, port, path: '/status', agent: false, signal: AbortSignal.timeout(timeoutMs) });
    const [response]: IncomingMessage[] = await once(request, 'response');
    const body = response?.statusCode === 200 ? await json(response) : response?.destroy();
    if (isJsonObject(body) && Array.isArray(body['relays'])) return body['relays'];
    throw new Error('the response is not a status');
  } catch (error) {
    throw new CliError(
      remoteErrorExitCode,
      `cannot read the status of a relay at ${address}: ${error instanceof Error ? error.message : String(error)}`,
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
