import { createJoinCredentialsSource } from './open-members.ts';
import { startCertificateReloaders } from './config/certificate-reloader.ts';
import { startCaConfigMapPublisher } from './tls/publish-ca.ts';
import { startCertificateRenewal } from './tls/certificate-renewal.ts';
import { registerCertificateGauges } from '../telemetry/metrics/certificate-gauges.ts';
import type { ApiListenerHooks, ApiListeners, startApiListeners } from './api-listeners.ts';
import { readLastSnapshotSave } from '../features/cluster/snapshots/last-save.ts';
import { listInterfaceAddresses } from '../request/outbound/cluster-addresses.ts';
import { toErrorLogFields } from '../telemetry/log.ts';
import {
  createCompletionRecorder,
  createLoadShedder,
  createTokenChecker,
  createRequestHandler,
  createRejectedRequestHandler,
} from './node.ts';
import { getMembersIndex, type NodeContext } from './node-context.ts';
import { isDraining, isServing, startHealthReporting } from './health/node-health.ts';
import { type RequestWorkersOptions, startRequestWorkers } from './workers/request-workers.ts';
import { readResourceLimits } from './workers/resource-limits.ts';
import { chooseWorkerCount } from './workers/worker-count.ts';

/**
 * Maximum time that a request waits for Raft during shutdown. It is shorter than the listeners' grace period, which
 * leaves time to audit the request and respond.
 */
export const raftWaitDuringShutdownMs = 3_000;
/**
 * How long background work waits for Raft during shutdown. Without a limit, a sealed node or one without a quorum would
 * hang.
 */
export const backgroundWorkShutdownTimeoutMs = 1_500;

interface ListenerDependencies extends Pick<RequestWorkersOptions, 'state' | 'offload'> {
  readonly opened: AsyncDisposableStack;
  readonly listen: typeof startApiListeners;
}

/** Starts the HTTP and gRPC listeners, in request workers if there are any. `nowMs` is the clock for gRPC deadlines. */
export async function startListeners(
  node: NodeContext,
  { state, offload, opened, listen }: ListenerDependencies,
  nowMs: () => number,
): Promise<Omit<ApiListeners, 'close'> & { readonly reloadCertificates: () => Promise<void> }> {
  const { config, log, pendingWrites } = node;
  opened.use(startHealthReporting(node));
  await restoreSnapshotGauge(node);
  const onCompleted = createCompletionRecorder(node);
  const handle = createRequestHandler(node, onCompleted);
  const workers = countRequestWorkers(node);
  const shedder = createLoadShedder(node, Math.max(1, workers));
  const hooks: ApiListenerHooks = {
    handle: (request) => shedder.run(request, handle),
    scheduler: node.runtime.scheduler,
    onConnectionsShed: (count) => node.metrics.recordShedConnections(count),
    onRefused: createRejectedRequestHandler(node),
    callers: createTokenChecker(node),
    onFault: (error, requestId) => log.error('listener-fault', { request: requestId, ...toErrorLogFields(error) }),
    membersIndex: () => getMembersIndex(node),
    appliedIndex: () => pendingWrites.appliedIndex,
    epoch: () => node.consensus.epoch(),
    isServing: () => isServing(node),
    isDraining: () => isDraining(node),
    getJoinCredentials: createJoinCredentialsSource(node),
    nowMs,
  };
  if (config.http.allowsUnauthenticatedGenerateRoot === true)
    log.warn('unauthenticated-generate-root', { port: config.http.port });
  if (listInterfaceAddresses() === undefined) log.error('network-interfaces-unavailable', {});
  // On shutdown, once the listeners have drained, limit how long background work may wait for Raft.
  opened.defer(() => pendingWrites.waits.shorten(backgroundWorkShutdownTimeoutMs));
  const { http, grpc, close } =
    workers === 0
      ? await listen(config, hooks)
      : await startRequestWorkers({ node, hooks, state, offload, onCompleted }, workers);
  opened.defer(close);
  // On shutdown, before the listeners drain, limit how long requests may wait for Raft.
  opened.defer(() => pendingWrites.waits.shorten(raftWaitDuringShutdownMs));
  // End the `sys/monitor` log streams before the listeners drain, because those streams never finish by themselves.
  opened.defer(() => {
    for (const monitor of node.monitors) monitor.end('the node is stopping');
  });
  const reloaders = startCertificateReloaders(node, { http, grpc }, opened);
  for (const reloader of reloaders) node.certificates.add(reloader);
  registerCertificateGauges(node.metrics.registry, () => reloaders.map(({ status }) => status));
  const reload = async (): Promise<void> => {
    await Promise.all(reloaders.map((reloader) => reloader.reload()));
  };
  const renewIfDue = startCertificateRenewal(node, reload, opened);
  const reloadCertificates = (): Promise<void> => renewIfDue().then(reload);
  // Renew and reload the certificates once the node has caught up. A newly joined node needs the replicated CA key to
  // add its configured names to its certificate.
  opened.use(node.readiness.start(reloadCertificates));
  startCaConfigMapPublisher(node, opened);
  return { http, grpc, reloadCertificates };
}

/** Reads the time of the last snapshot once, so that a scrape does not wait for the disk. */
async function restoreSnapshotGauge({ config, metrics }: NodeContext): Promise<void> {
  const saved = await readLastSnapshotSave(config.dataDirectory);
  if (saved !== undefined) metrics.recordSnapshotSave(Date.parse(saved));
}

/** Chooses the number of request workers, and logs the choice. */
function countRequestWorkers({ config, log }: NodeContext): number {
  const { cpus, memoryBytes } = readResourceLimits();
  const chosen = chooseWorkerCount(config, { cpus, memoryBytes, platform: process.platform });
  log.info('request-workers', { ...chosen, cpus, memory_mib: Math.floor(memoryBytes / 2 ** 20) });
  return chosen.workers;
}
