import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { waitAtMost } from '@lockstep/client/waits';
import type { Source, UnleasedValue } from '../sources/source.ts';
import { Debounce } from './debounce.ts';
import { debounceMsMax, quietPeriodMs } from './limits.ts';

/**
 * Time that the start of a program waits for its secrets to be read again.
 * During an outage, it starts with the known values.
 */
const rereadWaitMsMax = 1_000;

type Sources = ReadonlyMap<string, Pick<Source, 'path' | 'storedValue' | 'reread'>>;

/**
 * The values of KV secrets that one program may receive. Each source learns of a write at another time, so after a
 * change the snapshot reads all of them again, and advances once they have stopped changing.
 * It has no issued credential, and so delays no replacement of one.
 */
export class SecretSnapshot {
  readonly #sources: Sources;
  readonly #now: () => number;
  readonly #onChange: () => void;
  readonly #loop = new RefreshLoop({ action: 'collect changes', run: (signal) => this.#collect(signal) }, Infinity);
  #values: ReadonlyMap<string, UnleasedValue> = new Map();
  #debounce: Debounce | undefined;

  /**
   * @param sources - All sources of the program. The map may change.
   * @param onChange - Called when the snapshot has advanced in the background.
   */
  constructor(sources: Sources, now: () => number, onChange: () => void) {
    this.#sources = sources;
    this.#now = now;
    this.#onChange = onChange;
  }

  /** Returns undefined if the source's latest value applies. */
  get(key: string): UnleasedValue | undefined {
    return this.#values.get(key);
  }

  /** Call it after a source has changed, or was added or removed. */
  update(): void {
    const latest = this.#readLatest();
    this.#values = new Map([...latest].map(([key, value]) => [key, this.#values.get(key) ?? value]));
    if (!this.#hasSeveralSecrets() || this.#listChanged().length === 0) this.#values = latest;
    else if (this.#debounce === undefined) {
      this.#debounce = new Debounce();
      this.#loop.wake();
    }
  }

  /** If a secret has just been written, waits one quiet period for related writes. Returns whether it did. */
  async prepareFirstStart(signal: AbortSignal): Promise<boolean> {
    const delayMs = Math.max(0, ...[...this.#readLatest().values()].map((value) => this.#getQuietDelayMs(value)));
    if (delayMs === 0 || !this.#hasSeveralSecrets()) return false;
    await sleep(delayMs, undefined, { signal });
    if (await this.#reread(rereadWaitMsMax, signal)) this.#values = this.#readLatest();
    return true;
  }

  /** Adds the changes that no source has noticed yet, unless related writes may follow. */
  async prepareRestart(signal: AbortSignal): Promise<void> {
    const isQuiet = (value: UnleasedValue): boolean =>
      value.writtenMs !== undefined && this.#getQuietDelayMs(value) === 0;
    if ((await this.#reread(rereadWaitMsMax, signal)) && this.#listChanged().every(isQuiet))
      this.#values = this.#readLatest();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #collect(signal: AbortSignal): Promise<number> {
    await this.#reread(debounceMsMax, signal);
    const latest = this.#readLatest();
    const delayMs = this.#debounce?.observe([...latest.values()].map(({ fields }) => fields)) ?? 0;
    if (delayMs > 0 || signal.aborted) return delayMs;
    this.#values = latest;
    this.#debounce = undefined;
    this.#onChange();
    return Infinity;
  }

  /** Returns whether all reads have ended in time. */
  async #reread(timeoutMs: number, signal: AbortSignal): Promise<boolean> {
    const reads = [...this.#sources.values()].flatMap((source) => (source.storedValue ? source.reread(signal) : []));
    return (await waitAtMost(Promise.all(reads), timeoutMs, { signal, ref: true })) !== undefined;
  }

  #readLatest(): ReadonlyMap<string, UnleasedValue> {
    return new Map([...this.#sources].flatMap(([key, { storedValue }]) => (storedValue ? [[key, storedValue]] : [])));
  }

  #listChanged(): readonly UnleasedValue[] {
    return [...this.#readLatest()].flatMap(([key, value]) =>
      isDeepStrictEqual(value.fields, this.#values.get(key)?.fields) ? [] : value,
    );
  }

  #hasSeveralSecrets(): boolean {
    const stored = [...this.#sources.values()].filter(({ storedValue }) => storedValue !== undefined);
    return stored.length > 1 || stored.some(({ path }) => path.endsWith('/'));
  }

  /** The upper limit applies if the cluster's clock is ahead. */
  #getQuietDelayMs({ writtenMs = 0 }: UnleasedValue): number {
    return Math.max(0, Math.min(quietPeriodMs, writtenMs + quietPeriodMs - this.#now()));
  }
}
