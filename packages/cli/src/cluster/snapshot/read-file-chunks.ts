import { createReadStream } from 'node:fs';

/**
 * Yields a file's contents, and opens the file only when the first chunk is requested. A rejected upload never reads
 * its body, so a plain read stream would stay open, and an error on it would crash the process.
 */
export async function* readFileChunks(file: string): AsyncGenerator<Uint8Array> {
  const chunks: AsyncIterable<Buffer> = createReadStream(file, { highWaterMark: 256 * 1024 });
  yield* chunks;
}
