import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { isObject } from '@lockstep/contract/fields';
import type { AdminResponse } from '@lockstep/dev-cluster/admin-call';

const writersPerNode = 2;
/** Pause between a client's writes, which leaves CPU time for starting nodes. */
const pauseMs = 40;
const valuesRead = 50;
const pageSize = 5_000;
const progressWithinMs = 60_000;

/** A node or a load balancer. */
export interface WriteTarget {
  readonly name: string;
  readonly process: { readonly isRunning: boolean };
}

interface WriteTargets<Target> {
  readonly nodes: readonly Target[];
  readonly call: (
    node: Target,
    method: string,
    path: string,
    body?: { readonly [name: string]: unknown },
  ) => Promise<AdminResponse>;
}

/** An acknowledged write, with timestamps from `performance.now()`. */
export interface AcknowledgedWrite {
  readonly key: string;
  readonly node: WriteTarget;
  readonly sentMs: number;
  readonly acknowledgedMs: number;
}

/** Continuously writes new secrets through every node, without retries. */
export class WriteWorkload<Target extends WriteTarget = WriteTarget> {
  readonly acknowledged: AcknowledgedWrite[] = [];
  /** Failed writes by HTTP status. 0 means no response: the node was down. */
  readonly failures: Map<number, number> = new Map();
  readonly #cluster: WriteTargets<Target>;
  readonly #pauseMs: number;
  readonly #writers: readonly Promise<void>[];
  #sent = 0;
  #isRunning = true;

  constructor(cluster: WriteTargets<Target>, writePauseMs: number = pauseMs) {
    this.#pauseMs = writePauseMs;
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
  async verify(
    writes: readonly AcknowledgedWrite[],
    expected: 'present' | 'absent',
    nodes: readonly Target[] = this.#cluster.nodes,
  ): Promise<void> {
    assert(writes.length > 0, 'there are no writes to verify');
    const sample = writes.filter((_, at) => at % Math.ceil(writes.length / valuesRead) === 0);
    for (const node of nodes) {
      const listed = await this.#list(node);
      const wrong = writes.map(({ key }) => key).filter((key) => listed.has(key) !== (expected === 'present'));
      assert(wrong.length === 0, `${wrong.length} writes are not ${expected} on ${node.name}, such as ${wrong[0]}`);
      for (const { key } of expected === 'present' ? sample : []) {
        const { text } = await node.call('GET', `secret/data/load/${key}`);
        assert(text.includes(`"value":"${key}"`), `${node.name} returns ${text} for ${key}`);
      }
    }
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#writers);
  }

  async #list(node: Target): Promise<ReadonlySet<string>> {
    const keys: string[] = [];
    for (;;) {
      const path = `secret/metadata/load?list=true&limit=${pageSize}&after=${keys.at(-1) ?? ''}`;
      const { status, text, body } = await node.call('GET', path);
      if (status === 404) return new Set(keys);
      const page = isObject(body['data']) ? body['data']['keys'] : undefined;
      assert(Array.isArray(page), `${node.name} returns ${status} ${text} for a list`);
      keys.push(...page.map(String));
      if (page.length < pageSize) return new Set(keys);
    }
  }

  async #write(node: Target): Promise<void> {
    while (this.#isRunning) {
      const [key, sentMs] = [`key-${this.#sent++}`, performance.now()];
      const { status } = await node
        .call('POST', `secret/data/load/${key}`, { body: { data: { value: key } } })
        .catch(() => ({ status: 0 }));
      if (status === 200) this.acknowledged.push({ key, node, sentMs, acknowledgedMs: performance.now() });
      else this.failures.set(status, (this.failures.get(status) ?? 0) + 1);
      await pause(this.#pauseMs);
    }
  }
}
