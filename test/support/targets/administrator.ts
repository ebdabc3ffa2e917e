import { setTimeout as pause } from 'node:timers/promises';
import type { Json } from '@lockstep/client/client';
import { isObject } from '@lockstep/contract/fields';
import { HttpConnection } from './http-connection.ts';
import type { Target, VaultRequest } from './target.ts';

/** Long enough for initialization on a busy machine. A timeout there would lose the root token. */
const answerWithinMs = 120_000;
const triesMax = 100;
const restMs = 50;

/** Sends sequential setup requests to a benchmark target. Failed requests throw. */
export class Administrator {
  readonly #target: Target;
  readonly #connection: HttpConnection;

  private constructor(target: Target, connection: HttpConnection) {
    this.#target = target;
    this.#connection = connection;
  }

  static async open(target: Target): Promise<Administrator> {
    for (const address of target.addresses) {
      const connection = await HttpConnection.open(address, target.ca, answerWithinMs);
      if (connection !== undefined) return new Administrator(target, connection);
    }
    throw new Error(`${target.name}: cannot connect to ${target.addresses.join(' or ')}`);
  }

  /** Sends a request and returns the response's `auth` or `data`, or the whole body if it has neither. */
  async ask(
    method: VaultRequest['method'],
    path: string,
    data?: { readonly [field: string]: Json },
  ): Promise<{ readonly [field: string]: unknown }> {
    const body = data === undefined ? '' : JSON.stringify(data);
    const answer = await this.#connection.send(
      `${method} /v1/${path} HTTP/1.1\r\nHost: vault\r\nX-Vault-Token: ${this.#target.token}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
    );
    if (answer === undefined || answer.status >= 400)
      throw new Error(`${this.#target.name}: ${path}: ${answer?.status ?? 'no response'} ${answer?.body ?? ''}`);
    const parsed: unknown = answer.body === '' ? {} : JSON.parse(answer.body);
    const found = isObject(parsed) ? (parsed['auth'] ?? parsed['data'] ?? parsed) : undefined;
    return isObject(found) ? found : {};
  }

  /** Retries a request a bounded number of times, for mounts that are still initializing. */
  async askUntilTaken(...request: Parameters<Administrator['ask']>): Promise<void> {
    for (let left = triesMax; ; left--) {
      try {
        await this.ask(...request);
        return;
      } catch (error) {
        if (left === 0) throw error;
        await pause(restMs);
      }
    }
  }

  /** Sends a request and returns one string field of the response. */
  async askFor(
    field: string,
    method: VaultRequest['method'],
    path: string,
    data: { readonly [field: string]: Json } = {},
  ): Promise<string> {
    const value = (await this.ask(method, path, method === 'GET' ? undefined : data))[field];
    if (typeof value !== 'string') throw new Error(`${this.#target.name}: ${path} returned no ${field}`);
    return value;
  }

  close(): void {
    this.#connection.close();
  }
}
