import { randomUUID } from 'node:crypto';
import type { OpenSnapshot, SnapshotRecipient } from '@lockstep/core/port';
import type { StateView } from './state-view.ts';

export interface SnapshotSenderOptions {
  readonly openView: (purpose: string) => Promise<StateView>;
  /** Called when a snapshot cannot be opened, or closes before its reader has all of it. */
  readonly onFailure: (error: unknown) => void;
}

interface Outgoing {
  readonly id: string;
  readonly view: StateView;
  /** Size in bytes, once it is known. */
  bytes: number | undefined;
  /** Whether the reader needs no more data, so that closing the view is no failure. */
  isDone: boolean;
}

/** Serves views of the state to peers as Raft snapshots. Values stay encrypted, so this works on a sealed node. */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #snapshots = new Set<Outgoing>();
  #isClosed = false;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  /** Implements `StateMachine.takeSnapshot`. */
  open(reader: SnapshotRecipient, done: (snapshot: OpenSnapshot | undefined) => void): void {
    this.#open(reader).then(done, (error: unknown) => {
      this.#report(error);
      done(undefined);
    });
  }

  /** Implements `StateMachine.readSnapshot`. */
  read(
    { id, offset, bytesMax }: { readonly id: string; readonly offset: number; readonly bytesMax: number },
    done: (chunk: { readonly data: Uint8Array; readonly total: number } | undefined) => void,
  ): void {
    const outgoing = [...this.#snapshots].find((candidate) => candidate.id === id);
    if (outgoing === undefined) return done(undefined);
    outgoing.view.read(offset, bytesMax).then(
      ({ data, end }) => {
        outgoing.bytes ??= end?.bytes;
        outgoing.isDone = end !== undefined;
        done({ data, total: outgoing.bytes ?? Math.max(outgoing.view.estimatedBytes, offset + data.length + 1) });
      },
      // A failed read closes the view, which reports the error.
      () => done(undefined),
    );
  }

  /** Stops reporting failures. Call before the views are closed for a shutdown. */
  close(): void {
    this.#isClosed = true;
  }

  async #open(reader: SnapshotRecipient): Promise<OpenSnapshot> {
    const view = await this.#options.openView(`sending a snapshot to node ${reader.node}`);
    view.signal.throwIfAborted();
    const id = randomUUID();
    const outgoing: Outgoing = { id, view, bytes: undefined, isDone: false };
    this.#snapshots.add(outgoing);
    view.signal.addEventListener('abort', () => {
      this.#snapshots.delete(outgoing);
      if (!outgoing.isDone) this.#report(view.signal.reason);
    });
    const close = (): void => {
      outgoing.isDone = true;
      void view.close();
    };
    return { id, index: view.header.applied, isOpen: () => !view.signal.aborted, close };
  }

  #report(error: unknown): void {
    if (!this.#isClosed) this.#options.onFailure(error);
  }
}
