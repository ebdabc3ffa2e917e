// The PROXY protocol, versions 1 and 2: https://www.haproxy.org/download/2.6/doc/proxy-protocol.txt
import { isIP, type Socket } from 'node:net';
import { parseIp } from '@lockstep/net/ip-address';
import { formatIpAddress } from '@lockstep/x509/general-names';

/** Timeout for the first bytes of a connection that may start with a PROXY header. Vault uses the same value. */
const proxyHeaderTimeoutMs = 10_000;
/** Maximum size of a PROXY header. The extensions that load balancers add take a few hundred bytes. */
const proxyHeaderBytesMax = 4 * 1024;

/** A listener's `proxy_protocol_*` settings. */
export interface ProxyProtocolConfig {
  readonly behavior: 'use_always' | 'allow_authorized' | 'deny_unauthorized';
  readonly authorizedCidrs: readonly string[];
}

/**
 * Consumes the optional PROXY header of a new connection. Closes the connection if the header is invalid or late.
 *
 * @param onHeader - Receives the client's address and port, if there are any. It must start reading the socket.
 */
export function readProxyHeader(socket: Socket, onHeader: (address?: string, port?: number) => void): void {
  const close = (): void => void socket.destroy();
  const timer = setTimeout(close, proxyHeaderTimeoutMs);
  let received = Buffer.alloc(0);
  const onReadable = (): void => {
    for (let chunk: unknown = socket.read(); Buffer.isBuffer(chunk); chunk = socket.read())
      received = Buffer.concat([received, chunk]);
    const header = parseProxyHeader(received);
    if (header === 'invalid') close();
    if (typeof header === 'string' || socket.destroyed) return;
    clearTimeout(timer);
    socket.off('readable', onReadable).off('end', close);
    socket.unshift(received.subarray(header.lengthBytes));
    onHeader(header.address, header.port);
  };
  socket.on('readable', onReadable).once('end', close);
  socket.once('close', () => clearTimeout(timer));
}

type ParseResult =
  | { readonly lengthBytes: number; readonly address?: string | undefined; readonly port?: number }
  | 'incomplete'
  | 'invalid';

const textSignature = 'PROXY ';
const textHeaderBytesMax = 107;
const binarySignature = '\r\n\r\n\0\r\nQUIT\n';
const binaryPrefixBytes = 16;

/** Parses the first bytes of a connection. `lengthBytes` is 0 if they are not a PROXY header. */
export function parseProxyHeader(bytes: Buffer): ParseResult {
  const start = bytes.toString('latin1', 0, textHeaderBytesMax);
  if (start.startsWith(textSignature)) return parseTextHeader(start);
  if (start.startsWith(binarySignature)) return parseBinaryHeader(bytes);
  return textSignature.startsWith(start) || binarySignature.startsWith(start) ? 'incomplete' : { lengthBytes: 0 };
}

/** Parses version 1 (section 2.1). */
function parseTextHeader(text: string): ParseResult {
  const end = text.indexOf('\r\n');
  if (end < 0) return text.length < textHeaderBytesMax ? 'incomplete' : 'invalid';
  const lengthBytes = end + 2;
  const [, protocol, source = '', destination = '', ...ports] = text.slice(0, end).split(' ');
  if (protocol === 'UNKNOWN') return { lengthBytes };
  const address = parseIp(source)?.toString();
  const isValid =
    [source, destination].every((ip) => protocol === `TCP${isIP(ip)}`) &&
    ports.length === 2 &&
    ports.every((port) => /^(0|[1-9]\d*)$/.test(port) && Number(port) <= 65_535);
  return isValid && address !== undefined ? { lengthBytes, address, port: Number(ports[0]) } : 'invalid';
}

const commands = { local: 0x20, proxy: 0x21 } as const;
const families = { unspecified: 0x00, tcp4: 0x11, tcp6: 0x21, unix: 0x31 } as const;

/** Parses version 2 (section 2.2), and skips its extensions. */
function parseBinaryHeader(bytes: Buffer): ParseResult {
  if (bytes.length < binaryPrefixBytes) return 'incomplete';
  const [command, family] = bytes.subarray(binarySignature.length);
  const lengthBytes = binaryPrefixBytes + bytes.readUInt16BE(14);
  if ((command !== commands.local && command !== commands.proxy) || lengthBytes > proxyHeaderBytesMax) return 'invalid';
  if (bytes.length < lengthBytes) return 'incomplete';
  if (command === commands.local || family === families.unspecified || family === families.unix) return { lengthBytes };
  if (family !== families.tcp4 && family !== families.tcp6) return 'invalid';
  const addressBytes = family === families.tcp4 ? 4 : 16;
  // The payload starts with the source and destination addresses, followed by two 16-bit ports.
  const payload = bytes.subarray(binaryPrefixBytes, lengthBytes);
  if (payload.length < 2 * addressBytes + 4) return 'invalid';
  const address = parseIp(formatIpAddress(payload.subarray(0, addressBytes)))?.toString();
  return { lengthBytes, address, port: payload.readUInt16BE(2 * addressBytes) };
}
