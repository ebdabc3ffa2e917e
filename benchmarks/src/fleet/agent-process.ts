// A process that simulates a part of the fleet. It answers each message of its parent with its counts and one current error.
import { subscribe } from 'node:diagnostics_channel';
import { setImmediate } from 'node:timers/promises';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { shuffle } from '@lockstep/test/support/wait';
import { restrictKeyExchange } from '../key-exchange.ts';
import { startEnrolledAgent } from './enrolled-agent.ts';
import {
  type AgentLogin,
  type FleetSettings,
  type SimulatedAgent,
  startSimulatedAgent,
  type WorkloadRecord,
} from './simulated-agent.ts';

export interface FleetMessage {
  readonly start?: { readonly settings: FleetSettings; readonly logins: readonly AgentLogin[] };
  /** Asks for `expired`, for which every agent inspects its files. */
  readonly countsExpired?: boolean;
  /** The current version of the secret. */
  readonly secretVersion: number;
  /** The current trust bundle in PEM. */
  readonly bundle: string;
}

export interface FleetCounts {
  /** Workloads with an SVID that arrived under the current trust bundle. */
  readonly certified: number;
  /** Workloads with the current version of the secret. */
  readonly informed: number;
  /** Workloads with a database account. */
  readonly leased: number;
  /** Agents whose subscription is open. */
  readonly subscribed: number;
  readonly svids: number;
  readonly lapses: number;
  /** SVIDs, tokens and files with a lease that have expired and are not replaced yet. */
  readonly expired: number;
  readonly failures: number;
  /** HTTP requests, including subscriptions. A batch counts as one. */
  readonly httpRequests: number;
  readonly connectionsOpened: number;
  readonly connectionsOpen: number;
}

restrictKeyExchange();
answerParent([]);

function answerParent(agents: SimulatedAgent[]): void {
  const connections = { connectionsOpened: 0, connectionsOpen: 0 };
  let httpRequests = 0;
  // A request whose connection fails is never sent, and counts only as a connection.
  subscribe('http.client.request.created', (message) => {
    Object(message).request.once('finish', () => (httpRequests += 1));
  });
  subscribe('net.client.socket', (message) => {
    connections.connectionsOpened += 1;
    connections.connectionsOpen += 1;
    Object(message).socket.once('close', () => (connections.connectionsOpen -= 1));
  });
  process.on('message', ({ start, ...expected }: FleetMessage) => {
    if (start !== undefined) void startAgents(agents, start);
    const errors = agents.flatMap(({ records }) => records.flatMap(({ error }) => error ?? []));
    process.send?.({
      ...count(agents, expected),
      ...connections,
      httpRequests,
      error: errors[Math.floor(Math.random() * errors.length)],
    });
  });
  process.on('disconnect', () => process.exit(0));
}

/** Starts one agent in each turn of the event loop, so that this process keeps serving the handshakes of the others. */
async function startAgents(
  agents: SimulatedAgent[],
  { settings, logins }: NonNullable<FleetMessage['start']>,
): Promise<void> {
  const { path } = createTemporaryFolder('lockstep-fleet-');
  for (const login of logins) {
    // `lockstep agent` also starts at a random address.
    const connection = { ...settings.connection, addresses: shuffle(settings.connection.addresses, Math.random) };
    agents.push(
      login.services === undefined
        ? startSimulatedAgent({ ...settings, connection }, login)
        : startEnrolledAgent(connection, login, path),
    );
    await setImmediate();
  }
}

function count(
  agents: readonly SimulatedAgent[],
  { secretVersion, bundle, countsExpired = false }: FleetMessage,
): Omit<FleetCounts, `connections${string}` | 'httpRequests'> {
  const records = agents.flatMap((agent) => agent.records);
  const expiries = countsExpired ? agents.flatMap((agent) => agent.listExpiries()) : [];
  const sum = (read: (record: WorkloadRecord) => number | boolean): number =>
    records.reduce((total, record) => total + Number(read(record)), 0);
  return {
    certified: sum((record) => record.bundle === bundle),
    informed: sum((record) => record.secretVersion === secretVersion),
    leased: sum((record) => record.hasLease),
    subscribed: agents.reduce((total, { context }) => total + context.changes.connectedCount, 0),
    svids: sum((record) => record.svidCount),
    lapses: sum((record) => record.lapseCount),
    expired: expiries.filter((expiresMs = Infinity) => expiresMs < Date.now()).length,
    failures: sum((record) => record.failureCount),
  };
}
