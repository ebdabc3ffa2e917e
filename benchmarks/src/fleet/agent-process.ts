// A process that runs the agents of a part of the fleet. It answers each message of its parent with its counts and one
// current error.
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import { readFileSync } from 'node:fs';
import type { ClientRequest } from 'node:http';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { pause, shuffle } from '@lockstep/test/support/wait';
import { restrictKeyExchange } from '../key-exchange.ts';
import { type AgentLogin, startEnrolledAgent } from './enrolled-agent.ts';
import { createLightMachine, type LightMachine, startLightHost } from './light-host.ts';
import type { FleetHost, ServiceRecord } from './service-record.ts';
import { bindConnections, getSourceAddress } from './source-addresses.ts';

export interface PlannedHost extends AgentLogin {
  /** The host's position in the whole fleet. */
  readonly index: number;
  readonly kind: 'light' | 'real';
}

export interface FleetMessage {
  readonly start?: {
    readonly connection: { readonly addresses: readonly string[]; readonly caFile: string };
    readonly hosts: readonly PlannedHost[];
  };
  /** Asks for `expired`, for which every agent inspects its files. */
  readonly countsExpired?: boolean;
  /** Restarts the figures of the current phase after the answer. */
  readonly startsPhase?: boolean;
  /** Blocks the process after the answer, so that its hosts send nothing. */
  readonly pauseMs?: number;
  /** Delays the requests of the light hosts until this time has passed. Their subscriptions continue. */
  readonly holdMs?: number;
  /** The current version of the secret. */
  readonly secretVersion: number;
  /** The current trust bundle in PEM. */
  readonly bundle: string;
}

export interface FleetCounts {
  /** Hosts whose services all have their SVID and their secrets. */
  readonly ready: number;
  /** Hosts that have sent a request since they were ready, which is their report. */
  readonly started: number;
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
  /** Of those, the connections that hosts have opened up to their report. */
  readonly startConnections: number;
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
type CurrentHost = AsyncLocalStorage<HostProgress>;

interface HostProgress {
  readonly address?: string;
  running?: FleetHost;
  hasStarted?: boolean;
}

restrictKeyExchange();
answerParent([], new AsyncLocalStorage());

function answerParent(hosts: FleetHost[], currentHost: CurrentHost): void {
  const machine = createLightMachine();
  const connections = {
    connectionsOpened: 0,
    startConnections: 0,
    connectionsOpen: 0,
    subscribed: 0,
    httpRequests: 0,
    startRequests: 0,
    started: 0,
  };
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
      if (host.hasStarted === true) return;
      connections.startRequests += 1;
      host.hasStarted = host.running?.record.isReady === true;
      connections.started += Number(host.hasStarted);
    });
    request.once('upgrade', (_, socket) => {
      connections.subscribed += 1;
      socket.once('close', () => (connections.subscribed -= 1));
    });
  });
  subscribe('net.client.socket', (message) => {
    connections.connectionsOpened += 1;
    connections.startConnections += Number(currentHost.getStore()?.hasStarted !== true);
    connections.connectionsOpen += 1;
    Object(message).socket.once('close', () => (connections.connectionsOpen -= 1));
  });
  process.on('message', ({ start, pauseMs, holdMs, ...expected }: FleetMessage) => {
    if (holdMs !== undefined) machine.hold.until = pause(holdMs);
    if (start !== undefined) void startHosts(hosts, currentHost, machine, start);
    const errors = hosts.flatMap(({ record }) => record.error ?? []);
    process.send?.({
      ...count(hosts, expected),
      ...connections,
      utilization: performance.eventLoopUtilization(loopBefore).utilization,
      loopDelayMs: loopDelay.max / 1e6,
      requestsByKind: Object.fromEntries(kinds),
      error: errors[Math.floor(Math.random() * errors.length)],
    } satisfies FleetAnswer);
    if (pauseMs !== undefined) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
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

/** Starts one host in each turn of the event loop, so that this process keeps serving the handshakes of the others. */
async function startHosts(
  running: FleetHost[],
  currentHost: CurrentHost,
  machine: LightMachine,
  { connection, hosts }: NonNullable<FleetMessage['start']>,
): Promise<void> {
  const { path } = createTemporaryFolder('lockstep-fleet-');
  bindConnections(readFileSync(connection.caFile, 'utf8'), () => currentHost.getStore()?.address);
  for (const host of hosts) {
    // `lockstep agent` also starts at a random address.
    const own = { ...connection, addresses: shuffle(connection.addresses, Math.random) };
    const progress: HostProgress = { address: getSourceAddress(host.index) };
    // Waiting for the start would pace the fleet by the load of this process. A failure ends the process.
    void currentHost.run(progress, async () => {
      progress.running =
        host.kind === 'light' ? startLightHost(own, host, path, machine) : await startEnrolledAgent(own, host, path);
      running.push(progress.running);
    });
    await setImmediate();
  }
}

function count(
  hosts: readonly FleetHost[],
  { secretVersion, bundle, countsExpired = false }: FleetMessage,
): Pick<FleetCounts, 'ready' | 'certified' | 'informed' | 'leased' | 'svids' | 'lapses' | 'expired' | 'failures'> {
  const records = hosts.flatMap(({ record }) => record.services);
  const statuses = countsExpired ? hosts.map(({ agent }) => agent.status()) : [];
  const items = statuses.flatMap((status) => [status, ...status.workloads]).flatMap((status) => status.items);
  const sum = (read: (record: ServiceRecord) => number | boolean): number =>
    records.reduce((total, record) => total + Number(read(record)), 0);
  return {
    ready: hosts.filter(({ record }) => record.isReady).length,
    certified: sum((record) => record.svid?.bundle === bundle),
    informed: sum((record) => record.secretVersion === secretVersion),
    leased: sum((record) => record.hasLease === true),
    svids: sum((record) => record.svidCount),
    lapses: sum((record) => record.lapseCount),
    expired: items.filter(({ expiresMs = Infinity }) => expiresMs < Date.now()).length,
    failures: hosts.reduce((total, { record }) => total + record.failureCount, 0),
  };
}
