import { randomUUID } from 'node:crypto';
import type { Client } from '@lockstep/client/client';
import { pause } from '../support/wait.ts';

export interface AcknowledgedWrite {
  readonly path: string;
  /** When the response arrived, on the monotonic clock. */
  readonly atMs: number;
  readonly latencyMs: number;
  /** The cluster's time of the write, in milliseconds since the Unix epoch. */
  readonly createdMs: number;
}

/** Writes a new KV secret with each request, from concurrent loops, until it is stopped. */
export class WriteLoad implements AsyncDisposable {
  /** In the order of their responses. */
  readonly acknowledged: AcknowledgedWrite[] = [];
  /** The messages of the writes that failed after the client's retries. */
  readonly failures: string[] = [];
  readonly #stopping = new AbortController();
  readonly #loops: Promise<unknown>;

  constructor(client: Client, concurrency: number, thinkTimeMs = 0) {
    this.#loops = Promise.all(Array.from({ length: concurrency }, () => this.#run(client, thinkTimeMs)));
  }

  /** Returns the longest time between two responses. */
  measureLongestPauseMs(): number {
    const times = this.acknowledged.map(({ atMs }) => atMs);
    return Math.round(times.reduce((max, atMs, at) => Math.max(max, atMs - (times[at - 1] ?? atMs)), 0));
  }

  /** Returns the acknowledged writes that the cluster does not have. Throws if a read fails. */
  async findLost(client: Client): Promise<readonly AcknowledgedWrite[]> {
    const lost: AcknowledgedWrite[] = [];
    const waiting = this.acknowledged.values();
    const read = async (): Promise<void> => {
      for (const write of waiting) {
        const outcome = await client.request('read', write.path, undefined, { deadlineMs: 60_000 });
        if (outcome.kind === 'applied') continue;
        if (outcome.kind !== 'refused' || outcome.code !== 'not-found') throw new Error(outcome.message);
        lost.push(write);
      }
    };
    await Promise.all(Array.from({ length: 16 }, read));
    return lost;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#loops;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  async #run(client: Client, thinkTimeMs: number): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      const path = `secret/data/load/${randomUUID()}`;
      const startMs = performance.now();
      const outcome = await client.request('write', path, { data: { value: path } });
      const atMs = performance.now();
      if (outcome.kind === 'applied') {
        const createdMs = Date.parse(Object(outcome.data).created_time);
        this.acknowledged.push({ path, atMs, latencyMs: atMs - startMs, createdMs });
      } else this.failures.push(outcome.message);
      if (thinkTimeMs > 0) await pause(thinkTimeMs);
    }
  }
}
