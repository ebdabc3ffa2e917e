// Limits of the CLI's input. A cluster file has the limits of YAML. Other files have the client's `inputBytesMax`.
import { createLocalError } from './failure.ts';

const MiB = 1024 * 1024;

/** Maximum size of a field, or of one resource of a cluster file in JSON. A node refuses a larger request. */
export const requestBytesMax: number = 1.5 * MiB;

/**
 * Checks the size that a text has in UTF-8.
 *
 * @param source - Names the text in the error.
 */
export function requireSizeWithin(text: string, bytesMax: number, source: string): void {
  if (Buffer.byteLength(text) <= bytesMax) return;
  const limit = bytesMax < MiB ? `${bytesMax / 1024} KiB` : `${bytesMax / MiB} MiB`;
  throw createLocalError(`${source} is larger than the limit of ${limit}`);
}
