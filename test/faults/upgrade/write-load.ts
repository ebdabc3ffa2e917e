import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { isObject } from '@lockstep/contract/fields';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';

const writersPerNode = 2;
/** Pause between a client's writes, which leaves CPU time for starting nodes. */
const pauseMs = 40;
const valuesRead = 50;
const pageSize = 5_000;
/** A write that takes longer counts as one without a response. */
const writeTimeoutMs = 10_000;

/** A node or a load balancer. */
export type WriteTarget = Pick<TestNode, 'name' | 'isRunning' | 'call'>;

/** An acknowledged write, with timestamps from `performance.now()`. */
export interface AcknowledgedWrite {
  readonly key: string;
  readonly node: WriteTarget;
  readonly sentMs: number;
  readonly acknowledgedMs: number;
}

/** Continuously writes new secrets through every node, without retries. */
export class WriteWorkload {
  readonly acknowledged: AcknowledgedWrite[] = [];
  /** Failed writes by HTTP status. 0 means no response: the node was down. */
  readonly failures: Map<number, number> = new Map();
  readonly #nodes: readonly WriteTarget[];
  readonly #folder: string;
  readonly #pauseMs: number;
  readonly #writers: readonly Promise<void>[];
  readonly #agent = new HttpClient();
  #sent = 0;
  #isRunning = true;

  constructor(nodes: readonly WriteTarget[], writePauseMs: number = pauseMs, folder = 'load') {
    this.#pauseMs = writePauseMs;
    this.#nodes = [...nodes];
    this.#folder = folder;
    this.#writers = nodes.flatMap((node) => Array.from({ length: writersPerNode }, () => this.#write(node)));
  }

  /** Resolves when every running node has acknowledged `count` more writes. */
  async progress(count = 20): Promise<void> {
    const sinceMs = performance.now();
    for (const node of this.#nodes.filter(({ isRunning }) => isRunning)) {
      const isNew = (write: AcknowledgedWrite): boolean => write.node === node && write.sentMs > sinceMs;
      await waitUntil(() => this.acknowledged.filter(isNew).length >= count, `${node.name} to accept writes`);
    }
  }

  /** Looks for each write in every node's list of secrets, and reads a sample. Throws if one is not as expected. */
  async verify(
    writes: readonly AcknowledgedWrite[],
    expected: 'present' | 'absent',
    nodes: readonly WriteTarget[] = this.#nodes,
  ): Promise<void> {
    assert(writes.length > 0, 'there are no writes to verify');
    const sample = writes.filter((_, at) => at % Math.ceil(writes.length / valuesRead) === 0);
    for (const node of nodes) {
      const listed = await this.#list(node);
      const wrong = writes.map(({ key }) => key).filter((key) => listed.has(key) !== (expected === 'present'));
      assert(wrong.length === 0, `${wrong.length} writes are not ${expected} on ${node.name}, such as ${wrong[0]}`);
      for (const { key } of expected === 'present' ? sample : []) {
        const { text } = await node.call('GET', `secret/data/${this.#folder}/${key}`);
        assert(text.includes(`"value":"${key}"`), `${node.name} returns ${text} for ${key}`);
      }
    }
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#writers);
    this.#agent.destroy();
  }

  async #list(node: WriteTarget): Promise<ReadonlySet<string>> {
    const keys: string[] = [];
    for (;;) {
      const path = `secret/metadata/${this.#folder}?list=true&limit=${pageSize}&after=${keys.at(-1) ?? ''}`;
      const { status, text, body } = await node.call('GET', path);
      if (status === 404) return new Set(keys);
      const page = isObject(body['data']) ? body['data']['keys'] : undefined;
      assert(Array.isArray(page), `${node.name} returns ${status} ${text} for a list`);
      keys.push(...page.map(String));
      if (page.length < pageSize) return new Set(keys);
    }
  }

  async #write(node: WriteTarget): Promise<void> {
    while (this.#isRunning) {
      const key = `key-${this.#sent++}`;
      const sentMs = performance.now();
      const { status } = await node
        .call('POST', `secret/data/${this.#folder}/${key}`, {
          body: { data: { value: key } },
          withinMs: writeTimeoutMs,
          agent: this.#agent,
        })
        .catch(() => ({ status: 0 }));
      if (status === 200) this.acknowledged.push({ key, node, sentMs, acknowledgedMs: performance.now() });
      else this.failures.set(status, (this.failures.get(status) ?? 0) + 1);
      await pause(this.#pauseMs);
    }
  }
}
