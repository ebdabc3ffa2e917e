// Transaction signatures (RFC 8945).
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Secret } from '@lockstep/contract/secret';
import { encode } from 'dns-packet';
import { headerBytes, headerOffsets } from './decode-message.ts';
import { type DnsResponse, prefixLength } from './exchange.ts';
import { tsigFudgeSeconds } from './limits.ts';

export const tsigAlgorithms = ['hmac-sha256', 'hmac-sha384', 'hmac-sha512'] as const;
export type TsigAlgorithm = (typeof tsigAlgorithms)[number];

export interface TsigKey {
  /** A domain name without a final dot. */
  readonly tsigName: string;
  readonly tsigAlgorithm: TsigAlgorithm;
  /** The key's bytes, which a server's configuration shows in base64. */
  readonly tsigSecret: Secret;
}

export interface SignedRequest {
  readonly message: Buffer;
  readonly mac: Buffer;
}

/** The fields of a TSIG record (section 4.2), in wire format. */
interface TsigFields {
  /** Time Signed, in 48 bits, and Fudge. */
  readonly timers: Buffer;
  readonly mac: Buffer;
  readonly originalId: Buffer;
  /** Error, Other Len and Other Data. */
  readonly status: Buffer;
}

/** Class ANY and TTL 0. */
const classAndTtl = Buffer.from([0, 255, 0, 0, 0, 0]);
const tsigErrors: { readonly [code: number]: string } = { 16: 'BADSIG', 17: 'BADKEY', 18: 'BADTIME' };

/** Appends a TSIG record to a message (section 5.1). */
export function signRequest(key: TsigKey, unsigned: Buffer, nowMs: number): SignedRequest {
  const timers = Buffer.alloc(8);
  timers.writeUIntBE(Math.floor(nowMs / 1000), 0, 6);
  timers.writeUInt16BE(tsigFudgeSeconds, 6);
  const status = Buffer.alloc(4);
  const mac = computeMac(key, unsigned, { timers, status });
  const originalId = unsigned.subarray(0, 2);
  const data = Buffer.concat([encodeName(key.tsigAlgorithm), timers, prefixLength(mac), originalId, status]);
  const record = encode({ additionals: [{ type: 'TSIG', class: 'ANY', name: key.tsigName, data }] });
  const message = Buffer.concat([unsigned, record.subarray(headerBytes)]);
  addToAdditionalCount(message, 1);
  return { message, mac };
}

/** Reports whether `key` signed `response` recently, as the response to `request` (section 5.4). */
export function isResponseAuthentic(
  key: TsigKey,
  request: SignedRequest,
  response: DnsResponse,
  nowMs: number,
): boolean {
  const fields = parseTsigRecord(key, response);
  if (fields === undefined) return false;
  const unsigned = removeLastRecord(response);
  fields.originalId.copy(unsigned);
  const expected = computeMac(key, Buffer.concat([prefixLength(request.mac), unsigned]), fields);
  const isRecent = Math.abs(nowMs / 1000 - fields.timers.readUIntBE(0, 6)) <= fields.timers.readUInt16BE(6);
  return fields.mac.length === expected.length && timingSafeEqual(fields.mac, expected) && isRecent;
}

/** Returns why the server rejected a request's signature, such as `BADKEY`. Most such responses are not signed. */
export function findTsigError(key: TsigKey, response: DnsResponse): string | undefined {
  const code = parseTsigRecord(key, response)?.status.readUInt16BE() ?? 0;
  return code === 0 ? undefined : (tsigErrors[code] ?? `TSIG error ${code}`);
}

/** Returns undefined unless the last record is a well-formed TSIG record with the key's name and algorithm. */
function parseTsigRecord(key: TsigKey, { additionals }: DnsResponse): TsigFields | undefined {
  const record = additionals.at(-1);
  if (record?.type !== 'TSIG' || record.name !== key.tsigName.toLowerCase()) return undefined;
  const algorithm = encodeName(key.tsigAlgorithm);
  if (record.data.toString('latin1', 0, algorithm.length).toLowerCase() !== algorithm.toString('latin1'))
    return undefined;
  const data = record.data.subarray(algorithm.length);
  if (data.length < 10) return undefined;
  const macEnd = 10 + data.readUInt16BE(8);
  if (data.length < macEnd + 6) return undefined;
  return {
    timers: data.subarray(0, 8),
    mac: data.subarray(10, macEnd),
    originalId: data.subarray(macEnd, macEnd + 2),
    status: data.subarray(macEnd + 2),
  };
}

/** Authenticates `content` and the TSIG variables (section 4.3.3). */
function computeMac(key: TsigKey, content: Buffer, { timers, status }: Pick<TsigFields, 'timers' | 'status'>): Buffer {
  const variables = [encodeName(key.tsigName), classAndTtl, encodeName(key.tsigAlgorithm), timers, status];
  const hash = key.tsigAlgorithm.replace('hmac-', '');
  return createHmac(hash, key.tsigSecret.reveal()).update(content).update(Buffer.concat(variables)).digest();
}

/** Returns a copy without the last additional record. The other bytes, including compressed names, do not change. */
function removeLastRecord({ message, additionals }: DnsResponse): Buffer {
  const copy = Buffer.from(message.subarray(0, additionals.at(-1)?.offset));
  addToAdditionalCount(copy, -1);
  return copy;
}

function addToAdditionalCount(message: Buffer, difference: number): void {
  message.writeUInt16BE(message.readUInt16BE(headerOffsets.additionals) + difference, headerOffsets.additionals);
}

/** Encodes a name in the canonical wire format (RFC 4034, section 6.2). */
function encodeName(name: string): Buffer {
  const labels = [...name.toLowerCase().split('.'), ''];
  return Buffer.concat(labels.map((label) => Buffer.from([label.length, ...Buffer.from(label)])));
}
