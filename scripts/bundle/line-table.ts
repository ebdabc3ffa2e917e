const base64Digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const digitValues = Int8Array.from({ length: 128 }, (_, code) => base64Digits.indexOf(String.fromCharCode(code)));

/**
 * Converts the `mappings` of a source map (ECMA-426) to a table that a process can search without decoding it. Decoding
 * the server's source map would block the event loop at the first stack trace.
 *
 * @returns Sorted rows of four numbers, counted from 0: the line and the column in the chunk, the index of the source
 * file, and its line. A row applies until the next one.
 */
export function buildLineTable(mappings: string): Uint32Array {
  let offset = 0;
  const isAtNumber = (): boolean => offset < mappings.length && mappings[offset] !== ',' && mappings[offset] !== ';';
  const readNumber = (): number => {
    let value = 0;
    for (let shift = 0; isAtNumber(); shift += 5) {
      const digit = digitValues[mappings.charCodeAt(offset++)] ?? 0;
      value |= (digit & 31) << shift;
      if (digit < 32) break;
    }
    return value & 1 ? -(value >>> 1) : value >>> 1;
  };
  const rows: number[] = [];
  let line = 0;
  let column = 0;
  let source = 0;
  let sourceLine = 0;
  while (offset < mappings.length) {
    column += readNumber();
    source += readNumber();
    sourceLine += readNumber();
    if (source !== rows.at(-2) || sourceLine !== rows.at(-1)) rows.push(line, column, source, sourceLine);
    while (isAtNumber()) offset += 1;
    if (mappings[offset++] === ';') {
      line = line + 1;
      column = 0;
    }
  }
  return Uint32Array.from(rows);
}
