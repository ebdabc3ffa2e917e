import { createSocket, type Socket as DatagramSocket } from 'node:dgram';
import { connect, type Socket } from 'node:net';
import { fieldError } from '@lockstep/contract/errors';

/** One way to bytes out of this machine, made when it is needed first. */
export interface Connection {
  /** Resolves once the system has taken them; rejects after the timeout, and the next ones get a new connection. */
  readonly send: (messages: readonly Uint8Array[]) => Promise<void>;
  readonly drop: () => void;
}

export interface HostAndPort {
  readonly host: string;
  readonly port: number;
}

/** `host:port`, an IPv6 address in brackets. Refuses with `invalid-input` what is none. */
export function hostAndPortOf(option: string, address: string): HostAndPort {
  const found = /^(?:\[([0-9A-Fa-f:.%]+)\]|([^\s:/[\]]+)):(\d{1,5})$/.exec(address);
  const port = Number(found?.[3]);
  const host = found?.[1] ?? found?.[2];
  if (host === undefined || port < 1 || port > 65_535)
    throw fieldError(option, 'must be host:port, such as 10.0.0.1:514');
  return { host, port };
}

/** TCP, or a socket in the file system. */
export function streamConnection(to: HostAndPort | { readonly path: string }, timeoutMs: number): Connection {
  let current: { readonly socket: Socket; readonly isOpen: Promise<void> } | undefined;
  const drop = (): void => {
    current?.socket.destroy();
    current = undefined;
  };
  const open = (): NonNullable<typeof current> => {
    const socket = connect(to).setNoDelay(true);
    const isOpen = new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve).once('error', reject);
    });
    // Whoever waits for a write hears of it there. What the other side says is of no interest, but its end is.
    socket
      .on('error', () => undefined)
      .on('close', () => {
        if (current?.socket === socket) current = undefined;
      });
    socket.resume().unref();
    return { socket, isOpen };
  };
  const sendOnce = (bytes: Uint8Array): Promise<void> =>
    within(timeoutMs, (done) => {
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
        // A connection that had been idle may have been given up by the other side: that is worth a second try.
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

/** UDP: that a datagram left is all that can be known. */
export function datagramConnection({ host, port }: HostAndPort, timeoutMs: number): Connection {
  let current: DatagramSocket | undefined;
  const open = (): DatagramSocket => {
    const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
    return socket.on('error', () => undefined).unref();
  };
  return {
    send: async (messages) => {
      const socket = (current ??= open());
      for (const message of messages)
        await within(timeoutMs, (done) => socket.send(message, port, host, (error) => done(error ?? undefined)));
    },
    drop: () => {
      current?.close();
      current = undefined;
    },
  };
}

/** Node's errors name the address and what happened, as `connect ECONNREFUSED 127.0.0.1:1`. */
function within(timeoutMs: number, run: (done: (error?: Error) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`not accepted within ${timeoutMs} ms`)), timeoutMs);
    run((error) => {
      clearTimeout(timer);
      if (error === undefined) resolve();
      else reject(error);
    });
  });
}
