import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

/** Writes secrets to unique paths until stopped. */
export class LoadGenerator {
  readonly acknowledged: string[] = [];
  refused = 0;
  readonly #node: TestNode;
  #isStopped = false;
  #count = 0;
  readonly #workers: readonly Promise<void>[];

  constructor(node: TestNode, data: JsonFields) {
    this.#node = node;
    this.#workers = Array.from({ length: 16 }, () => this.#work(data));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
  }

  async #work(data: JsonFields): Promise<void> {
    while (!this.#isStopped) {
      const path = `secret/data/n${this.#count++}`;
      const status = await this.#node.call('POST', path, { body: { data } }).then(
        (response) => response.status,
        () => 0,
      );
      if (status === 200) this.acknowledged.push(path);
      else this.refused++;
      // Connections to a stopped node fail immediately, so back off.
      if (status === 0) await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  /** Waits until `more` further writes are acknowledged. */
  async waitForWrites(more: number): Promise<void> {
    const target = this.acknowledged.length + more;
    await waitUntil(() => this.acknowledged.length >= target);
  }
}
