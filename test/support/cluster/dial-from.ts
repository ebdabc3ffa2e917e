import { Socket } from 'node:net';
import { isMainThread } from 'node:worker_threads';

// `node --import dial-from.ts?source=ADDRESS` applies this module to a process. The default address is MACHINE_ADDRESS.
const preloadedSource = new URL(import.meta.url).searchParams.get('source');
if (preloadedSource !== null && isMainThread) dialFrom(preloadedSource);
const machineSource = process.env['MACHINE_ADDRESS'];
if (preloadedSource === null && machineSource !== undefined) dialFrom(machineSource);

/** Binds all outbound loopback connections to the address `source`. */
function dialFrom(source: string): void {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with the socket that it was called on
  const connect = Socket.prototype.connect;
  Socket.prototype.connect = function connectFrom(this: Socket, ...args: never[]): Socket {
    // `net.connect()` passes its arguments to this method as one array, so unpack them.
    const [first]: readonly unknown[] = args;
    const options: unknown = Array.isArray(first) ? first[0] : first;
    if (isTarget(options) && options.host.startsWith('127.')) options.localAddress = source;
    return Reflect.apply(connect, this, args);
  };
}

function isTarget(options: unknown): options is { readonly host: string; localAddress?: string } {
  return typeof options === 'object' && options !== null && 'host' in options && typeof options.host === 'string';
}
