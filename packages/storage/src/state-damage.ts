import { closeSync, existsSync, fsyncSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';

const damagedName = 'damaged';

/** A file that records why the state is corrupt. It remains until a peer's snapshot replaces the state. */
export class StateDamage {
  readonly #path: string;
  #why: string | undefined;

  constructor(directory: string) {
    this.#path = join(directory, damagedName);
    if (existsSync(this.#path)) this.#why = readFileSync(this.#path, 'utf8').trim() || 'detected in an earlier run';
  }

  /** Reason that the state is corrupt, or undefined if no corruption was detected. */
  get why(): string | undefined {
    return this.#why;
  }

  /** Durably marks the state as corrupt. Returns false if it was already marked. */
  found(why: string): boolean {
    if (this.#why !== undefined) return false;
    this.#why = why;
    const file = openSync(this.#path, 'w', 0o600);
    try {
      writeSync(file, `${why}\n`);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
    return true;
  }

  /** Removes the marker. Call only after a valid state has been durably installed. */
  mended(): void {
    rmSync(this.#path, { force: true });
    this.#why = undefined;
  }

  requireNone(): void {
    if (this.#why !== undefined) throw damagedState(this.#why);
  }
}

/** Marks a missing state as corrupt, so that its empty replacement is not mistaken for the state of a new node. */
export async function markGone(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  new StateDamage(directory).found('the state is missing from its directory');
}

/** Builds the `unavailable` error that clients receive while the state is corrupt. */
export function damagedState(why: string, cause?: unknown): LockstepError {
  return new LockstepError(
    'unavailable',
    `this node's copy of the state is corrupt (${why}) and is being replaced from a peer; try another node`,
    { cause },
  );
}
