import { setTimeout } from 'node:timers/promises';
import { adminCall } from '@lockstep/dev-cluster/admin-call';

/** Pause between rounds, which leaves CPU time for the import. */
const pauseMs = 100;
const answerWithinMs = 60_000;

type Fields = { readonly [name: string]: unknown };

/** Simulates an application that sends requests round-robin to the nodes and never retries. */
export class Client {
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
  async work(name: string, credentials: Fields, signal: AbortSignal): Promise<void> {
    this.#token = String(at(await this.#ask('POST', 'auth/approle/login', credentials), 'auth', 'client_token'));
    const [counter, plain] = [`secret/data/live/${name}/counter`, `plain/live/${name}`];
    for (let n = 1; !signal.aborted; n++) {
      // Check-and-set fails if a version is lost or repeated.
      await this.#write(counter, n, { data: { n }, options: { cas: n - 1 } });
      await this.#write(plain, n, { n });
      for (const path of [counter, plain]) if (!(await this.holds(path))) this.errors.push(`${path}: stale read`);
      await this.#write(`secret/data/live/${name}/${n}`, n, { data: { n } });
      if (n % 10 === 0) {
        await this.#ask('DELETE', `secret/metadata/live/${name}/${n - 5}`);
        this.expected.set(`secret/data/live/${name}/${n - 5}`, undefined);
        await this.#ask('POST', 'auth/token/renew-self', {});
        await this.#ask('POST', 'auth/approle/login', credentials);
      }
      await setTimeout(pauseMs);
    }
  }

  /** Reports whether the path holds the last acknowledged value. */
  async holds(path: string): Promise<boolean> {
    const data = at(await this.#ask('GET', path), 'data');
    return (at(data, 'data', 'n') ?? at(data, 'n')) === this.expected.get(path);
  }

  async #write(path: string, n: number, body: Fields): Promise<void> {
    if ((await this.#ask('POST', path, body)) === undefined) return;
    this.writes += 1;
    this.expected.set(path, n);
  }

  async #ask(method: string, path: string, body?: Fields): Promise<Fields | undefined> {
    const address = this.#addresses[this.requests++ % this.#addresses.length] ?? '';
    const startedMs = performance.now();
    const request = { address, caFile: '', method, path, token: this.#token, withinMs: answerWithinMs };
    const answer = await adminCall({ ...request, ...(body && { body }) }).catch((fault: unknown) => ({
      status: 599,
      text: String(fault),
      body: {},
    }));
    this.slowestMs = Math.max(this.slowestMs, performance.now() - startedMs);
    if (answer.status < 300 || (method === 'GET' && answer.status === 404)) return answer.body;
    this.errors.push(`${method} ${path}: ${answer.status} ${answer.text}`);
    return undefined;
  }
}

/** Returns a nested field of parsed JSON, or undefined if it is missing. */
export function at(value: unknown, ...names: readonly string[]): unknown {
  return names.reduce((inner, name): unknown => Reflect.get(Object(inner), name), value);
}
