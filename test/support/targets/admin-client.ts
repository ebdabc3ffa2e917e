import { setTimeout as pause } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { isObject } from '@lockstep/contract/fields';
import { HttpConnection } from './http-connection.ts';
import type { BenchmarkTarget, VaultRequest } from './target.ts';

/**
 * Response timeout, long enough for `sys/init` on a busy machine. If that request timed out, the root token would be
 * lost.
 */
const responseTimeoutMs = 120_000;
const triesMax = 100;
const retryDelayMs = 50;

/** Sends sequential setup requests to a benchmark target. Failed requests throw. */
export class AdminClient {
  readonly #target: BenchmarkTarget;
  readonly #connection: HttpConnection;
  readonly #host: string;

  private constructor(target: BenchmarkTarget, connection: HttpConnection, host: string) {
    this.#host = host;
    this.#target = target;
    this.#connection = connection;
  }

  static async open(target: BenchmarkTarget): Promise<AdminClient> {
    for (const address of target.addresses) {
      const connection = await HttpConnection.open(address, target.ca, responseTimeoutMs);
      if (connection !== undefined) return new AdminClient(target, connection, new URL(address).host);
    }
    throw new Error(
      `${target.name}: cannot connect to ${target.addresses.join(' or ')}; check the address and the CA certificate`,
    );
  }

  /** Sends a request and returns the response's `auth` or `data`, or the whole body if it has neither. */
  async request(
    method: VaultRequest['method'],
    path: string,
    data?: JsonObject,
  ): Promise<{ readonly [field: string]: unknown }> {
    const body = await this.requestBody(method, path, data);
    const found = body['auth'] ?? body['data'] ?? body;
    return isObject(found) ? found : {};
  }

  /** Sends a request and returns the response's whole body. */
  async requestBody(
    method: VaultRequest['method'],
    path: string,
    data?: JsonObject,
    headers: VaultRequest['headers'] = {},
  ): Promise<{ readonly [field: string]: unknown }> {
    const body = data === undefined ? '' : JSON.stringify(data);
    const all = {
      Host: this.#host,
      'X-Vault-Token': this.#target.token,
      'Content-Length': Buffer.byteLength(body),
      ...headers,
    };
    const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
    const response = await this.#connection.send(`${method} /v1/${path} HTTP/1.1\r\n${lines.join('')}\r\n${body}`);
    if (response === undefined || response.status >= 400)
      throw new Error(`${this.#target.name}: ${path}: ${response?.status ?? 'no response'} ${response?.body ?? ''}`);
    const parsed: unknown = response.body === '' ? {} : JSON.parse(response.body);
    return isObject(parsed) ? parsed : {};
  }

  /** Retries a request a bounded number of times, for mounts that are still initializing. */
  async requestWithRetry(...request: Parameters<AdminClient['request']>): Promise<void> {
    for (let left = triesMax; ; left--) {
      try {
        await this.request(...request);
        return;
      } catch (error) {
        if (left === 0) throw error;
        await pause(retryDelayMs);
      }
    }
  }

  /** Sends a request and returns one string field of the response. */
  async requestField(
    field: string,
    method: VaultRequest['method'],
    path: string,
    data: JsonObject = {},
  ): Promise<string> {
    const value = (await this.request(method, path, method === 'GET' ? undefined : data))[field];
    if (typeof value !== 'string') throw new Error(`${this.#target.name}: ${path} returned no ${field}`);
    return value;
  }

  close(): void {
    this.#connection.close();
  }
}
