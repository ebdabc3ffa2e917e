// Keeps the nodes and clients in a test's process on this machine, even if an engine has a default endpoint such as
// sts.amazonaws.com. Other names do not resolve, and other addresses are unreachable. Child processes are not covered.
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { BlockList, isIP, Socket } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';

const localAddresses = new BlockList();
localAddresses.addSubnet('127.0.0.0', 8);
localAddresses.addAddress('0.0.0.0');
localAddresses.addAddress('::', 'ipv6');
localAddresses.addAddress('::1', 'ipv6');
for (const { address, family } of Object.values(networkInterfaces()).flatMap((addresses = []) => addresses))
  localAddresses.addAddress(address, family === 'IPv6' ? 'ipv6' : 'ipv4');

const isRemoteName = (host: unknown): boolean =>
  typeof host === 'string' &&
  isIP(host) === 0 &&
  !/^(?:(?:.*\.)?localhost\.?|[\d.]*)$/i.test(host) &&
  host !== hostname();
const isRemoteAddress = (host: string): boolean =>
  isIP(host) !== 0 && !localAddresses.check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4');
const createError = (syscall: string, code: string, host: string): Error =>
  Object.assign(new Error(`${syscall} ${code} ${host} (tests use loopback only)`), { syscall, code });

dns.lookup = new Proxy(dns.lookup, {
  apply: (lookup, self, args) =>
    isRemoteName(args[0])
      ? process.nextTick(args.at(-1), createError('getaddrinfo', 'ENOTFOUND', args[0]))
      : Reflect.apply(lookup, self, args),
});
dns.promises.lookup = new Proxy(dns.promises.lookup, {
  apply: (lookup, self, args) =>
    isRemoteName(args[0])
      ? Promise.reject(createError('getaddrinfo', 'ENOTFOUND', args[0]))
      : Reflect.apply(lookup, self, args),
});
syncBuiltinESMExports();

Socket.prototype.connect = new Proxy(Reflect.get(Socket.prototype, 'connect'), {
  apply: (connect, socket: Socket, args) => {
    // `net.connect` passes its normalized arguments as one array.
    const [first, second] = args.flat();
    const host = String(typeof first === 'object' ? first.host : second);
    if (!isRemoteAddress(host)) return Reflect.apply(connect, socket, args);
    setImmediate(() => socket.destroy(createError('connect', 'ENETUNREACH', host)));
    return Object.assign(socket, { connecting: true });
  },
});
