import { isObject } from '@lockstep/contract/fields';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { TestResponse } from '../../support/test-client.ts';
import { FuzzGenerator } from './fuzz-generator.ts';
import { generateLargeRequest, engineMountRequests } from './routes.ts';
import { readInternalErrors, type FuzzOptions, type FuzzOutcome } from './run-fuzz.ts';
import { type JsonBody, type ScenarioClient, expensiveRequestScenarios } from './scenarios.ts';
import { stallCpuMsMax, stallProbeArguments, watchStalls } from './stalls.ts';

/**
 * Sends valid but expensive requests to one node: every scenario, then generated requests for `seconds`. Requests are
 * sequential, so that each stall is attributed to one of them.
 */
export async function runExpensiveRequests(
  { seconds, seed }: Pick<FuzzOptions, 'seconds' | 'seed'>,
  report: (line: string) => void,
): Promise<FuzzOutcome> {
  await using cluster = await TestCluster.start({ hasKv: true, nodeArguments: stallProbeArguments });
  const node = cluster.first;
  for (const { path, data } of engineMountRequests) await node.call('POST', path, { body: data });
  const client = new MeasuringClient(node, cluster.rootToken);
  const generated = async (): Promise<void> => {
    const untilMs = performance.now() + seconds * 1000;
    for (let turn = 1; performance.now() < untilMs; turn++) {
      const { path, data } = generateLargeRequest(new FuzzGenerator(seed, turn));
      await client.send('POST', path, data);
    }
  };
  const all: typeof expensiveRequestScenarios = { ...expensiveRequestScenarios, 'largest field values': generated };
  for (const [name, scenario] of Object.entries(all)) {
    client.longest = { stallMs: 0, path: '' };
    await scenario(client).catch((error: unknown) => client.failures.push(`${name}: ${String(error)}`));
    report(`${name}: longest stall ${client.longest.stallMs} ms ${client.longest.path}`);
  }
  const failures = [...client.failures, ...readInternalErrors(node)];
  return { sent: client.sent, failures: node.process.isRunning ? failures : [...failures, 'the node exited'] };
}

class MeasuringClient implements ScenarioClient {
  readonly failures: string[] = [];
  sent = 0;
  longest = { stallMs: 0, path: '' };
  readonly #node: TestNode;
  readonly #rootToken: string;
  readonly #agent = new HttpClient();
  readonly #readLongestStallMs: () => Promise<number>;

  constructor(node: TestNode, rootToken: string) {
    this.#node = node;
    this.#rootToken = rootToken;
    this.#readLongestStallMs = watchStalls(node);
  }

  async send(method: string, path: string, body?: JsonBody, token = this.#rootToken): Promise<TestResponse> {
    const response = await this.#node.call(method, path, { token, body, agent: this.#agent, withinMs: 60_000 });
    const stallMs = await this.#readLongestStallMs();
    this.sent++;
    if (stallMs > this.longest.stallMs) this.longest = { stallMs, path };
    if (stallMs > stallCpuMsMax) {
      const fields = Object.entries(body ?? {}).map(([name, value]) => `${name}=${JSON.stringify(value).slice(0, 20)}`);
      const request = `${method} ${path.slice(0, 80)} ${fields.slice(0, 8).join(' ')}`;
      this.failures.push(`${stallMs} ms of CPU without yielding (status ${response.status}): ${request}`);
    }
    return response;
  }

  async write(path: string, body: JsonBody, token?: string): Promise<JsonBody> {
    const response = await this.send('POST', path, body, token);
    if (response.status >= 300) throw new Error(`${path} returned ${response.status}: ${response.text.slice(0, 300)}`);
    return [response.body['auth'], response.body['data']].find(isObject) ?? {};
  }
}
