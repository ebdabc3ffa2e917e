import { textField } from '@lockstep/contract/fields';
import { datagramLineBytesMax, socketLinesAtOnce } from '../limits.ts';
import { QueuedSink } from '../queued-sink.ts';
import { defineSink, type SinkKind } from '../sink-kind.ts';
import { writeTimeout } from '../write-timeout.ts';
import { type Connection, datagramConnection, hostAndPortOf, streamConnection } from './connection.ts';

/**
 * Audit device that writes lines to a socket. Delivery is not confirmed; use the `http` device for acknowledgements.
 */
export const socketDevice: SinkKind = defineSink({
  kind: 'socket',
  options: {
    address: textField({ description: 'host:port, or a Unix socket path', required: true }),
    socket_type: textField({ description: 'Socket type', default: 'tcp', oneOf: ['tcp', 'udp', 'unix'] }),
    write_timeout: writeTimeout,
  },
  target: ({ address }) => ({ kind: 'address', address }),
  open: async ({ address, socket_type: type, write_timeout: timeoutSeconds }) => {
    const connection = connectionTo(address, type, timeoutSeconds * 1_000);
    return new QueuedSink({
      kind: 'socket',
      what: `audit socket ${address}`,
      linesAtOnceMax: socketLinesAtOnce,
      lineBytesMax: type === 'udp' ? datagramLineBytesMax : undefined,
      send: async (lines) => await connection.send(lines.map((line) => Buffer.from(line))),
      drop: connection.drop,
    });
  },
});

function connectionTo(address: string, type: string, timeoutMs: number): Connection {
  if (type === 'unix') return streamConnection({ path: address }, timeoutMs);
  const to = hostAndPortOf('address', address);
  return type === 'udp' ? datagramConnection(to, timeoutMs) : streamConnection(to, timeoutMs);
}
