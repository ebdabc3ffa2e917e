import assert from 'node:assert/strict';
import { TestClient } from '../test-client.ts';

type Fields = { readonly [name: string]: unknown };

/** A mount of a source Vault, with the clients that use it. */
export interface MountScenario {
  /** The mount path, without a trailing slash. */
  readonly path: string;
  /** Makes one round of changes, as clients do during a migration. */
  readonly work?: (api: VaultApi) => Promise<void>;
  /** Checks that everything from the source and from `work` is usable. */
  readonly verify: (api: VaultApi) => Promise<void>;
}

interface VaultApiOptions {
  /** The CA certificate that verifies `https` addresses. */
  readonly caFile?: string;
  readonly namespace?: string;
}

/** A client that never retries. It sends requests to its servers in turn. */
export class VaultApi {
  requestCount = 0;
  readonly #addresses: readonly string[];
  readonly #token: string;
  readonly #options: VaultApiOptions;

  constructor(addresses: readonly string[], token: string, options: VaultApiOptions = {}) {
    this.#options = options;
    this.#addresses = addresses;
    this.#token = token;
  }

  getNextAddress(): string {
    return this.#addresses[this.requestCount++ % this.#addresses.length] ?? '';
  }

  /** Returns the response's `auth` or `data`. Rejects with the status and body of an error response. */
  async request(method: string, path: string, body?: Fields): Promise<ResponseFields> {
    const token = /\/login(?:\/|$)/.test(path) ? '' : this.#token;
    const { namespace, ...server } = this.#options;
    const client = new TestClient({ ...server, http: this.getNextAddress() }, { token, namespace, withinMs: 60_000 });
    const response = await client.send(method, path, body);
    return new ResponseFields(Object(response['auth'] ?? response['data']));
  }

  read(path: string): Promise<ResponseFields> {
    return this.request('GET', path);
  }

  write(path: string, body: Fields = {}): Promise<ResponseFields> {
    return this.request('POST', path, body);
  }

  async mount(path: string, type: string, options: Fields = {}): Promise<void> {
    await this.write(path.startsWith('auth/') ? `sys/${path}` : `sys/mounts/${path}`, { type, ...options });
  }
}

export class ResponseFields {
  readonly all: Fields;

  constructor(all: Fields) {
    this.all = all;
  }

  text(name: string): string {
    const value = this.all[name];
    assert(typeof value === 'string', `the response has no ${name}`);
    return value;
  }
}
