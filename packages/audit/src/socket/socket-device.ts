import { textField } from '@lockstep/contract/fields';
import { datagramLineBytesMax, socketBatchLinesMax } from '../limits.ts';
import { QueuedWriter } from '../queued-writer.ts';
import { defineAuditDeviceType, type AuditDeviceType } from '../device-type.ts';
import { writeTimeoutField } from '../write-timeout.ts';
import {
  type SocketConnection,
  createDatagramConnection,
  parseHostAndPort,
  createStreamConnection,
} from './connection.ts';

/**
 * Audit device that writes lines to a socket. Delivery is not confirmed; use the `http` device for acknowledgements.
 */
export const socketDevice: AuditDeviceType = defineAuditDeviceType({
  kind: 'socket',
  options: {
    address: textField({ description: 'host:port, or a Unix socket path', required: true }),
    socket_type: textField({ description: 'Socket type', default: 'tcp', oneOf: ['tcp', 'udp', 'unix'] }),
    write_timeout: writeTimeoutField,
  },
  target: ({ address }) => ({ kind: 'address', address }),
  open: async ({ address, socket_type: type, write_timeout: timeoutSeconds }) => {
    const connection = createConnection(address, type, timeoutSeconds * 1_000);
    return new QueuedWriter({
      kind: 'socket',
      label: `audit socket ${address}`,
      batchLinesMax: socketBatchLinesMax,
      lineBytesMax: type === 'udp' ? datagramLineBytesMax : undefined,
      send: async (lines) => await connection.send(lines.map((line) => Buffer.from(line))),
      drop: connection.drop,
    });
  },
});

function createConnection(address: string, type: string, timeoutMs: number): SocketConnection {
  if (type === 'unix') return createStreamConnection({ path: address }, timeoutMs);
  const target = parseHostAndPort('address', address);
  return type === 'udp' ? createDatagramConnection(target, timeoutMs) : createStreamConnection(target, timeoutMs);
}
