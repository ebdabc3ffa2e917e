import { setTimeout } from 'node:timers/promises';
import { exitRemote, Failure } from '../failure.ts';
import { journalPollMs } from './limits.ts';
import { type Side, textIn } from './side.ts';

/**
 * Collects the paths that clients write to a forwarded mount. Every path up to `cursor` is pending or was returned by
 * `take`.
 */
export class JournalReader {
  readonly #side: Side;
  readonly #path: string;
  readonly #pending = new Set<string>();
  #cursor = '';
  #lost: Failure | undefined;

  /** @param mount - The mount path, with a trailing slash. */
  constructor(side: Side, mount: string) {
    this.#side = side;
    this.#path = `sys/forwarding/journal/${mount.slice(0, -1)}`;
  }

  get cursor(): string {
    return this.#cursor;
  }

  /**
   * A target client that throws once the journal is lost. Another switch may then have completed, so copying could
   * overwrite live data.
   */
  get guardedSide(): Side {
    return {
      address: this.#side.address,
      ask: async (...request) => {
        if (this.#lost !== undefined) throw this.#lost;
        return await this.#side.ask(...request);
      },
    };
  }

  async start(): Promise<void> {
    this.#cursor = textIn(await this.#side.ask('POST', this.#path, {}), 'cursor');
  }

  async end(): Promise<void> {
    await this.#side.ask('DELETE', this.#path);
  }

  /** Returns the paths written since the last call. */
  async take(): Promise<readonly string[]> {
    await this.#poll();
    const paths = [...this.#pending];
    this.#pending.clear();
    return paths;
  }

  /**
   * Polls the journal while `work` runs, so that the server's ring buffer does not overflow. Settles only after `work`
   * does.
   */
  async during(work: Promise<void>): Promise<void> {
    const ended = Promise.allSettled([work]).then(() => true);
    try {
      while (!(await Promise.race([ended, setTimeout(journalPollMs, false)]))) await this.#poll();
    } catch (fault) {
      this.#lost = new Failure(exitRemote, fault instanceof Error ? fault.message : String(fault));
    }
    await work;
    if (this.#lost !== undefined) throw this.#lost;
  }

  async #poll(): Promise<void> {
    const read = await this.#side.ask('GET', this.#path, undefined, { cursor: this.#cursor });
    const paths = read?.['paths'];
    for (const path of Array.isArray(paths) ? paths : []) this.#pending.add(String(path));
    this.#cursor = textIn(read, 'cursor');
  }
}
