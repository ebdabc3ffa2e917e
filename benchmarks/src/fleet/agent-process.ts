// A process that runs the agents of a part of the fleet. It answers each message of its parent with its counts and one
// current error.
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setImmediate, setTimeout } from 'node:timers/promises';
import type { ClientOptions } from '@lockstep/client/client';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { shuffle } from '@lockstep/test/support/wait';
import { restrictKeyExchange } from '../key-exchange.ts';
import { type AgentLogin, type EnrolledAgent, type ServiceRecord, startEnrolledAgent } from './enrolled-agent.ts';

export interface FleetMessage {
  readonly start?: {
    readonly connection: ClientOptions;
    readonly logins: readonly AgentLogin[];
    readonly rampMs: number;
  };
  /** Asks for `expired`, for which every agent inspects its files. */
  readonly countsExpired?: boolean;
  /** Restarts the figures of the current phase after the answer. */
  readonly startsPhase?: boolean;
  /** The current version of the secret. */
  readonly secretVersion: number;
  /** The current trust bundle in PEM. */
  readonly bundle: string;
}

export interface FleetCounts {
  /** Services with an SVID that arrived under the current trust bundle. */
  readonly certified: number;
  /** Services with the current version of the secret. */
  readonly informed: number;
  /** Services with a database account. */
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
  /** Of those, each host's requests until it has all its credentials, and the next one, which is its report. */
  readonly startRequests: number;
  readonly connectionsOpened: number;
  readonly connectionsOpen: number;
}

export interface FleetAnswer extends FleetCounts {
  /** The fraction of the current phase in which the event loop was busy. */
  readonly utilization: number;
  /** The longest time of the current phase in which no agent of the process could read a response. */
  readonly loopDelayMs: number;
  /**
   * The requests that have ended in the current phase. A key is such as `starting sys/batch 503` or
   * `running sys/health 200`.
   */
  readonly requestsByKind: { readonly [kind: string]: number };
  readonly error: string | undefined;
}

/** Identifies the host that sends a request. */
type CurrentHost = AsyncLocalStorage<{ agent?: EnrolledAgent; hasStarted?: boolean }>;

restrictKeyExchange();
answerParent([], new AsyncLocalStorage());

function answerParent(agents: EnrolledAgent[], currentHost: CurrentHost): void {
  const connections = { connectionsOpened: 0, connectionsOpen: 0, subscribed: 0, httpRequests: 0, startRequests: 0 };
  const kinds = new Map<string, number>();
  const loopDelay = monitorEventLoopDelay({ resolution: 50 });
  loopDelay.enable();
  let loopBefore = performance.eventLoopUtilization();
  // A request whose connection fails is never sent, and counts only as a connection.
  subscribe('http.client.request.created', (message) => {
    const request: ClientRequest = Object(message).request;
    const host = currentHost.getStore() ?? {};
    const ended = readStatus(request);
    request.once('finish', () => {
      const path = request.path.replace(/\/v1\/([^?]*).*/, '$1').replaceAll(/-\d+/g, '-N');
      const kind = `${host.hasStarted === true ? 'running' : 'starting'} ${path}`;
      void ended.then((status) => kinds.set(`${kind} ${status}`, (kinds.get(`${kind} ${status}`) ?? 0) + 1));
      connections.httpRequests += 1;
      connections.startRequests += Number(host.hasStarted !== true);
      host.hasStarted ||= host.agent !== undefined && hasCredentials(host.agent);
    });
    request.once('upgrade', (_, socket) => {
      connections.subscribed += 1;
      socket.once('close', () => (connections.subscribed -= 1));
    });
  });
  subscribe('net.client.socket', (message) => {
    connections.connectionsOpened += 1;
    connections.connectionsOpen += 1;
    Object(message).socket.once('close', () => (connections.connectionsOpen -= 1));
  });
  process.on('message', ({ start, ...expected }: FleetMessage) => {
    if (start !== undefined) void startAgents(agents, currentHost, start);
    const errors = agents.flatMap(({ records }) => records.flatMap(({ error }) => error ?? []));
    process.send?.({
      ...count(agents, expected),
      ...connections,
      utilization: performance.eventLoopUtilization(loopBefore).utilization,
      loopDelayMs: loopDelay.max / 1e6,
      requestsByKind: Object.fromEntries(kinds),
      error: errors[Math.floor(Math.random() * errors.length)],
    } satisfies FleetAnswer);
    if (expected.startsPhase !== true) return;
    loopBefore = performance.eventLoopUtilization();
    loopDelay.reset();
    kinds.clear();
  });
  process.on('disconnect', () => process.exit(0));
}

/** Resolves to the highest status of the response and of a batch's items, or to `lost` without a complete response. */
function readStatus(request: ClientRequest): Promise<number | 'lost'> {
  return new Promise((resolve) => {
    const lose = (): void => resolve('lost');
    request.once('close', lose).once('upgrade', () => resolve(101));
    request.once('response', (response) => {
      request.off('close', lose);
      let text = '';
      if (request.path === '/v1/sys/batch') response.on('data', (chunk) => (text += chunk));
      response.once('close', () => {
        // The quotation marks within an item's body are escaped.
        const items = Array.from(text.matchAll(/"status":(\d+)/g), ([, status]) => Number(status));
        resolve(response.complete ? Math.max(response.statusCode ?? 0, ...items) : 'lost');
      });
    });
  });
}

/** Starts one agent in each turn of the event loop, so that this process keeps serving the handshakes of the others. */
async function startAgents(
  agents: EnrolledAgent[],
  currentHost: CurrentHost,
  { connection, logins, rampMs }: NonNullable<FleetMessage['start']>,
): Promise<void> {
  const { path } = createTemporaryFolder('lockstep-fleet-');
  const startedMs = performance.now();
  for (const [index, login] of logins.entries()) {
    const delayMs = startedMs + (rampMs * index) / logins.length - performance.now();
    if (delayMs > 0) await setTimeout(delayMs);
    // `lockstep agent` also starts at a random address.
    const addresses = shuffle(connection.addresses, Math.random);
    const host: { agent?: EnrolledAgent } = {};
    // Waiting for the start would pace the fleet by the load of this process. A failure ends the process.
    void currentHost.run(host, async () => {
      host.agent = await startEnrolledAgent({ ...connection, addresses }, login, path);
      agents.push(host.agent);
    });
    await setImmediate();
  }
}

function hasCredentials({ records: [, ...services] }: EnrolledAgent): boolean {
  return services.every(({ svid, secretVersion = 0 }) => svid !== undefined && secretVersion > 0);
}

function count(
  agents: readonly EnrolledAgent[],
  { secretVersion, bundle, countsExpired = false }: FleetMessage,
): Omit<FleetCounts, `connections${string}` | `${string}Requests` | 'subscribed'> {
  const records = agents.flatMap((agent) => agent.records);
  const expiries = countsExpired ? agents.flatMap((agent) => agent.listExpiries()) : [];
  const sum = (read: (record: ServiceRecord) => number | boolean): number =>
    records.reduce((total, record) => total + Number(read(record)), 0);
  return {
    certified: sum((record) => record.svid?.bundle === bundle),
    informed: sum((record) => record.secretVersion === secretVersion),
    leased: sum((record) => record.hasLease === true),
    svids: sum((record) => record.svidCount),
    lapses: sum((record) => record.lapseCount),
    expired: expiries.filter((expiresMs = Infinity) => expiresMs < Date.now()).length,
    failures: sum((record) => record.failureCount),
  };
}
