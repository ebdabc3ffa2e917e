import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { isObject } from '@lockstep/contract/fields';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { getAt } from './get-at.ts';
import { waitTimeoutMs } from './wait.ts';

/**
 * The client with which tests call a node's HTTP API. `TestNode.client` is one with the root token, and `with` derives
 * others from it. A client sends each request once, to one node: it never retries, and never follows a redirect.
 *
 * `call` and `status` return any response. The other methods throw unless the status is 2xx. Paths omit `/v1/`.
 *
 * @example
 * const root = node.client;
 * await root.write('secret/data/a', { data: { b: 'c' } });
 * expect(await root.read('secret/data/a', 'data.data.b')).toBe('c');
 * const user = await root.createToken({ policies: ['default'] });
 * expect(await user.status('GET', 'secret/data/a')).toBe(403);
 */
export class TestClient {
  readonly node: ApiServer;
  readonly options: TestClientOptions;

  constructor(node: ApiServer, options: TestClientOptions = {}) {
    this.node = node;
    this.options = options;
  }

  get token(): string {
    return this.options.token ?? this.node.rootToken ?? '';
  }

  get namespace(): string {
    return this.options.namespace ?? '';
  }

  get pathPrefix(): string {
    return this.options.pathPrefix ?? '';
  }

  /** Returns a client in which the given options replace those of this one. An undefined option replaces nothing. */
  with({ node = this.node, ...options }: TestClientOptions & { readonly node?: ApiServer }): TestClient {
    const given = Object.entries(options).filter(([, value]) => value !== undefined);
    return new TestClient(node, { ...this.options, ...Object.fromEntries(given) });
  }

  /** Returns the response, whatever its status. Rejects on a connection error or a timeout. */
  async call(method: string, path: string, { body, ...options }: TestCallOptions = {}): Promise<TestResponse> {
    return await exchange(this.with(options), method, path, body);
  }

  /** Returns the response's status. */
  async status(method: string, path: string, options?: TestCallOptions): Promise<number> {
    return (await this.call(method, path, options)).status;
  }

  /** Returns the whole body of a successful response. */
  async send(method: string, path: string, body?: RequestBody): Promise<JsonFields> {
    const response = await this.call(method, path, { body });
    if (response.status < 300) return response.body;
    throw new Error(`${method} ${this.namespace}${this.pathPrefix}${path}: ${response.status} ${response.text}`);
  }

  /**
   * Sends a GET. Returns the value at a dotted `field` of the body, or undefined if there is none. `T` is not checked.
   */
  async read<T = unknown>(path: string, field = 'data'): Promise<T> {
    return getAt(await this.send('GET', path), field) as T;
  }

  /** Sends a POST. Returns the body's `data`, or undefined if there is none. `T` is not checked. */
  write<T = JsonFields>(path: string, body?: RequestBody): Promise<T>;
  /** Sends a POST. Returns the value at a dotted `field` of the body, and throws if there is none. */
  write<T = string>(path: string, body: RequestBody, field: string): Promise<T>;
  async write(path: string, body: RequestBody = {}, field?: string): Promise<unknown> {
    const response = await this.send('POST', path, body);
    if (field === undefined) return response['data'];
    const value = getAt(response, field);
    assert(value !== undefined, `POST ${path}: the response has no ${field}`);
    return value;
  }

  /**
   * Logs in or creates a token, and returns a client with the new token. That client keeps only this one's node,
   * `namespace` and `pathPrefix`. A request to a path that contains `login` is sent without a token.
   */
  async obtainToken(path: string, body: JsonFields = {}): Promise<TestClient> {
    const sender = path.includes('login') ? this.with({ token: '' }) : this;
    const token = await sender.write(path, body, 'auth.client_token');
    return new TestClient(this.node, { token, namespace: this.namespace, pathPrefix: this.pathPrefix });
  }

  /** Creates a child token, and returns a client like that of `obtainToken`. */
  async createToken(body: JsonFields = {}): Promise<TestClient> {
    return await this.obtainToken('auth/token/create', body);
  }
}

