import type { ErrorCode, ErrorSubcode } from './client.ts';

/** Returns the Lockstep error code from the google.rpc.ErrorInfo in a `grpc-status-details-bin` trailer, if any. */
export function decodeErrorCode(details: Buffer): ErrorCode | undefined {
  for (const info of findDetails(details, 'ErrorInfo')) {
    const fields = new Map(decodeFields(info));
    if (fields.get(2)?.toString('utf8') === 'lockstep')
      return fields.get(1)?.toString('utf8').toLowerCase().replaceAll('_', '-') as ErrorCode | undefined;
  }
  return undefined;
}

/** Returns the subcode in the metadata of a google.rpc.ErrorInfo in the status details. */
export function decodeErrorSubcode(details: Buffer): ErrorSubcode | undefined {
  const entries = [...findDetails(details, 'ErrorInfo')]
    .flatMap((info) => decodeFields(info))
    .flatMap(([number, entry]) => (number === 3 ? [new Map(decodeFields(entry))] : []));
  return entries
    .find((entry) => entry.get(1)?.toString('utf8') === 'subcode')
    ?.get(2)
    ?.toString('utf8') as ErrorSubcode | undefined;
}

/** Returns the first invalid field named by a google.rpc.BadRequest in the status details. */
export function decodeInvalidField(details: Buffer): string | undefined {
  for (const badRequest of findDetails(details, 'BadRequest')) {
    const [violation] = decodeFields(badRequest);
    const field = violation === undefined ? undefined : new Map(decodeFields(violation[1])).get(1);
    if (field !== undefined) return field.toString('utf8');
  }
  return undefined;
}

/** Returns the delay of a google.rpc.RetryInfo in the status details, in milliseconds. */
export function decodeRetryDelayMs(details: Buffer): number | undefined {
  for (const retryInfo of findDetails(details, 'RetryInfo')) {
    const duration = new Map(decodeFields(retryInfo)).get(1);
    if (duration === undefined) continue;
    const integers = new Map<number, number>();
    decodeFields(duration, integers);
    return (integers.get(1) ?? 0) * 1000 + Math.ceil((integers.get(2) ?? 0) / 1e6);
  }
  return undefined;
}

/** Yields the encoded status details of the given google.rpc type. */
function* findDetails(details: Buffer, type: string): Generator<Buffer> {
  for (const [number, any] of decodeFields(details)) {
    if (number !== 3) continue;
    const fields = new Map(decodeFields(any));
    if (fields.get(1)?.toString('utf8').endsWith(`/google.rpc.${type}`)) yield fields.get(2) ?? Buffer.alloc(0);
  }
}

/**
 * Returns the length-delimited fields of a protobuf message, and adds its varint fields to `integers`.
 * Stops at the first malformed or unsupported field.
 */
function decodeFields(bytes: Buffer, integers?: Map<number, number>): readonly (readonly [number, Buffer])[] {
  const fields: (readonly [number, Buffer])[] = [];
  let offset = 0;
  while (offset < bytes.length) {
    const key = readVarint();
    const value = readVarint();
    if (key % 8 === 0) {
      integers?.set(key / 8, value);
      continue;
    }
    if (key % 8 !== 2 || offset + value > bytes.length) break;
    fields.push([Math.floor(key / 8), bytes.subarray(offset, offset + value)]);
    offset += value;
  }
  return fields;

  function readVarint(): number {
    let value = 0;
    for (let scale = 1; offset < bytes.length; scale *= 0x80) {
      const byte = bytes[offset++] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return value;
  }
}
