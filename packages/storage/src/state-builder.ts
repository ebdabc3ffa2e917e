import { rm } from 'node:fs/promises';
import type { SnapshotHeader } from './snapshot-file.ts';
import type { BuildSettings, StateBuilderCalls } from './state-builder-main.ts';
import type { StateMetadata } from './state-metadata.ts';
import { StorageThread } from './storage-thread.ts';

/** Maximum bytes of a snapshot that wait for the thread that builds its database. Enough to keep that thread busy. */
const builderQueueBytesMax = 4 * 1024 * 1024;

/** An unused database directory in the state directory. */
export interface NewDatabase {
  readonly number: number;
  readonly path: string;
  readonly clusterId: string;
}

/**
 * Builds a database from the bytes of a snapshot file as they arrive, in its own thread. Works on a sealed node.
 *
 * Call `write` for each chunk, then `verify` and `commit`. After any error, call `discard`.
 * The database is unused until `setCurrentDatabase` names it, and the next start deletes it otherwise.
 */
export class StateBuilder {
  readonly #path: string;
  readonly #thread = new StorageThread<StateBuilderCalls>(new URL('./state-builder-main.ts', import.meta.url));
  /** Resolves once the thread has handled every queued call. */
  #idle: Promise<void> = Promise.resolve();
  readonly #queued: { readonly bytes: number; readonly handled: Promise<void> }[] = [];
  #queuedBytes = 0;
  #failure: { readonly error: unknown } | undefined;

  constructor(settings: BuildSettings) {
    this.#path = settings.path;
    this.#track(this.#thread.call('begin', settings));
  }

  /**
   * Queues the next bytes, and waits only if the queue is full. Throws if earlier bytes were invalid or not written.
   */
  async write(chunk: Uint8Array): Promise<void> {
    this.#throwIfFailed();
    // Copy the chunk, because a message to the thread would contain all of its underlying buffer.
    this.#track(this.#thread.call('write', new Uint8Array(chunk)));
    this.#queued.push({ bytes: chunk.length, handled: this.#idle });
    this.#queuedBytes += chunk.length;
    while (this.#queuedBytes > builderQueueBytesMax) {
      const oldest = this.#queued.shift();
      this.#queuedBytes -= oldest?.bytes ?? 0;
      await oldest?.handled;
    }
    this.#throwIfFailed();
  }

  /** Makes the thread forget the keys. The values are then not verified. */
  dropKeys(): void {
    this.#track(this.#thread.call('dropKeys', undefined));
  }

  /**
   * Verifies the complete snapshot and returns its header, with the digest of the records if it could be computed.
   *
   * @param id - The file's ID, if it is known.
   * @throws {LockstepError} `invalid-input` if the file is malformed, truncated or does not match `id`. With keys,
   * `corrupt` if a value fails to decrypt or the digest does not match.
   */
  async verify(id: string | undefined): Promise<SnapshotHeader> {
    await this.#idle;
    this.#throwIfFailed();
    return this.#thread.call('verify', id);
  }

  /** Writes the metadata, closes the database and makes it durable. */
  async commit(metadata: StateMetadata): Promise<void> {
    await this.#thread.call('commit', metadata);
    await this.#thread.stop();
  }

  /** Stops the thread and deletes the database. */
  async discard(): Promise<void> {
    // If the thread has failed, the binding has already closed its handle.
    await this.#thread.call('destroy', undefined).catch(() => undefined);
    await this.#thread.stop();
    await rm(this.#path, { recursive: true, force: true });
  }

  #track(call: Promise<void>): void {
    this.#idle = call.catch((error: unknown) => {
      this.#failure ??= { error };
    });
  }

  #throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}

/** Builds a durable database from a snapshot's bytes, or leaves nothing. Throws the errors of `StateBuilder.verify`. */
export async function buildDatabase(options: {
  readonly path: string;
  readonly clusterId: string;
  readonly chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly metadata: StateMetadata;
}): Promise<void> {
  const { path, clusterId, chunks, metadata } = options;
  const builder = new StateBuilder({ path, clusterId });
  try {
    for await (const chunk of chunks) await builder.write(chunk);
    await builder.verify(undefined);
    await builder.commit(metadata);
  } catch (error) {
    await builder.discard();
    throw error;
  }
}
