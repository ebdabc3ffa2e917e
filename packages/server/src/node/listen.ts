import { consoleAssetsDirectory } from '@lockstep/console/built';
import { type GrpcListener, startGrpcListener } from '../listeners/grpc/grpc-server.ts';
import { createConsoleHandler } from '../listeners/http/console-pages.ts';
import { type HttpListener, startHttpListener } from '../listeners/http/http-server.ts';
import { raftWaitDuringShutdownMs, backgroundWorkShutdownTimeoutMs } from '../limits.ts';
import { createTlsResolverForJoiningNodes } from './open-members.ts';
import { startCertificateReloaders } from './certificate-reloader.ts';
import { startCaConfigMapPublisher } from './publish-ca.ts';
import { startCertificateRenewal } from './certificate-renewal.ts';
import { registerCertificateGauges } from '../telemetry/metrics/certificate-gauges.ts';
import type { ListenerConfig } from './config.ts';
import { logCertificateValidityErrors } from './listener-certificate.ts';
import { toErrorLogFields } from '../telemetry/log.ts';
import { createTokenChecker, createRequestHandler, createRejectedRequestHandler } from './node.ts';
import { getHealthCondition, type NodeContext } from './node-context.ts';

/** Starts the HTTP and gRPC listeners. `nowMs` is the clock for gRPC deadlines. */
export async function startListeners(
  node: NodeContext,
  opened: AsyncDisposableStack,
  nowMs: () => number,
): Promise<{
  readonly http: HttpListener;
  readonly grpc: GrpcListener;
  readonly reloadCertificates: () => Promise<void>;
}> {
  const { config, log } = node;
  const common = {
    handle: createRequestHandler(node),
    onRefused: createRejectedRequestHandler(node),
    callers: createTokenChecker(node),
    onFault: (error: unknown, requestId: string): void =>
      log.error('listener-fault', { request: requestId, ...toErrorLogFields(error) }),
  };
  logCertificateValidityErrors(config, log, node.wallMs());
  if (config.http.allowsUnauthenticatedGenerateRoot === true)
    log.warn('unauthenticated-generate-root', { port: config.http.port });
  const pages = config.hasConsole ? createConsoleHandler(consoleAssetsDirectory) : undefined;
  const { pendingWrites } = node;
  // On shutdown, once the listeners have drained, limit how long background work may wait for Raft.
  opened.defer(() => pendingWrites.waits.shorten(backgroundWorkShutdownTimeoutMs));
  const stateIndex = { clusterId: config.clusterId, applied: () => pendingWrites.appliedIndex };
  const contextFor = createTlsResolverForJoiningNodes(node);
  const { requiresTls13 } = config.http;
  const http = await startHttpListener({
    ...common,
    ...toListenerOptions(config.http),
    requiresTls13,
    contextFor,
    pages,
    stateIndex,
  });
  const closing = [http.close];
  // Close the listeners concurrently, since each waits for its requests in flight.
  opened.defer(async () => void (await Promise.all(closing.map((close) => close()))));
  const isServing = (): boolean => ['active', 'standby'].includes(getHealthCondition(node));
  const grpc = await startGrpcListener({ ...common, ...toListenerOptions(config.grpc), isServing, nowMs });
  closing.push(grpc.close);
  // On shutdown, before the listeners drain, limit how long requests may wait for Raft.
  opened.defer(() => pendingWrites.waits.shorten(raftWaitDuringShutdownMs));
  // End the `sys/monitor` log streams before the listeners drain, because those streams never finish by themselves.
  opened.defer(() => {
    for (const monitor of node.monitors) monitor.end('the node is stopping');
  });
  const reloaders = startCertificateReloaders(node, { http, grpc }, opened);
  registerCertificateGauges(node.metrics.registry, () => reloaders.map(({ status }) => status));
  const renewIfDue = startCertificateRenewal(node, opened);
  const reloadCertificates = async (): Promise<void> => {
    await renewIfDue();
    await Promise.all(reloaders.map((reloader) => reloader.reload()));
  };
  // Renew and reload the certificates once the node has caught up. A newly joined node needs the replicated CA key to
  // add its configured names to its certificate.
  opened.use(node.readiness.start(reloadCertificates));
  startCaConfigMapPublisher(node, opened);
  return { http, grpc, reloadCertificates };
}

function toListenerOptions({
  host,
  port,
  tls,
  proxy,
}: ListenerConfig): Pick<Parameters<typeof startHttpListener>[0], 'host' | 'port' | 'tls' | 'proxy'> {
  return { host, port, proxy, tls: tls === undefined ? undefined : { cert: tls.certPem, key: tls.keyPem } };
}
