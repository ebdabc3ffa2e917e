// DNS over TCP (RFC 7766). UDP would bypass the address rules of `call.network`, and its responses are easy to forge.
import type { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { AUTHORITATIVE_ANSWER, TRUNCATED_RESPONSE } from 'dns-packet';
import { decodeSections, type DnsSections, headerOffsets } from './decode-message.ts';
import { parseDnsServer } from './names.ts';

/** Timeout of one DNS exchange, including the connection. */
const exchangeTimeoutMs = 5_000;
/** Maximum size of a DNS response. It holds over 250 challenge values. */
const responseBytesMax = 16 * 1024;

export type ExchangeCall = Pick<Call, 'network' | 'random' | 'signal'>;

export interface DnsResponse extends DnsSections {
  readonly message: Buffer;
  readonly isAuthoritative: boolean;
  /** The response code's mnemonic, such as `NOERROR`. */
  readonly rcode: string;
}

/** The bit QR of the header's flags. */
const responseFlag = 1 << 15;

/** The response codes by number (RFC 2136, section 2.2). */
const rcodes = 'NOERROR FORMERR SERVFAIL NXDOMAIN NOTIMP REFUSED YXDOMAIN YXRRSET NXRRSET NOTAUTH NOTZONE'.split(' ');

/**
 * Sends one message on a connection of its own, and returns the response, whatever its code.
 *
 * @param server - In a form that {@link parseDnsServer} accepts.
 * @throws {LockstepError} `unavailable` if the address is not allowed, or no valid response arrives in time.
 */
export async function exchangeMessage(call: ExchangeCall, server: string, request: Buffer): Promise<DnsResponse> {
  const endpoint = parseDnsServer(server);
  if (endpoint === undefined)
    throw new LockstepError('invalid-input', `"${server}" is not a DNS server such as ns1.example.com or 192.0.2.1:53`);
  const signal = AbortSignal.any([call.signal, AbortSignal.timeout(exchangeTimeoutMs)]);
  let socket: Socket | undefined;
  try {
    socket = addAbortSignal(signal, await call.network.connect(endpoint, signal));
    socket.write(prefixLength(request));
    return parseResponse(server, request, await readMessage(server, socket));
  } catch (cause) {
    if (cause instanceof LockstepError) throw cause;
    const problem = `no answer from the DNS server ${server}${signal.aborted ? ' in time' : formatErrorCode(cause)}`;
    throw new LockstepError('unavailable', `${problem}; check that the nodes can reach it over TCP`, { cause });
  } finally {
    socket?.destroy();
  }
}

export function generateMessageId(call: ExchangeCall): number {
  return call.random(2).readUInt16BE();
}

/** Returns `bytes` after their length in 16 bits. */
export function prefixLength(bytes: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

async function readMessage(server: string, socket: AsyncIterable<Buffer>): Promise<Buffer> {
  let received = Buffer.alloc(0);
  for await (const chunk of socket) {
    received = Buffer.concat([received, chunk]);
    if (received.length < 2) continue;
    const length = received.readUInt16BE();
    if (length > responseBytesMax) throw createResponseError(server, `a response of over ${responseBytesMax} bytes`);
    if (received.length >= 2 + length) return received.subarray(2, 2 + length);
  }
  throw new Error('the connection was closed');
}

function parseResponse(server: string, request: Buffer, message: Buffer): DnsResponse {
  const sections = decodeSections(message);
  if (sections === undefined || !isCompleteResponse(message, request))
    throw createResponseError(server, 'a malformed response');
  const flags = message.readUInt16BE(headerOffsets.flags);
  const code = flags & 0xf;
  const isAuthoritative = (flags & AUTHORITATIVE_ANSWER) !== 0;
  return { ...sections, message, isAuthoritative, rcode: rcodes[code] ?? `code ${code}` };
}

function isCompleteResponse(message: Buffer, request: Buffer): boolean {
  const { id, flags } = headerOffsets;
  const hasSameId = message.readUInt16BE(id) === request.readUInt16BE(id);
  return hasSameId && (message.readUInt16BE(flags) & (responseFlag | TRUNCATED_RESPONSE)) === responseFlag;
}

function createResponseError(server: string, response: string): LockstepError {
  return new LockstepError('unavailable', `the DNS server ${server} sent ${response}; check its address and port`);
}

/** Omits the error's message, which can reveal the address that a name resolves to. */
function formatErrorCode(error: unknown): string {
  return error instanceof Error && 'code' in error ? ` (${String(error.code)})` : '';
}
