import { builtFolder } from '@lockstep/console/built';
import { type GrpcDoor, openGrpcDoor } from '../listeners/grpc/grpc-door.ts';
import { consolePages } from '../listeners/http/console-pages.ts';
import { type HttpDoor, openHttpDoor } from '../listeners/http/http-door.ts';
import { drainingWaitMs, stoppingWaitMs } from '../limits.ts';
import { joinContextOf } from './open-members.ts';
import type { Listener } from './config.ts';
import { tellOfDates } from './door-certificate.ts';
import { faultFields } from '../telemetry/log.ts';
import { nodeCallers, nodeHandle, nodeRefused } from './node.ts';
import type { NodeContext } from './node-context.ts';

/** Starts the HTTP and gRPC listeners. `nowMs` is the clock for gRPC deadlines. */
export async function listen(
  node: NodeContext,
  opened: AsyncDisposableStack,
  nowMs: () => number,
): Promise<{ readonly http: HttpDoor; readonly grpc: GrpcDoor }> {
  const { config, keeper, log } = node;
  const common = {
    handle: nodeHandle(node),
    onRefused: nodeRefused(node),
    callers: nodeCallers(node),
    onFault: (fault: unknown, requestId: string): void =>
      log.error('door-fault', { request: requestId, ...faultFields(fault) }),
  };
  tellOfDates(config, log, node.wallMs());
  if (config.http.allowsUnauthenticatedGenerateRoot === true)
    log.info('unauthenticated-generate-root', { port: config.http.port });
  const pages = config.hasConsole ? consolePages(builtFolder) : undefined;
  const { pendingWrites } = node;
  // Runs after the listeners have drained, and before the background work is closed.
  opened.defer(() => pendingWrites.waits.shorten(stoppingWaitMs));
  const stateIndex = { clusterId: config.clusterId, applied: () => pendingWrites.appliedIndex };
  const contextFor = joinContextOf(node);
  const { requiresTls13 } = config.http;
  const http = await openHttpDoor({
    ...common,
    ...listenerOf(config.http),
    requiresTls13,
    contextFor,
    pages,
    stateIndex,
  });
  const closing = [http.close];
  // Close the listeners concurrently, since each waits for its requests in flight.
  opened.defer(async () => void (await Promise.all(closing.map((close) => close()))));
  const isServing = (): boolean =>
    keeper.isInitialized &&
    !keeper.isSealed &&
    node.consensus.quarantine() === undefined &&
    node.stateDamage() === undefined;
  const grpc = await openGrpcDoor({ ...common, ...listenerOf(config.grpc), isServing, nowMs });
  closing.push(grpc.close);
  // Runs before the listeners drain.
  opened.defer(() => pendingWrites.waits.shorten(drainingWaitMs));
  return { http, grpc };
}

function listenerOf({ host, port, tls }: Listener): Pick<Parameters<typeof openHttpDoor>[0], 'host' | 'port' | 'tls'> {
  return { host, port, tls: tls === undefined ? undefined : { cert: tls.certPem, key: tls.keyPem } };
}
