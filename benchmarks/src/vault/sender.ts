import { setTimeout as pause } from 'node:timers/promises';
import type { LoadOutcome } from '../load.ts';
import { HttpConnection } from '@lockstep/test/support/targets/http-connection';
import type { Target, VaultRequest } from '@lockstep/test/support/targets/target';

/** A client of its own, which stays with a node until that one fails, and then goes on with the next. */
export interface Sender {
  readonly send: (request: VaultRequest) => Promise<LoadOutcome>;
  readonly close: () => void;
}

/** Why requests failed, and how often; bounded, since texts can name anything. */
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

/** A refused client waits this long, as a polite one would, before it asks again. */
const restMs = 20;

/** Over HTTP/1.1, on a connection that nobody else uses. */
export class HttpSender implements Sender {
  readonly #target: Target;
  readonly #refusals: Refusals;
  #at: number;
  #connection: HttpConnection | undefined;

  /** Begins with the node number `first`, modulo how many there are. */
  constructor(target: Target, first: number, refusals: Refusals) {
    this.#target = target;
    this.#at = first;
    this.#refusals = refusals;
  }

  async send(request: VaultRequest): Promise<LoadOutcome> {
    const address = this.#target.addresses[this.#at % this.#target.addresses.length] ?? '';
    if (this.#connection?.isOpen !== true) this.#connection = await HttpConnection.open(address, this.#target.ca);
    if (this.#connection === undefined) return await this.#failed('refused', 'nobody answers there');
    const answer = await this.#connection.send(httpText(address, request));
    if (answer === undefined) return await this.#failed('unknown', 'the connection broke');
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
