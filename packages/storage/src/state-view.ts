import { assert, LockstepError } from '@lockstep/contract/errors';
import type { DigestKeys } from './digest-verifier.ts';
import type { DiskReservation } from './disk-budget.ts';
import { viewStallTimeoutMs } from './limits.ts';
import type { SnapshotHeader } from './snapshot-file.ts';
import type { SnapshotBlock, StateViewReaderOptions } from './state-view-reader.ts';
import type { ViewResources, ViewThread } from './view-resources.ts';

export type { SnapshotBlock, SnapshotSummary } from './state-view-reader.ts';

/**
 * Disk space that a view reserves, as a fraction of the state's size and at most. It covers the values that are
 * overwritten and the log that is held while the view is open. The view may use more while the disk has space.
 */
const viewReservedRatio = 0.05;
const viewReservedBytesMax = 256 * 1024 * 1024;

export interface StateViewOptions extends StateViewReaderOptions {
  /** Directory of a database that this process has open. Close the view before the database. */
  readonly path: string;
  /** A noun phrase for error messages, such as "a backup". */
  readonly purpose: string;
  /** An empty reservation. The view resizes and releases it. */
  readonly reservation: DiskReservation;
  readonly resources: ViewResources;
  readonly keys: () => DigestKeys | undefined;
  readonly onCorruption: (error: LockstepError) => void;
  /** Called once the view no longer uses the database. */
  readonly onClosed: () => void;
}

/**
 * The state at one log index, readable as the bytes of a snapshot file (see snapshot-file.ts). No file is written: a
 * thread encodes and verifies a snapshot of the database as it is read. Values stay encrypted.
 *
 * An open view keeps overwritten values on disk. It therefore closes itself if its reader stalls or the disk is almost
 * full. It also closes if the data is corrupt or the state is replaced.
 */
export class StateView {
  readonly #options: StateViewOptions;
  readonly #thread: ViewThread;
  readonly #controller = new AbortController();
  #opened: { readonly header: SnapshotHeader; readonly estimatedBytes: number } | undefined;
  #block: SnapshotBlock | undefined;
  #readAhead: { readonly offset: number; readonly block: Promise<SnapshotBlock> } | undefined;
  /** End of the furthest read. Only a read beyond it counts as progress. */
  #progressOffset = 0;
  #encodedBytes = 0;
  #stallTimer: NodeJS.Timeout | undefined;
  #closing: Promise<void> | undefined;
  /** The keys that the thread has. */
  #keys: DigestKeys | undefined;
  /** Whether the next view may use this one's thread and runs. */
  #isReusable = true;

  /** Use `StateDb.openView`. */
  constructor(options: StateViewOptions) {
    this.#options = options;
    this.#thread = options.resources.takeThread();
    const { signal } = options.reservation;
    signal.addEventListener('abort', () => void this.close(signal.reason));
  }

  /** Fixes the view's index. Called once, by `StateDb.openView`. */
  async open(): Promise<void> {
    const { path, clusterId, checksLookups, reservation, resources, keys } = this.#options;
    try {
      this.#opened = await this.#thread.call('open', { path, clusterId, checksLookups });
      this.signal.throwIfAborted();
      reservation.resize(Math.min(viewReservedBytesMax, Math.ceil(this.estimatedBytes * viewReservedRatio)));
      // Read the keys only now, so that they include every version that the view's values use.
      this.#keys = keys();
      // The scrub decrypts every record.
      const runs = this.#keys === undefined || checksLookups ? undefined : resources.getRuns(this.#keys);
      await this.#thread.call('useKeys', { keys: this.#keys, runs });
      this.signal.throwIfAborted();
      this.restartStallTimer(viewStallTimeoutMs);
    } catch (error) {
      throw this.#fail(error);
    }
  }

