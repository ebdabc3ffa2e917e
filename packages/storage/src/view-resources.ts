import type { KeyObject } from 'node:crypto';
import type { DigestKeys } from './digest-verifier.ts';
import type { StateViewCalls } from './state-view-main.ts';
import { StorageThread } from './storage-thread.ts';

/** How long a thread waits for the next view. It covers the interval of the recent snapshots of `lockstep up`. */
const spareViewThreadMs = 60_000;
/**
 * Bytes of snapshots after which a thread is replaced. Its heap has the limits of the node's, so it would otherwise
 * collect its garbage only after hundreds of MiB.
 */
const viewThreadBytesMax = 64 * 1024 * 1024;
/** The garbage of opening a view, which counts toward `viewThreadBytesMax`. */
const viewOverheadBytes = 2 * 1024 * 1024;

export type ViewThread = StorageThread<StateViewCalls>;

/**
 * What one view leaves to the next: its thread, whose start takes longer than a small snapshot, and the runs that it
 * has verified (see verified-runs.ts).
 */
export class ViewResources {
  #spare: { readonly thread: ViewThread; readonly timer: NodeJS.Timeout } | undefined;
  #verified: { readonly hashKey: KeyObject; readonly versions: string; readonly runs: Uint8Array } | undefined;
  #stopping: Promise<unknown> = Promise.resolve();
  readonly #encodedBytes = new WeakMap<ViewThread, number>();
  readonly #spareMs: number;

  constructor(spareMs: number = spareViewThreadMs) {
    this.#spareMs = spareMs;
  }

  takeThread(): ViewThread {
    const spare = this.#takeSpare();
    if (spare?.isRunning === true) return spare;
    return new StorageThread<StateViewCalls>(new URL('./state-view-main.ts', import.meta.url));
  }

  /** Accepts a thread that has encoded `bytes` and closed its view. Keeps it instead of any other, or ends it. */
  returnThread(thread: ViewThread, bytes: number): void {
    const totalBytes = (this.#encodedBytes.get(thread) ?? 0) + viewOverheadBytes + bytes;
    if (totalBytes > viewThreadBytesMax) return this.#stop(thread);
    this.#encodedBytes.set(thread, totalBytes);
    this.#stopSpare();
    this.#spare = { thread, timer: setTimeout(() => this.#stopSpare(), this.#spareMs).unref() };
  }

  /** Returns the runs that were verified with `keys`, if any. */
  getRuns(keys: DigestKeys): Uint8Array | undefined {
    const verified = this.#verified;
    return verified?.hashKey === keys.hashKey && verified.versions === listVersions(keys) ? verified.runs : undefined;
  }

  keepRuns(keys: DigestKeys, runs: Uint8Array): void {
    this.#verified = { hashKey: keys.hashKey, versions: listVersions(keys), runs };
  }

  /** Forgets the runs, and ends the thread, whose garbage may hold keys and values. Never rejects. */
  async clear(): Promise<void> {
    this.#verified = undefined;
    this.#stopSpare();
    await this.#stopping;
  }

  #stopSpare(): void {
    const thread = this.#takeSpare();
    if (thread !== undefined) this.#stop(thread);
  }

  #stop(thread: ViewThread): void {
    this.#stopping = Promise.allSettled([this.#stopping, thread.stop()]).then(() => undefined);
  }

  #takeSpare(): ViewThread | undefined {
    const spare = this.#spare;
    this.#spare = undefined;
    clearTimeout(spare?.timer);
    return spare?.thread;
  }
}

function listVersions({ values }: DigestKeys): string {
  return [...values.byVersion.keys()].join();
}
