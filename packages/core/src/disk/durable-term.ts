import type { Term } from '@lockstep/contract/ids';
import type { PersistBatch } from '../raft/types.ts';

/** Tracks the highest Raft term that is durable on disk. Status reports to peers must not contain a higher term. */
export class PersistedTermTracker {
  #term: Term;
  readonly #writing: { readonly sequence: number; readonly term: Term }[] = [];

  constructor(stored: Term) {
    this.#term = stored;
  }

  get term(): Term {
    return this.#term;
  }

  /** Records the term in a batch of Raft log changes that is about to be written. */
  writing(batch: PersistBatch | undefined): void {
    if (batch?.hardState === undefined || batch.hardState.term === this.#newest) return;
    this.#writing.push({ sequence: batch.sequence, term: batch.hardState.term });
  }

  /** Marks the batches up to `sequence` as durable. */
  written(sequence: number): void {
    while (this.#writing[0] !== undefined && this.#writing[0].sequence <= sequence) {
      this.#term = this.#writing[0].term;
      this.#writing.shift();
    }
  }

  get #newest(): Term {
    return this.#writing.at(-1)?.term ?? this.#term;
  }
}
