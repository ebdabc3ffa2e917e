import { setTimeout } from 'node:timers/promises';
import { TestClient } from '../../support/test-client.ts';

/** Pause between rounds, which leaves CPU time for the import. */
const pauseMs = 100;
const responseTimeoutMs = 60_000;

type Fields = { readonly [name: string]: unknown };

/** Simulates an application that sends requests round-robin to the nodes and never retries. */
export class MigrationClient {
  readonly errors: string[] = [];
  /** The last acknowledged value by path; undefined after a deletion. */
  readonly expected: Map<string, number | undefined> = new Map();
  requests = 0;
  writes = 0;
  slowestMs = 0;
  readonly #addresses: readonly string[];
  #token = '';

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  /** Reads and writes with one token until aborted, and periodically checks that the secret ID can still log in. */
  async run(name: string, credentials: Fields, signal: AbortSignal): Promise<void> {
    this.#token = String(
      getJsonField(await this.#request('POST', 'auth/approle/login', credentials), 'auth', 'client_token'),
    );
    const counter = `secret/data/live/${name}/counter`;
    const plain = `plain/live/${name}`;
    for (let n = 1; !signal.aborted; n++) {
      // Write with check-and-set to detect whether the migration lost or duplicated a secret version.
      await this.#write(counter, n, { data: { n }, options: { cas: n - 1 } });
      await this.#write(plain, n, { n });
      for (const path of [counter, plain])
        if (!(await this.hasExpectedValue(path))) this.errors.push(`${path}: stale read`);
      await this.#write(`secret/data/live/${name}/${n}`, n, { data: { n } });
      if (n % 10 === 0) {
        await this.#request('DELETE', `secret/metadata/live/${name}/${n - 5}`);
        this.expected.set(`secret/data/live/${name}/${n - 5}`, undefined);
        await this.#request('POST', 'auth/token/renew-self', {});
        await this.#request('POST', 'auth/approle/login', credentials);
      }
      await setTimeout(pauseMs);
    }
  }

  /** Reports whether the path holds the last acknowledged value. */
  async hasExpectedValue(path: string): Promise<boolean> {
    const data = getJsonField(await this.#request('GET', path), 'data');
    return (getJsonField(data, 'data', 'n') ?? getJsonField(data, 'n')) === this.expected.get(path);
  }

  async #write(path: string, n: number, body: Fields): Promise<void> {
    if ((await this.#request('POST', path, body)) === undefined) return;
    this.writes += 1;
    this.expected.set(path, n);
  }

  async #request(method: string, path: string, body?: Fields): Promise<Fields | undefined> {
    const address = this.#addresses[this.requests++ % this.#addresses.length] ?? '';
    const startedMs = performance.now();
    const client = new TestClient({ http: address }, { token: this.#token, withinMs: responseTimeoutMs });
    const response = await client.call(method, path, { body }).catch((error: unknown) => ({
      status: 599,
      text: String(error),
      body: {},
    }));
    this.slowestMs = Math.max(this.slowestMs, performance.now() - startedMs);
    if (response.status < 300 || (method === 'GET' && response.status === 404)) return response.body;
    this.errors.push(`${method} ${path}: ${response.status} ${response.text}`);
    return undefined;
  }
}

/** Returns a nested field of parsed JSON, or undefined if it is missing. */
export function getJsonField(value: unknown, ...names: readonly string[]): unknown {
  return names.reduce((inner, name): unknown => Reflect.get(Object(inner), name), value);
}
