import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import {
  CustomVerbSocket,
  getNetworkSocket,
  getRequestMethod,
  notifyCustomVerbSocketOfRequest,
} from '@lockstep/net/list-verb';
import { InputPacer } from '../socket/input-pacer.ts';
import { connectionChargeBytes } from '../socket/limits.ts';
import { formatRefusal, forwardRequest, type ProxyResponse, type Upstream } from './forward-request.ts';
import { activeRequestsMax } from './limits.ts';
import { findRefusal } from './request-rules.ts';

/** Maximum size of a request's body, as on a node. */
const bodyBytesMax = 1.5 * 1024 * 1024;
/** Maximum pieces in which a body arrives. Each takes memory, however small it is. */
const bodyChunksMax = 16 * 1024;
/** Charge for a request, in bytes of input: fewer than 1,000 requests each second. */
const requestChargeBytes = 1024;
/** Time after which a connection without traffic is closed. It exceeds Go's 90 seconds, so that clients close first. */
const idleTimeoutMs = 120_000;

/** Runs `work` in its turn, unless `signal` aborts first. */
type Admit = (signal: AbortSignal, work: () => Promise<void>) => Promise<void>;

/** Returns a function that serves HTTP on a paused connection of the workload. */
export function createProxyServer(
  upstream: Upstream,
  sharedQueue: ConcurrencyLimiter,
): (socket: Socket) => Promise<void> {
  const pacer = new InputPacer();
  const admit = createAdmission(sharedQueue);
  const lastResponses = new WeakMap<Socket, ServerResponse>();
  const server = createServer({ keepAliveTimeout: idleTimeoutMs }, (request, response) => {
    notifyCustomVerbSocketOfRequest(request, response);
    pacer.charge(requestChargeBytes);
    const socket = getNetworkSocket(request);
    // No Vault client pipelines requests, and each would wait in memory.
    if (lastResponses.get(socket)?.writableEnded === false) return void socket.destroy();
    lastResponses.set(socket, response);
    serveRequest(upstream, admit, request, response).catch(() => socket.destroy());
  });
  server.timeout = idleTimeoutMs;
  return async (socket) => {
    await pacer.waitForTurn(connectionChargeBytes);
    if (!socket.destroyed) server.emit('connection', new CustomVerbSocket(socket, Buffer.alloc(0), pacer.wrap(socket)));
  };
}

/** A request never waits in the shared queue, where it would depend on the clients of other workloads. */
function createAdmission(shared: ConcurrencyLimiter): Admit {
  const active = new ConcurrencyLimiter({ inFlightMax: activeRequestsMax });
  const reserved = new ConcurrencyLimiter({ inFlightMax: 1 });
  const selectQueue = (): ConcurrencyLimiter => (!reserved.hasFreeSlot && shared.hasFreeSlot ? shared : reserved);
  return (signal, work) => active.tryRun(() => selectQueue().tryRun(work, { signal }), { signal });
}

async function serveRequest(
  upstream: Upstream,
  admit: Admit,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const respond = ({ status, headers, body }: ProxyResponse): void => {
    response.writeHead(status, { ...headers, 'content-length': body.length }).end(body);
  };
  const head = { method: getRequestMethod(request), target: request.url ?? '', headers: request.headers };
  const refusal = findRefusal(head, getNetworkSocket(request).localPort);
  if (refusal !== undefined) return respond(formatRefusal(refusal));
  const closed = new AbortController();
  const { signal } = closed;
  const abort = (): void => closed.abort();
  // A response that waits behind another emits no event when its connection closes.
  const connection = request.socket.once('close', abort);
  response.once('close', abort);
  const forward = async (): Promise<void> => {
    const body = await readBody(request);
    const message = `the body has more than ${bodyBytesMax} bytes, or more than ${bodyChunksMax} chunks`;
    if (body === undefined) respond(formatRefusal({ status: 413, code: 'too-large', message }));
    else respond(await forwardRequest(upstream, { ...head, body, signal }));
    // The response is in memory until the client has read it.
    if (!signal.aborted) await once(signal, 'abort');
  };
  await admit(signal, forward).finally(() => connection.off('close', abort));
}

/** Returns undefined if the body is too large, and then discards the rest. */
async function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    bytes += chunk.length;
    if (chunks.push(chunk) > bodyChunksMax || bytes > bodyBytesMax) break;
  }
  request.resume();
  return chunks.length > bodyChunksMax || bytes > bodyBytesMax ? undefined : Buffer.concat(chunks);
}
