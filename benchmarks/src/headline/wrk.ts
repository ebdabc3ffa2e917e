import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import { BenchmarkError } from '../benchmark.ts';
import type { RequestFactory } from '../vault/scenarios.ts';

/** Number of distinct requests that each node's process of wrk sends in turn. */
const requestsPerNode = 5_000;
const scriptFile = join(import.meta.dirname, 'requests.lua');

/**
 * A closed-loop load from wrk. It needs a fraction of the CPU time of our own clients, which matters if the clients
 * share the nodes' cores.
 */
export class WrkLoad {
  readonly #name: string;
  readonly #nodes: readonly { readonly address: string; readonly file: string }[];

  /** Writes the requests for each node to `folder`. */
  constructor({ name, addresses }: BenchmarkTarget, requests: RequestFactory, folder: string) {
    this.#name = name;
    this.#nodes = addresses.map((address, at) => ({ address, file: join(folder, `${name}-${at}.tsv`) }));
    for (const [at, { file }] of this.#nodes.entries()) {
      const lines = Array.from({ length: requestsPerNode }, (_, count) => {
        // The nodes write the same secrets, but not at the same moment.
        const { method, path, token, data } = requests(at * (requestsPerNode + 67) + count);
        return `${method}\t/v1/${path}\t${token}\t${data === undefined ? '' : JSON.stringify(data)}\n`;
      });
      writeFileSync(file, lines.join(''));
    }
  }

  /**
   * Divides the connections among the nodes. A single one goes to the first node, which is the leader.
   *
   * @throws {BenchmarkError} If a request fails, because an error takes less time than a result.
   */
  async run(seconds: number, connections: number): Promise<{ readonly requests: number; readonly perSecond: number }> {
    const runs = this.#nodes.slice(0, connections).map(async ({ address, file }, at) => {
      const share = Math.ceil((connections - at) / this.#nodes.length);
      const options = ['-t1', `-c${share}`, `-d${seconds}s`, '--timeout', '30s', '-s', scriptFile];
      const { stdout } = await promisify(execFile)('wrk', [...options, address, '--', file]);
      const [requests = 0, errors = 0, microseconds = 0] =
        stdout.trim().split('\n').at(-1)?.split(' ').map(Number) ?? [];
      if (errors > 0 || !(requests > 0)) throw new BenchmarkError(`requests to ${this.#name} failed:\n${stdout}`);
      return { requests, perSecond: (requests * 1e6) / microseconds };
    });
    const results = await Promise.all(runs);
    return {
      requests: results.reduce((sum, { requests }) => sum + requests, 0),
      perSecond: results.reduce((sum, { perSecond }) => sum + perSecond, 0),
    };
  }
}
