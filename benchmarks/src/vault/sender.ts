import { setTimeout as pause } from 'node:timers/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { LoadOutcome } from '../load.ts';
import { HttpConnection } from '@lockstep/test/support/targets/http-connection';
import type { BenchmarkTarget, VaultRequest } from '@lockstep/test/support/targets/target';

/** A load client that uses one node until it fails, then moves to the next. */
export interface RequestSender {
  readonly send: (request: VaultRequest) => Promise<LoadOutcome>;
  readonly close: () => void;
}

/** Counts failures by message. The number of distinct messages is capped, because they can contain arbitrary text. */
export class FailureCounts {
  readonly #counts = new Map<string, number>();

  add(reason: string): void {
    const kind = this.#counts.has(reason) || this.#counts.size < kindsMax ? reason : 'others';
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
  }

  clear(): void {
    this.#counts.clear();
  }

  toJson(): { readonly [reason: string]: number } {
    return Object.fromEntries(this.#counts);
  }
}
const kindsMax = 20;
const reasonLengthMax = 160;

/** Backoff after a failed request. */
const retryDelayMs = 20;

/** Sends requests over a dedicated HTTP/1.1 connection. */
export class HttpSender implements RequestSender {
  readonly #target: BenchmarkTarget;
  readonly #refusals: FailureCounts;
  readonly #trust: SecureContext;
  #at: number;
  #isClosed = false;
  #connection: HttpConnection | undefined;

  /** Starts at node index `first`, modulo the number of nodes. */
  constructor(target: BenchmarkTarget, first: number, refusals: FailureCounts) {
    this.#target = target;
    this.#trust = createSecureContext({ ca: target.ca });
    this.#at = first;
    this.#refusals = refusals;
  }

  async send(request: VaultRequest): Promise<LoadOutcome> {
    const address = this.#target.addresses[this.#at % this.#target.addresses.length] ?? '';
    if (this.#connection?.isOpen !== true) this.#connection = await HttpConnection.open(address, this.#trust);
    if (this.#connection === undefined) return await this.#failed('refused', 'connection failed');
    // A connection that opens after an interruption would keep the process alive.
    if (this.#isClosed) this.#connection.close();
    const response = await this.#connection.send(formatHttpRequest(address, request));
    if (response === undefined) return await this.#failed('unknown', 'connection lost');
    if (response.status < 400) return 'applied';
    const reason = `${response.status} ${response.body.trim().slice(0, reasonLengthMax)}`;
    if (response.status >= 500) return await this.#failed('refused', reason);
    this.#refusals.add(reason);
    return 'refused';
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
  }

  async #failed(outcome: LoadOutcome, reason: string): Promise<LoadOutcome> {
    this.#refusals.add(reason);
    this.#connection?.close();
    this.#at += 1;
    await pause(retryDelayMs);
    return outcome;
  }
}

/** Returns a request as HTTP/1.1 text. */
export function formatHttpRequest(address: string, request: VaultRequest): string {
  const { method, path, data, token, closesConnection, headers = {} } = request;
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const body = data === undefined ? '' : JSON.stringify(data);
  const host = address.slice(address.indexOf('//') + 2);
  const authorization = token === '' ? '' : `X-Vault-Token: ${token}\r\n`;
  const length = data === undefined ? '' : `Content-Type: ${type}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n`;
  const connection = closesConnection === true ? 'Connection: close\r\n' : '';
  const others = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  return `${method} /v1/${path} HTTP/1.1\r\nHost: ${host}\r\n${authorization}${connection}${others.join('')}${length}\r\n${body}`;
}
