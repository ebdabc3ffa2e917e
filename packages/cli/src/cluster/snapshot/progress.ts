import type { Terminal } from '../../program/terminal.ts';

/** Interval between progress lines. A short transfer prints none. */
const progressIntervalMs = 5_000;

export interface Progress extends Disposable {
  readonly add: (bytes: number) => void;
  /** Yields the chunks unchanged, and adds their sizes. */
  readonly count: (chunks: AsyncIterable<Uint8Array>) => AsyncGenerator<Uint8Array>;
}

export interface ProgressOptions {
  readonly totalBytes?: number;
  /** Printed instead of the sizes once all of `totalBytes` have been transferred. */
  readonly nextStep?: string;
  readonly intervalMs?: number;
}

/** Prints the progress of a transfer to standard error, such as `uploading: 120 of 1024 MiB (10 s)`, until disposed. */
export function startProgress(
  terminal: Pick<Terminal, 'printError'>,
  step: string,
  { totalBytes = Number.POSITIVE_INFINITY, nextStep = step, intervalMs = progressIntervalMs }: ProgressOptions = {},
): Progress {
  const startMs = performance.now();
  const total = Number.isFinite(totalBytes) ? ` of ${toMebibytes(totalBytes)}` : '';
  let doneBytes = 0;
  const timer = setInterval(() => {
    const status = doneBytes < totalBytes ? `${step}: ${toMebibytes(doneBytes)}${total} MiB` : nextStep;
    terminal.printError(`${status} (${Math.round((performance.now() - startMs) / 1_000)} s)\n`);
  }, intervalMs);
  return {
    add: (bytes) => {
      doneBytes += bytes;
    },
    count: async function* (chunks) {
      for await (const chunk of chunks) {
        doneBytes += chunk.length;
        yield chunk;
      }
    },
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

function toMebibytes(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}
