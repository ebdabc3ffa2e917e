// Limits of the CLI's input. A cluster file has the limits of YAML. Other files have the client's `inputBytesMax`.
import { createLocalError } from './failure.ts';

const MiB = 1024 * 1024;

/** Maximum tokens of a secret in YAML. The largest secret that a node accepts has about half as many. */
export const secretYamlTokensMax = 200_000;
/** Maximum size of a field, or of one resource of a cluster file in JSON. A node refuses a larger request. */
export const requestBytesMax: number = 1.5 * MiB;
/** Maximum size of the log that `debug` searches. */
export const logFileBytesMax: number = 64 * MiB;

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
