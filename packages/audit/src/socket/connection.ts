import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { connect, type Socket } from 'node:net';
import { fieldError } from '@lockstep/contract/errors';

/** An outbound connection that is opened on first use. */
export interface SocketConnection {
  /** Resolves when the OS accepts the messages. Rejects on timeout, after which the next send reconnects. */
  readonly send: (messages: readonly Uint8Array[]) => Promise<void>;
  readonly drop: () => void;
}

export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/** Parses `host:port`, with IPv6 addresses in brackets. Throws `invalid-input` if it is malformed. */
export function parseHostAndPort(option: string, address: string): HostAndPort {
  const match = /^(?:\[([0-9A-Fa-f:.%]+)\]|([^\s:/[\]]+)):(\d{1,5})$/.exec(address);
  const port = Number(match?.[3]);
  const host = match?.[1] ?? match?.[2];
  if (host === undefined || port < 1 || port > 65_535)
    throw fieldError(option, 'must be host:port, such as 10.0.0.1:514');
  return { host, port };
}

/** Creates a TCP or Unix socket connection. */
export function createStreamConnection(
  target: HostAndPort | { readonly path: string },
  timeoutMs: number,
): SocketConnection {
  let current: { readonly socket: Socket; readonly isOpen: Promise<void> } | undefined;
  const drop = (): void => {
    current?.socket.destroy();
    current = undefined;
  };
  const open = (): NonNullable<typeof current> => {
    const socket = connect(target).setNoDelay(true);
    const isOpen = new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve).once('error', reject);
    });
    // Ignore socket errors here, because the write callback reports them. Read and discard incoming data, or a closed
    // connection would go unnoticed.
    socket
      .on('error', () => undefined)
      .on('close', () => {
        if (current?.socket === socket) current = undefined;
      });
    socket.resume().unref();
    return { socket, isOpen };
  };
  const sendOnce = (bytes: Uint8Array): Promise<void> =>
    withTimeout(timeoutMs, (done) => {
      const { socket, isOpen } = (current ??= open());
      isOpen.then(() => socket.write(bytes, (error) => done(error ?? undefined)), done);
    });
  return {
    send: async (messages) => {
      const bytes = Buffer.concat(messages);
      const isReused = current !== undefined;
      try {
        await sendOnce(bytes);
      } catch (error) {
        drop();
        // Retry once on a reused connection, because the peer may have closed it while idle.
        if (!isReused) throw error;
        await sendOnce(bytes).catch((second: unknown) => {
          drop();
          throw second;
        });
      }
    },
    drop,
  };
}

/** Creates a UDP connection. A successful send does not confirm delivery. */
export function createDatagramConnection({ host, port }: HostAndPort, timeoutMs: number): SocketConnection {
  let current: DatagramSocket | undefined;
  const open = (): DatagramSocket => {
    const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
    return socket.on('error', () => undefined).unref();
  };
  return {
    send: async (messages) => {
      const socket = (current ??= open());
      for (const message of messages)
        await withTimeout(timeoutMs, (done) => socket.send(message, port, host, (error) => done(error ?? undefined)));
    },
    drop: () => {
      current?.close();
      current = undefined;
    },
  };
}

/** Runs a callback-style operation with a timeout. Errors from the operation are passed on unchanged. */
function withTimeout(timeoutMs: number, run: (done: (error?: Error) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`not accepted within ${timeoutMs} ms`)), timeoutMs);
    run((error) => {
      clearTimeout(timer);
      if (error === undefined) resolve();
      else reject(error);
    });
  });
}
