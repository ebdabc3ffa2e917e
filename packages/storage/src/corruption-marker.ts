import { closeSync, existsSync, fsyncSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';

const markerFileName = 'damaged';

/** A file that records why the state is corrupt. It remains until the state is replaced or rebuilt. */
export class CorruptionMarker {
  readonly #path: string;
  #reason: string | undefined;

  constructor(directory: string) {
    this.#path = join(directory, markerFileName);
    if (existsSync(this.#path)) this.#reason = readFileSync(this.#path, 'utf8').trim() || 'detected in an earlier run';
  }

  /** Reason that the state is corrupt, or undefined if no corruption was detected. */
  get reason(): string | undefined {
    return this.#reason;
  }

  /** Durably marks the state as corrupt. Returns false if it was already marked. */
  mark(reason: string): boolean {
    if (this.#reason !== undefined) return false;
    this.#reason = reason;
    const file = openSync(this.#path, 'w', 0o600);
    try {
      writeSync(file, `${reason}\n`);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
    syncDirectory(dirname(this.#path));
    return true;
  }

  /** Deletes the file that marks the state as corrupt. Call only after a valid state has been durably installed. */
  clear(): void {
    rmSync(this.#path, { force: true });
    this.#reason = undefined;
  }
}

/**
 * Records a missing state database as corruption. Otherwise the node would start with an empty database and appear to
 * be new.
 */
export async function markMissingStateAsCorrupt(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  new CorruptionMarker(directory).mark('the state is missing from its directory');
}

/**
 * Builds the `unavailable` error that clients receive while the state is corrupt.
 *
 * @param options.remedy - The next step. Only the node knows whether it can repair the state.
 */
export function createCorruptStateError(
  reason: string,
  options: { readonly cause?: unknown; readonly remedy?: string | undefined } = {},
): LockstepError {
  const { cause, remedy = 'try another node, or run lockstep status for the next step' } = options;
  return new LockstepError('unavailable', `this node's copy of the state is corrupt (${reason}); ${remedy}`, { cause });
}

function syncDirectory(path: string): void {
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
