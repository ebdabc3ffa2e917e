import { setTimeout as pause } from 'node:timers/promises';
import type { LoadOutcome } from '../load.ts';
import { HttpConnection } from '@lockstep/test/support/targets/http-connection';
import type { Target, VaultRequest } from '@lockstep/test/support/targets/target';

/** A load client that uses one node until it fails, then moves to the next. */
export interface Sender {
  readonly send: (request: VaultRequest) => Promise<LoadOutcome>;
  readonly close: () => void;
}

/** Counts failures by message. The number of distinct messages is capped, because they can contain arbitrary text. */
export class Refusals {
  readonly #counts = new Map<string, number>();

  add(why: string): void {
    const kind = this.#counts.has(why) || this.#counts.size < kindsMax ? why : 'others';
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
  }

  toJson(): { readonly [why: string]: number } {
    return Object.fromEntries(this.#counts);
  }
}
const kindsMax = 20;
const whyLengthMax = 160;

/** Backoff after a failed request. */
const restMs = 20;

/** Sends requests over a dedicated HTTP/1.1 connection. */
export class HttpSender implements Sender {
  readonly #target: Target;
  readonly #refusals: Refusals;
  #at: number;
  #connection: HttpConnection | undefined;

  /** Starts at node index `first`, modulo the number of nodes. */
  constructor(target: Target, first: number, refusals: Refusals) {
    this.#target = target;
    this.#at = first;
    this.#refusals = refusals;
  }

  async send(request: VaultRequest): Promise<LoadOutcome> {
    const address = this.#target.addresses[this.#at % this.#target.addresses.length] ?? '';
    if (this.#connection?.isOpen !== true) this.#connection = await HttpConnection.open(address, this.#target.ca);
    if (this.#connection === undefined) return await this.#failed('refused', 'connection failed');
    const answer = await this.#connection.send(httpText(address, request));
    if (answer === undefined) return await this.#failed('unknown', 'connection lost');
    if (answer.status < 400) return 'applied';
    const why = `${answer.status} ${answer.body.trim().slice(0, whyLengthMax)}`;
    if (answer.status >= 500) return await this.#failed('refused', why);
    this.#refusals.add(why);
    return 'refused';
  }

  close(): void {
    this.#connection?.close();
  }

  async #failed(outcome: LoadOutcome, why: string): Promise<LoadOutcome> {
    this.#refusals.add(why);
    this.#connection?.close();
    this.#at += 1;
    await pause(restMs);
    return outcome;
  }
}

function httpText(address: string, { method, path, data, token }: VaultRequest): string {
  const body = data === undefined ? '' : JSON.stringify(data);
  const host = address.slice(address.indexOf('//') + 2);
  const authorization = token === '' ? '' : `X-Vault-Token: ${token}\r\n`;
  const length =
    data === undefined ? '' : `Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n`;
  return `${method} /v1/${path} HTTP/1.1\r\nHost: ${host}\r\n${authorization}${length}\r\n${body}`;
}
