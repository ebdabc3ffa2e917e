/** Returns the Lockstep error code from the google.rpc.ErrorInfo in a `grpc-status-details-bin` trailer, if any. */
export function codeOf(details: Buffer): string | undefined {
  for (const info of detailsOf(details, 'ErrorInfo')) {
    const members = new Map(membersOf(info));
    if (members.get(2)?.toString('utf8') === 'lockstep')
      return members.get(1)?.toString('utf8').toLowerCase().replaceAll('_', '-');
  }
  return undefined;
}

/** Returns the first invalid field named by a google.rpc.BadRequest in the status details. */
export function fieldOf(details: Buffer): string | undefined {
  for (const badRequest of detailsOf(details, 'BadRequest')) {
    const [violation] = membersOf(badRequest);
    const field = violation === undefined ? undefined : new Map(membersOf(violation[1])).get(1);
    if (field !== undefined) return field.toString('utf8');
  }
  return undefined;
}

/** Yields the encoded status details of the given google.rpc type. */
function* detailsOf(details: Buffer, type: string): Generator<Buffer> {
  for (const [number, any] of membersOf(details)) {
    if (number !== 3) continue;
    const members = new Map(membersOf(any));
    if (members.get(1)?.toString('utf8').endsWith(`/google.rpc.${type}`)) yield members.get(2) ?? Buffer.alloc(0);
  }
}

/** Decodes the length-delimited fields of a protobuf message. Stops at the first malformed or unsupported field. */
function membersOf(bytes: Buffer): readonly (readonly [number, Buffer])[] {
  const members: (readonly [number, Buffer])[] = [];
  let at = 0;
  while (at < bytes.length) {
    const key = varint();
    const value = varint();
    if (key % 8 === 0) continue;
    if (key % 8 !== 2 || at + value > bytes.length) break;
    members.push([Math.floor(key / 8), bytes.subarray(at, at + value)]);
    at += value;
  }
  return members;

  function varint(): number {
    let value = 0;
    for (let scale = 1; at < bytes.length; scale *= 0x80) {
      const byte = bytes[at++] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return value;
  }
}
