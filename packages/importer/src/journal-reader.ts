import { setTimeout } from 'node:timers/promises';
import { getErrorMessage } from '@lockstep/contract/errors';
import { ImportError } from './import-error.ts';
import { type MigrationClient, getStringField } from './migration-client.ts';

/**
 * Interval at which the importer polls the server's journal of forwarded writes. The journal retains 4,096 writes, so
 * this supports 20,000 writes per second.
 */
const writeJournalPollIntervalMs = 200;

/**
 * Reads the server's journal of writes that were forwarded to the source Vault, so that the importer can copy those
 * paths again. Paths are buffered until `take` returns them.
 */
export class ForwardedWriteJournalReader {
  readonly #server: MigrationClient;
  readonly #path: string;
  readonly #pending = new Set<string>();
  #cursor = '';
  #journalError: ImportError | undefined;

  /** @param mount - The mount path, with a trailing slash. */
  constructor(server: MigrationClient, mount: string) {
    this.#server = server;
    this.#path = `sys/forwarding/journal/${mount.slice(0, -1)}`;
  }

  get cursor(): string {
    return this.#cursor;
  }

  /**
   * A client for the target cluster that stops sending requests after a journal poll fails. The failure may mean that
   * another importer has finished the migration. Further copying could then overwrite live data.
   */
  get guardedServer(): MigrationClient {
    return {
      address: this.#server.address,
      request: async (...request) => {
        if (this.#journalError !== undefined) throw this.#journalError;
        return await this.#server.request(...request);
      },
    };
  }

  async start(): Promise<void> {
    this.#cursor = getStringField(await this.#server.request('POST', this.#path, {}), 'cursor');
  }

  async end(): Promise<void> {
    await this.#server.request('DELETE', this.#path);
  }

  /** Returns the paths written since the last call. */
  async take(): Promise<readonly string[]> {
    await this.#poll();
    const paths = [...this.#pending];
    this.#pending.clear();
    return paths;
  }

  /**
   * Polls the journal of forwarded writes until `work` finishes, so that the server's fixed-size buffer does not
   * overflow.
   */
  async pollDuring(work: Promise<void>): Promise<void> {
    const ended = Promise.allSettled([work]).then(() => true);
    try {
      while (!(await Promise.race([ended, setTimeout(writeJournalPollIntervalMs, false)]))) await this.#poll();
    } catch (error) {
      this.#journalError = new ImportError('remote', getErrorMessage(error));
    }
    await work;
    if (this.#journalError !== undefined) throw this.#journalError;
  }

  async #poll(): Promise<void> {
    const read = await this.#server.request('GET', this.#path, undefined, { cursor: this.#cursor });
    const paths = read?.['paths'];
    for (const path of Array.isArray(paths) ? paths : []) this.#pending.add(String(path));
    this.#cursor = getStringField(read, 'cursor');
  }
}
