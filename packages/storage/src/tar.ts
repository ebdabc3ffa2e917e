export const tarBlockBytes = 512;

/** Builds a tar archive in memory. Names must be at most 100 ASCII characters. Only the owner can read the files. */
export function createTarArchive(files: ReadonlyMap<string, string>, modifiedMs: number): Buffer {
  const entries = [...files].flatMap(([name, text]) => {
    const body = Buffer.from(text);
    return [tarHeader(name, body.length, modifiedMs), body, Buffer.alloc(padToBlock(body.length) - body.length)];
  });
  return Buffer.concat([...entries, Buffer.alloc(2 * tarBlockBytes)]);
}

export function padToBlock(bytes: number): number {
  return Math.ceil(bytes / tarBlockBytes) * tarBlockBytes;
}

/** Builds a ustar header (POSIX.1-2017, pax). Sizes of 8 GiB or more use GNU tar's base-256 encoding. */
export function tarHeader(name: string, bytes: number, modifiedMs = 0): Buffer {
  const header = Buffer.alloc(tarBlockBytes);
  const octal = (value: number, offset: number, digits: number): void => {
    header.write(value.toString(8).padStart(digits, '0'), offset, 'latin1');
  };
  header.write(name, 0, 'latin1');
  octal(0o600, 100, 7);
  octal(0, 108, 7);
  octal(0, 116, 7);
  if (bytes < 8 ** 11) octal(bytes, 124, 11);
  else {
    header[124] = 0x80;
    header.writeBigUInt64BE(BigInt(bytes), 128);
  }
  octal(Math.floor(modifiedMs / 1000), 136, 11);
  header.fill(' ', 148, 156);
  header.write('0', 156, 'latin1');
  header.write('ustar\0' + '00', 257, 'latin1');
  octal(
    header.reduce((sum, byte) => sum + byte, 0),
    148,
    6,
  );
  header[154] = 0;
  return header;
}
