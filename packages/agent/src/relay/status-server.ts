// Serves the state of a process's relays: `/metrics` in the Prometheus text format, and `/status` as JSON.
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { controlTimeoutMs, metricsConnectionsMax } from '../daemon/limits.ts';
import { formatFamily, type Sample } from '../daemon/metrics.ts';
import type { RelayStatus } from './status.ts';

/** Serves without TLS or authentication, and returns a function that stops it. */
export async function serveRelayStatus(
  { host, port }: { readonly host: string; readonly port: number },
  getStatus: () => readonly RelayStatus[],
): Promise<() => void> {
  const server = createServer((request, response) => {
    const path = request.url?.split('?')[0];
    if (path === '/metrics')
      response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4' }).end(formatMetrics(getStatus()));
    else if (path === '/status' && isLocal(request))
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ relays: getStatus() }));
    else response.writeHead(404).end();
  });
  server.maxConnections = metricsConnectionsMax;
  server.timeout = controlTimeoutMs;
  await once(server.listen({ host, port }), 'listening');
  // A failure to accept affects one request.
  server.on('error', () => undefined);
  return () => server.close().closeAllConnections();
}

/** The status has the names of accounts, and the address for metrics is often reachable from the network. */
function isLocal({ socket }: IncomingMessage): boolean {
  return /^(::1$|(::ffff:)?127\.)/.test(socket.remoteAddress ?? '');
}

function formatMetrics(relays: readonly RelayStatus[]): string {
  const format = (name: string, help: string, measure: (relay: RelayStatus) => number | undefined): string => {
    const samples = relays.flatMap((relay): Sample[] => {
      const value = measure(relay);
      return value === undefined ? [] : [[`{path=${JSON.stringify(relay.path)}}`, value]];
    });
    return formatFamily(`lockstep_relay_${name}`, help, samples);
  };
  const findCurrent = ({ accounts }: RelayStatus) => accounts.find(({ current }) => current);
  const toSeconds = (time: string | null | undefined) => (time ? Date.parse(time) / 1_000 : undefined);
  return [
    format('ready', 'Whether there is an account for new connections.', (relay) => (findCurrent(relay) ? 1 : 0)),
    format('failing', 'Whether the last attempt to get an account failed.', ({ error }) => Number(error !== null)),
    format('accounts', 'Accounts that are current or have connections.', ({ accounts }) => accounts.length),
    format('accounts_total', 'Accounts obtained.', (relay) => relay.accounts_total),
    format('next_change_timestamp_seconds', 'When the next account is due.', (relay) => toSeconds(relay.next_change)),
    format('account_end_timestamp_seconds', 'When the current account ends at the latest.', (relay) =>
      toSeconds(findCurrent(relay)?.ends),
    ),
    format('connections', 'Open connections.', ({ accounts }) =>
      accounts.reduce((sum, { connections }) => sum + connections, 0),
    ),
    format('connections_opened_total', 'Clients that reached the database.', (relay) => relay.connections_total.opened),
    format(
      'connections_refused_total',
      'Clients that did not authenticate.',
      (relay) => relay.connections_total.refused,
    ),
    format('connections_failed_total', 'Failed logins to the database.', (relay) => relay.connections_total.failed),
    format(
      'connections_interrupted_total',
      'Connections that the relay closed.',
      (relay) => relay.connections_total.interrupted,
    ),
    formatFamily('process_resident_memory_bytes', 'Resident memory.', [['', process.memoryUsage.rss()]]),
  ].join('');
}
