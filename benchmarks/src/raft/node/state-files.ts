import { Buffer } from 'node:buffer';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { type FileHandle, open, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { SnapshotMeta } from '@lockstep/core/raft/types';

/** Complete state of the benchmark's state machine. */
export interface BenchStateMachineData {
  readonly index: number;
  readonly transactions: number;
  /** CRC-32 over the data of every entry that was applied. */
  readonly digest: number;
  readonly timeMs: number;
  readonly installed?: SnapshotMeta;
}

export const emptyBenchState: BenchStateMachineData = { index: 0, transactions: 0, digest: 0, timeMs: 0 };

/** Size of the snapshot header, which holds the state as padded JSON. */
const headBytes = 4096;
const fillBytes = 1024 * 1024;

/** Stores the benchmark's state, and its outgoing and incoming snapshots. */
export class BenchStateFiles {
  readonly #directory: string;
  readonly #snapshotBytes: number;
  /** Serializes state writes in call order. */
  #writing: Promise<void> = Promise.resolve();
  #receiving: { readonly id: string; readonly file: FileHandle; bytes: number } | undefined;

  static async open(directory: string, snapshotBytes: number): Promise<BenchStateFiles> {
    return await Promise.resolve(new BenchStateFiles(directory, Math.max(headBytes, snapshotBytes)));
  }

  private constructor(directory: string, snapshotBytes: number) {
    this.#directory = directory;
    this.#snapshotBytes = snapshotBytes;
  }

  async load(): Promise<BenchStateMachineData | undefined> {
    const file = this.#path('state.json');
    return existsSync(file) ? await Promise.resolve(JSON.parse(readFileSync(file, 'utf8'))) : undefined;
  }

  async save(state: BenchStateMachineData): Promise<void> {
    this.#writing = this.#writing.then(() => this.#replace('state.json', JSON.stringify(state)));
    await this.#writing;
  }

  async writeSnapshot(state: BenchStateMachineData): Promise<string> {
    const id = `snapshot-${state.index}`;
    const file = await open(this.#path(id), 'w', 0o600);
    try {
      await file.write(Buffer.from(JSON.stringify(state).padEnd(headBytes)));
      const filler = Buffer.alloc(fillBytes, 0xa5);
      for (let left = this.#snapshotBytes - headBytes; left > 0; left -= fillBytes)
        await file.write(filler, 0, Math.min(left, fillBytes));
    } finally {
      await file.close();
    }
    return id;
  }

  async readSnapshot(at: {
    readonly id: string;
    readonly offset: number;
    readonly bytesMax: number;
  }): Promise<{ readonly data: Uint8Array; readonly total: number }> {
    const file = await open(this.#path(at.id), 'r');
    try {
      const { size } = await file.stat();
      const data = Buffer.alloc(Math.min(at.bytesMax, size - at.offset));
      await file.read(data, 0, data.length, at.offset);
      return { data, total: size };
    } finally {
      await file.close();
    }
  }

  async receive(at: { readonly id: string; readonly offset: number; readonly data: Uint8Array }): Promise<void> {
    if (this.#receiving?.id !== at.id) {
      await this.#receiving?.file.close();
      const name = this.#path(`received-${at.id}`);
      const bytes = existsSync(name) ? statSync(name).size : 0;
      this.#receiving = { id: at.id, file: await open(name, 'a+', 0o600), bytes };
    }
    await this.#receiving.file.write(at.data);
    this.#receiving.bytes += at.data.length;
  }

  receivedBytes(id: string): number {
    if (this.#receiving?.id === id) return this.#receiving.bytes;
    const name = this.#path(`received-${id}`);
    return existsSync(name) ? statSync(name).size : 0;
  }

  /** Persists and returns the state from a received snapshot, including the snapshot's metadata. */
  async install(meta: SnapshotMeta): Promise<BenchStateMachineData> {
    const name = this.#path(`received-${meta.id}`);
    const file = await open(name, 'r');
    const head = Buffer.alloc(headBytes);
    try {
      await file.read(head, 0, headBytes, 0);
    } finally {
      await file.close();
    }
    const { index, transactions, digest, timeMs }: BenchStateMachineData = JSON.parse(head.toString());
    const state = { index, transactions, digest, timeMs, installed: meta };
    await this.save(state);
    await this.#receiving?.file.close();
    this.#receiving = undefined;
    await rm(name);
    return state;
  }

  async #replace(name: string, text: string): Promise<void> {
    await writeFile(this.#path(`${name}.new`), text, { mode: 0o600, flush: true });
    await rename(this.#path(`${name}.new`), this.#path(name));
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}
