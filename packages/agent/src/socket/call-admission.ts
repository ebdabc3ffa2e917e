// Checks each HTTP/2 stream of a workload before grpc-js sees it. With its own HTTP/2 server, grpc-js throws if a
// stream is reset in the same read that opened it, logs each malformed header, and inflates any number of messages
// before an interceptor can count them.
import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { Duplex } from 'node:stream';
import { type Server, status } from '@grpc/grpc-js';
import { StatusError } from '../grpc-methods.ts';
import { acceptAnyAuthority } from './accept-any-authority.ts';
import type { InputPacer } from './input-pacer.ts';
import { messageChargeBytes } from './limits.ts';
import { workloadApiPrefix } from './messages.ts';

/** Maximum open calls on all connections. An ended call counts until the client closes its stream. */
export const callsMax = 256;

type StreamHandler = (interceptors: readonly never[], stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void;

const contentType = 'application/grpc';

/** Returns a function that serves a connection, and passes its acceptable calls to `server`. */
export function createCallAdmission(server: Server, pacer: InputPacer): (connection: Duplex) => void {
  // grpc-js has no public method that takes a stream. Every test of the socket fails if this one changes.
  const handleStream: StreamHandler = Reflect.get(server, '_streamHandler');
  const http2 = createServer({ settings: { maxConcurrentStreams: callsMax } });
  let callCount = 0;
  const admit = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void => {
    const refusal = findRefusal(headers, callCount);
    if (refusal !== undefined) {
      const trailers = { 'content-type': contentType, 'grpc-status': refusal.code, 'grpc-message': refusal.message };
      return stream.respond(trailers, { endStream: true });
    }
    callCount += 1;
    stream.once('close', () => (callCount -= 1));
    // No method reads another header. A client whose deadline passes cancels its call itself.
    handleStream.call(server, [], stream, { ':path': headers[':path'], 'content-type': contentType });
  };
  http2.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    pacer.charge(messageChargeBytes);
    stream.on('error', () => undefined);
    if (!stream.destroyed && !stream.closed) admit(stream, headers);
  });
  return (connection) => void http2.emit('connection', acceptAnyAuthority(connection));
}

function findRefusal(headers: IncomingHttpHeaders, callCount: number): StatusError | undefined {
  if (headers[':method'] !== 'POST' || headers['content-type']?.startsWith(contentType) !== true)
    return new StatusError(status.INVALID_ARGUMENT, 'this socket serves only gRPC');
  // The header prevents server-side request forgery (SPIFFE Workload Endpoint §3). Envoy does not send it.
  if (headers[':path']?.startsWith(workloadApiPrefix) === true && headers['workload.spiffe.io'] !== 'true')
    return new StatusError(status.INVALID_ARGUMENT, 'the header "workload.spiffe.io: true" is required');
  if ((headers['grpc-encoding'] ?? 'identity') !== 'identity')
    return new StatusError(status.UNIMPLEMENTED, 'requests must not be compressed');
  if (callCount >= callsMax)
    return new StatusError(status.RESOURCE_EXHAUSTED, `this workload has ${callsMax} open calls`);
  return undefined;
}