  get header(): SnapshotHeader {
    assert(this.#opened !== undefined, 'a view has a header once it is open');
    return this.#opened.header;
  }

  /** Approximate size of the file. The true size can be larger or smaller. */
  get estimatedBytes(): number {
    return this.#opened?.estimatedBytes ?? 0;
  }

  /** Aborts when the view closes. The reason is a `LockstepError`. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * Reads the next bytes of the file: about a megabyte, or one large record. Start at offset 0, and stop at the result
   * that has `end`. An earlier offset may be read again. The data is empty only at the end of the file.
   *
   * @throws {LockstepError} The reason for which the view closed, or `invalid-input` if `offset` skips unread bytes.
   * Corruption may be detected only by the last read.
   */
  async read(offset: number, bytesMax: number = Number.POSITIVE_INFINITY): Promise<SnapshotBlock> {
    this.signal.throwIfAborted();
    const block = await this.#loadBlock(offset).catch((error: unknown) => {
      throw this.#fail(error);
    });
    this.signal.throwIfAborted();
    const start = offset - block.offset;
    const data = block.data.subarray(start, start + bytesMax);
    if (offset + data.length > this.#progressOffset) {
      this.#progressOffset = offset + data.length;
      this.#stallTimer?.refresh();
    }
    return { offset, data, end: start + data.length >= block.data.length ? block.end : undefined };
  }

  /** Treats all bytes as unread, and from now on closes the view after `timeoutMs` without progress. */
  restartStallTimer(timeoutMs: number): void {
    clearTimeout(this.#stallTimer);
    this.#progressOffset = 0;
    const message = `stopped ${this.#options.purpose}: its reader made no progress for ${Math.round(timeoutMs / 1000)}s`;
    this.#stallTimer = setTimeout(() => void this.close(new LockstepError('unavailable', message)), timeoutMs).unref();
  }

  /** Makes the thread forget the keys. The remaining records are not verified. */
  dropKeys(): void {
    this.#keys = undefined;
    this.#isReusable = false;
    this.#thread.call('dropKeys', undefined).catch((error: unknown) => this.close(error));
  }

  /** Closes the view, and leaves nothing to the next one. */
  discard(reason: LockstepError): Promise<void> {
    this.#isReusable = false;
    return this.close(reason);
  }

  /** Closes the view. Never rejects, and may be called again. */
  close(reason: unknown = new LockstepError('unavailable', `${this.#options.purpose} has ended`)): Promise<void> {
    this.#closing ??= this.#release();
    this.#controller.abort(reason);
    return this.#closing;
  }

  async #release(): Promise<void> {
    clearTimeout(this.#stallTimer);
    this.#options.reservation.release();
    // If the thread has failed, the binding has already closed its handle.
    const runs = await this.#thread.call('close', undefined).catch(() => {
      this.#isReusable = false;
      return undefined;
    });
    const { resources } = this.#options;
    if (this.#isReusable && runs !== undefined && this.#keys !== undefined) resources.keepRuns(this.#keys, runs);
    this.#keys = undefined;
    if (this.#isReusable) resources.returnThread(this.#thread, this.#encodedBytes);
    else await this.#thread.stop();
    this.#options.onClosed();
  }

  async #loadBlock(offset: number): Promise<SnapshotBlock> {
    const cached = this.#block;
    if (cached !== undefined && offset >= cached.offset && offset < cached.offset + cached.data.length) return cached;
    const block = await (this.#readAhead?.offset === offset ? this.#readAhead.block : this.#requestBlock(offset));
    this.#block = block;
    const next = block.offset + block.data.length;
    if (block.end === undefined && !this.signal.aborted && this.#readAhead?.offset !== next) {
      this.#readAhead = { offset: next, block: this.#requestBlock(next) };
      // The read that needs this block reports its error.
      this.#readAhead.block.catch(() => undefined);
    }
    return block;
  }

  /**
   * Copies a block into this thread's memory, and frees the original at once. Until a collection, the originals would
   * fill the glibc arena of each view's thread in turn, and the arenas would keep that memory.
   */
  async #requestBlock(offset: number): Promise<SnapshotBlock> {
    const block = await this.#thread.call('read', offset);
    const data = Buffer.from(block.data);
    block.data.buffer.transfer(0);
    this.#encodedBytes += data.length;
    return { ...block, data };
  }

  /** Closes the view because of `error`, and returns the first reason for which it closed. */
  #fail(error: unknown): unknown {
    if (this.signal.aborted) return this.signal.reason;
    this.#isReusable = false;
    void this.close(error);
    if (error instanceof LockstepError && error.code === 'corrupt') this.#options.onCorruption(error);
    return error;
  }
}
