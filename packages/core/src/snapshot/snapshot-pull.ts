import type { NodeId } from '@lockstep/contract/ids';
import type { SnapshotDownloader } from '../peers/snapshot-transfer.ts';
import type { StateMachine } from '../port.ts';

/**
 * Maximum consecutive failed attempts to download a snapshot. The count resets when the leader announces a snapshot
 * again.
 */
export const snapshotPullAttemptsMax = 5;
/** Idle timeout of a snapshot download: several round trips on a slow link. */
export const snapshotPullIdleTimeoutMs = 5000;
/** Delay before a failed snapshot download is retried. */
export const snapshotPullRetryMs = 500;

export interface SnapshotPullOptions {
  readonly pull: SnapshotDownloader;
  readonly machine: Pick<StateMachine, 'receiveSnapshot' | 'receivedBytes'>;
  /** Calls `run` once after `ms`. Returns a function that cancels the timer. */
  readonly setTimer: (ms: number, run: () => void) => () => void;
}

export interface SnapshotDownload {
  readonly cancel: () => void;
  /** Ends the download at its next failure, or at once if it has received nothing since its last failure. */
  readonly stopRetrying: () => void;
}

/**
 * Downloads the missing bytes of a snapshot into the state machine, one chunk at a time. The transport verifies
 * checksums. A failed or idle download resumes at its last offset, and progress resets the retry count.
 *
 * @param done - Called once unless cancelled, with true if the snapshot is complete.
 */
export function startSnapshotPull(
  options: SnapshotPullOptions,
  source: { readonly from: NodeId; readonly id: string },
  done: (ok: boolean) => void,
): SnapshotDownload {
  const pull = new SnapshotPull(options, source, done);
  pull.begin();
  return { cancel: () => pull.cancel(), stopRetrying: () => pull.stopRetrying() };
}

type State =
  | { readonly step: 'pulling' | 'storing'; readonly attempt: Attempt }
  | { readonly step: 'waiting' }
  | { readonly step: 'over' };

/** One download attempt. Callbacks check that their attempt is still the current one, and are ignored otherwise. */
interface Attempt {
  cancel: () => void;
  /** Set if the stream ended while a chunk was being stored. */
  end?: { readonly error: Error | undefined };
}

class SnapshotPull {
  readonly #options: SnapshotPullOptions;
  readonly #source: { readonly from: NodeId; readonly id: string };
  readonly #done: (ok: boolean) => void;
  #state: State = { step: 'waiting' };
  #stopTimer: () => void = () => undefined;
  #failures = 0;
  #attemptsMax = snapshotPullAttemptsMax;

  constructor(
    options: SnapshotPullOptions,
    source: { readonly from: NodeId; readonly id: string },
    done: (ok: boolean) => void,
  ) {
    this.#options = options;
    this.#source = source;
    this.#done = done;
  }

  begin(): void {
    const { pull, machine } = this.#options;
    const { from, id } = this.#source;
    const attempt: Attempt = { cancel: () => undefined };
    this.#state = { step: 'pulling', attempt };
    this.#startIdleTimer(attempt);
    const { cancel } = pull(from, id, machine.receivedBytes(id), {
      onChunk: (data, offset, total, next) => this.#store(attempt, { data, offset, total, next }),
      onEnd: (error) => this.#handleEnd(attempt, error),
    });
    attempt.cancel = cancel;
    // Cancel the download if a callback already ended this attempt before `pull` returned.
    if (!this.#isCurrent(attempt)) cancel();
  }

  cancel(): void {
    const { step } = this.#state;
    if (step === 'over') return;
    this.#stopAttempt();
    this.#state = { step: 'over' };
  }

  stopRetrying(): void {
    this.#attemptsMax = 1;
    if (this.#failures > 0 && this.#state.step !== 'over') this.#end(false);
  }

  #store(
    attempt: Attempt,
    chunk: { readonly data: Uint8Array; readonly offset: number; readonly total: number; readonly next: () => void },
  ): void {
    if (!this.#isCurrent(attempt) || this.#state.step !== 'pulling') return;
    const { machine } = this.#options;
    const { id } = this.#source;
    if (chunk.offset !== machine.receivedBytes(id)) {
      this.#handleFailure();
      return;
    }
    // Stop the idle timer while the chunk is written, so that a slow local disk does not cause a timeout.
    this.#stopTimer();
    this.#state = { step: 'storing', attempt };
    machine.receiveSnapshot({ id, offset: chunk.offset, data: chunk.data, total: chunk.total }, (ok) => {
      if (!this.#isCurrent(attempt) || this.#state.step !== 'storing') return;
      if (!ok) {
        this.#end(false);
        return;
      }
      this.#failures = 0;
      this.#state = { step: 'pulling', attempt };
      if (attempt.end !== undefined) return this.#handleEnd(attempt, attempt.end.error);
      this.#startIdleTimer(attempt);
      chunk.next();
    });
  }

  #handleEnd(attempt: Attempt, error: Error | undefined): void {
    if (!this.#isCurrent(attempt)) return;
    if (this.#state.step === 'storing') attempt.end = { error };
    else if (error === undefined) this.#end(true);
    else this.#handleFailure();
  }

  #handleFailure(): void {
    this.#stopAttempt();
    this.#failures++;
    if (this.#failures >= this.#attemptsMax) {
      this.#end(false);
      return;
    }
    this.#state = { step: 'waiting' };
    this.#stopTimer = this.#options.setTimer(snapshotPullRetryMs, () => this.begin());
  }

  #startIdleTimer(attempt: Attempt): void {
    this.#stopTimer = this.#options.setTimer(snapshotPullIdleTimeoutMs, () => {
      if (this.#isCurrent(attempt)) this.#handleFailure();
    });
  }

  #end(ok: boolean): void {
    this.cancel();
    this.#done(ok);
  }

  #stopAttempt(): void {
    this.#stopTimer();
    if (this.#state.step === 'pulling' || this.#state.step === 'storing') this.#state.attempt.cancel();
  }

  #isCurrent(attempt: Attempt): boolean {
    return (this.#state.step === 'pulling' || this.#state.step === 'storing') && this.#state.attempt === attempt;
  }
}