/** A `TestNode`, or any other server with Vault's HTTP API. The client reads these properties for each request. */
export interface ApiServer {
  /** The URL of the API, without `/v1`. */
  readonly http: string;
  /** The CA certificate that verifies an `https` URL. */
  readonly caFile?: string;
  readonly rootToken?: string;
  /** The default of the option `agent`. */
  readonly agent?: HttpClient | undefined;
}

export interface TestClientOptions {
  /** Defaults to the node's root token. With '', the client sends no token. */
  readonly token?: string | undefined;
  /** Selects a namespace with the header `X-Vault-Namespace`. */
  readonly namespace?: string | undefined;
  /** Precedes every path. A value such as `team/` selects a namespace without the header. */
  readonly pathPrefix?: string | undefined;
  readonly headers?: { readonly [name: string]: string } | undefined;
  /** A TLS client certificate, followed by its chain, in PEM. */
  readonly cert?: string | undefined;
  /** The private key of `cert`, in PEM. */
  readonly key?: string | undefined;
  /** The source IP address of the connection. */
  readonly localAddress?: string | undefined;
  /** The deadline of each request, in milliseconds. Defaults to `waitTimeoutMs`. */
  readonly withinMs?: number | undefined;
  /** Keeps connections open. Without an agent, each request opens a connection. */
  readonly agent?: HttpClient | undefined;
}

export interface TestCallOptions extends TestClientOptions {
  readonly body?: RequestBody | undefined;
}

export interface JsonFields {
  readonly [name: string]: unknown;
}

/** Fields are sent as JSON, and bytes as they are. */
export type RequestBody = JsonFields | Uint8Array;

/** `headers` and `bytes` are not enumerable, so `toEqual` compares two responses by their status and body. */
export interface TestResponse {
  readonly status: number;
  /** The body as text. */
  readonly text: string;
  /** The parsed body, or an empty object if the body is not a JSON object. */
  readonly body: JsonFields;
  /** The headers, with lower-case names. */
  readonly headers: { readonly [name: string]: string | string[] | undefined };
  readonly bytes: Buffer;
}

const responseBytesMax = 256 * 1024 * 1024;

async function exchange(client: TestClient, method: string, path: string, body?: RequestBody): Promise<TestResponse> {
  const { node, token, namespace, pathPrefix } = client;
  const { cert, key, localAddress, withinMs = waitTimeoutMs, agent = node.agent } = client.options;
  assert((cert === undefined) === (key === undefined), 'the options cert and key need each other');
  const url = new URL(`/v1/${pathPrefix}${path}`, node.http);
  const request = {
    method,
    headers: {
      ...(agent === undefined && { connection: 'close' }),
      ...(method === 'PATCH' && { 'Content-Type': 'application/merge-patch+json' }),
      ...(namespace !== '' && { 'X-Vault-Namespace': namespace }),
      ...client.options.headers,
      ...(token !== '' && { 'X-Vault-Token': token }),
    },
    body: body === undefined || body instanceof Uint8Array ? body : JSON.stringify(body),
    ca: url.protocol === 'https:' && node.caFile !== undefined ? readFileSync(node.caFile, 'utf8') : undefined,
    clientCertificate: cert !== undefined && key !== undefined ? { cert, key } : undefined,
    localAddress,
    signal: AbortSignal.timeout(Math.ceil(withinMs)),
    responseBytesMax,
  };
  const connections = agent ?? new HttpClient();
  try {
    const { status, headers, body: bytes } = await connections.request(url, request);
    return parseResponse(status, headers, bytes);
  } catch (error) {
    throw request.signal.aborted ? new Error(`${node.http} did not respond within ${withinMs} ms`) : error;
  } finally {
    if (agent === undefined) connections.destroy();
  }
}

function parseResponse(status: number, headers: TestResponse['headers'], bytes: Buffer): TestResponse {
  const text = bytes.toString();
  const isJson = /^application\/([\w.-]+\+)?json/.test(String(headers['content-type']));
  const parsed: unknown = isJson && text !== '' ? JSON.parse(text) : {};
  const response = { status, text, body: isObject(parsed) ? parsed : {}, headers, bytes };
  return Object.defineProperties(response, { headers: { enumerable: false }, bytes: { enumerable: false } });
}
