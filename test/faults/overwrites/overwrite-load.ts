import assert from 'node:assert/strict';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import type { JsonFields, TestNode } from '../../support/cluster/test-node.ts';
import { createSeededRandom } from '../../support/random.ts';
import type { TestResponse } from '../../support/test-client.ts';
import { pickRandom } from '../../support/wait.ts';

/** Together the rounds write 190 MB, so that a store also compacts its deeper levels while the backups are open. */
export const roundCount = 5;
const clientCount = 4;
const keysPerClientRound = 18;
const operationsPerClientRound = 140;
const largeValueBytes = 96_000;
const smallValueBytes = 100;
const absent = 'no value';

/**
 * Overwrites and deletes secrets of KV version 1 and revokes tokens, and records what each node must then return. A key
 * belongs to one client, so its writes have an order, and to one round, so a later round does not replace a wrong
 * value.
 */
export class OverwriteLoad {
  acknowledgedCount = 0;
  unknownCount = 0;
  readonly #agent = new HttpClient();
  readonly #randoms: readonly (() => number)[];
  /** A write with an unknown outcome may take effect at any later time, so it stays permitted. */
  readonly #keys = new Map<string, { acknowledged: string; readonly unknown: string[] }>();
  /** The status with which each token's lookup must be answered. */
  readonly #tokens = new Map<string, 200 | 403>();
  #writeCount = 0;

  constructor(seed: number) {
    const random = createSeededRandom(seed);
    this.#randoms = Array.from({ length: clientCount }, () => createSeededRandom(random() * 2 ** 32));
  }

  /** Gives every key a large value. */
  async fill(node: TestNode): Promise<void> {
    await this.#runClients(async (client) => {
      for (let round = 0; round < roundCount; round++)
        for (const path of listPaths(client, round)) await this.#write(node, path, largeValueBytes);
    });
  }

  /** Changes each key of the round about seven times, and revokes tokens. */
  async runRound(round: number, nodes: readonly TestNode[]): Promise<void> {
    await this.#runClients(async (client, random) => {
      const paths: readonly string[] = listPaths(client, round);
      const tokens: string[] = [];
      for (let count = 0; count < operationsPerClientRound; count++) {
        const node = pickRandom(nodes, random);
        const path = pickRandom(paths, random);
        const choice = random();
        if (choice < 0.7) await this.#write(node, path, largeValueBytes);
        else if (choice < 0.8) await this.#write(node, path, smallValueBytes);
        else if (choice < 0.9) await this.#write(node, path, undefined);
        else if (choice < 0.96) tokens.push(...(await this.#createToken(node)));
        else await this.#revokeToken(node, tokens.shift());
      }
    });
  }

  /** Reads every key and token from a node, and describes each wrong response. No round may be running. */
  async findViolations(node: TestNode): Promise<readonly string[]> {
    const violations: string[] = [];
    for (const [path, { acknowledged, unknown }] of this.#keys) {
      const { status, body, text } = await node.call('GET', path, { agent: this.#agent });
      const value = status === 200 ? String(Object(body['data']).value) : undefined;
      const found = status === 200 || status === 404 ? describeValue(value) : `status ${status} ${text}`;
      if (found !== acknowledged && !unknown.includes(found))
        violations.push(`${node.name}: ${path} has ${found} instead of ${acknowledged}`);
    }
    for (const [token, expected] of this.#tokens) {
      const { status } = await node.call('GET', 'auth/token/lookup-self', { token, agent: this.#agent });
      if (status !== expected) violations.push(`${node.name}: a token gets status ${status} instead of ${expected}`);
    }
    return violations;
  }

  async #runClients(run: (client: number, random: () => number) => Promise<void>): Promise<void> {
    await Promise.all(this.#randoms.map((random, client) => run(client, random)));
  }

  /** Writes a unique value of the given size, or deletes the key. */
  async #write(node: TestNode, path: string, bytes: number | undefined): Promise<void> {
    const value = bytes === undefined ? undefined : `write ${++this.#writeCount}`.padEnd(bytes);
    const key = this.#keys.get(path) ?? { acknowledged: absent, unknown: [] };
    this.#keys.set(path, key);
    if ((await this.#send(node, path, value === undefined ? undefined : { value })) === undefined)
      key.unknown.push(describeValue(value));
    else key.acknowledged = describeValue(value);
  }

  async #createToken(node: TestNode): Promise<readonly string[]> {
    const response = await this.#send(node, 'auth/token/create', { policies: ['default'] });
    if (response === undefined) return [];
    const token = String(Object(response.body['auth']).client_token);
    this.#tokens.set(token, 200);
    return [token];
  }

  async #revokeToken(node: TestNode, token: string | undefined): Promise<void> {
    if (token === undefined) return;
    if ((await this.#send(node, 'auth/token/revoke', { token })) === undefined) this.#tokens.delete(token);
    else this.#tokens.set(token, 403);
  }

  /** Posts `body`, or deletes `path` if there is none. Returns undefined if the outcome is unknown. */
  async #send(node: TestNode, path: string, body: JsonFields | undefined): Promise<TestResponse | undefined> {
    const method = body === undefined ? 'DELETE' : 'POST';
    const response = await node.call(method, path, { body, agent: this.#agent }).catch(() => undefined);
    if (response === undefined || response.status >= 500 || response.status === 429) {
      this.unknownCount++;
      return undefined;
    }
    assert(response.status < 300, `${node.name}: ${method} ${path}: ${response.status} ${response.text}`);
    this.acknowledgedCount++;
    return response;
  }
}

/** The keys of all clients and rounds are interleaved, so that every round changes the whole key range. */
function listPaths(client: number, round: number): readonly string[] {
  return Array.from({ length: keysPerClientRound }, (_, key) => `secret/${key}-${client}-${round}`);
}

function describeValue(value: string | undefined): string {
  return value === undefined ? absent : `${value.trimEnd()} (${value.length} bytes)`;
}
