import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { isObject } from '@lockstep/contract/fields';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';

const writersPerNode = 2;
/** Pause between a client's writes, which leaves CPU time for starting nodes. */
const pauseMs = 40;
const valuesRead = 50;
const pageSize = 5_000;
const progressWithinMs = 60_000;

/** An acknowledged write, with timestamps from `performance.now()`. */
export interface AcknowledgedWrite {
  readonly key: string;
  readonly node: DevNode;
  readonly sentMs: number;
  readonly acknowledgedMs: number;
}

/** Continuously writes new secrets through every node, without retries. */
export class WriteWorkload {
  readonly acknowledged: AcknowledgedWrite[] = [];
  /** Failed writes by HTTP status. 0 means no response: the node was down. */
  readonly failures: Map<number, number> = new Map();
  readonly #cluster: DevCluster;
  readonly #writers: readonly Promise<void>[];
  #sent = 0;
  #isRunning = true;

  constructor(cluster: DevCluster) {
    this.#cluster = cluster;
    this.#writers = cluster.nodes.flatMap((node) => Array.from({ length: writersPerNode }, () => this.#write(node)));
  }

  /** Resolves when every running node has acknowledged `count` more writes. */
  async progress(count = 20): Promise<void> {
    const sinceMs = performance.now();
    for (const node of this.#cluster.nodes.filter(({ process }) => process.isRunning)) {
      while (this.acknowledged.filter((write) => write.node === node && write.sentMs > sinceMs).length < count) {
        assert(performance.now() < sinceMs + progressWithinMs, `${node.name} accepts no writes`);
        await pause(pauseMs);
      }
    }
  }

  /** Looks for each write in every node's list of secrets, and reads a sample. Throws if one is not as expected. */
  async verify(writes: readonly AcknowledgedWrite[], expected: 'present' | 'absent'): Promise<void> {
    assert(writes.length > 0, 'there are no writes to verify');
    const sample = writes.filter((_, at) => at % Math.ceil(writes.length / valuesRead) === 0);
    for (const node of this.#cluster.nodes) {
      const listed = await this.#list(node);
      const wrong = writes.map(({ key }) => key).filter((key) => listed.has(key) !== (expected === 'present'));
      assert(wrong.length === 0, `${wrong.length} writes are not ${expected} on ${node.name}, such as ${wrong[0]}`);
      for (const { key } of expected === 'present' ? sample : []) {
        const { text } = await this.#cluster.call(node, 'GET', `secret/data/load/${key}`);
        assert(text.includes(`"value":"${key}"`), `${node.name} returns ${text} for ${key}`);
      }
    }
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#writers);
  }

  async #list(node: DevNode): Promise<ReadonlySet<string>> {
    const keys: string[] = [];
    for (;;) {
      const path = `secret/metadata/load?list=true&limit=${pageSize}&after=${keys.at(-1) ?? ''}`;
      const { status, text, body } = await this.#cluster.call(node, 'GET', path);
      if (status === 404) return new Set(keys);
      const page = isObject(body['data']) ? body['data']['keys'] : undefined;
      assert(Array.isArray(page), `${node.name} returns ${status} ${text} for a list`);
      keys.push(...page.map(String));
      if (page.length < pageSize) return new Set(keys);
    }
  }

  async #write(node: DevNode): Promise<void> {
    while (this.#isRunning) {
      const [key, sentMs] = [`key-${this.#sent++}`, performance.now()];
      const { status } = await this.#cluster
        .call(node, 'POST', `secret/data/load/${key}`, { data: { value: key } })
        .catch(() => ({ status: 0 }));
      if (status === 200) this.acknowledged.push({ key, node, sentMs, acknowledgedMs: performance.now() });
      else this.failures.set(status, (this.failures.get(status) ?? 0) + 1);
      await pause(pauseMs);
    }
  }
}
