import { setTimeout } from 'node:timers/promises';
import type { Json, JsonObject } from '@lockstep/client/client';
import { caOf, parseAddress } from '@lockstep/client/addresses';
import { targetOf } from '@lockstep/client/http-client';
import { exchange, type HttpExchange, type HttpNode, openHttpNode } from '@lockstep/client/http-exchange';
import { exitRemote, Failure, localFailure } from '../failure.ts';
import { answerWithinMs, pauseMsFirst, triesMax } from './limits.ts';
import type { Settings } from '../settings.ts';

const portDefault = 8200;

export type Method = 'GET' | 'LIST' | 'POST' | 'DELETE';

/** A client for the source or target server of an import. */
export interface Side {
  readonly address: string;
  /**
   * Returns the response's `data`, or undefined for a 404. Throws `ResponseError` for other error statuses, and
   * `CliError` if the server is unreachable.
   */
  readonly ask: (
    method: Method,
    path: string,
    body?: JsonObject,
    query?: JsonObject,
  ) => Promise<JsonObject | undefined>;
}

/** An error response. It is reported for the affected resource and does not abort the import. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = 'ResponseError';
    this.status = status;
  }
}

export function openSide(of: {
  readonly node: HttpNode;
  readonly token: string;
  readonly headers?: { readonly [name: string]: string };
}): Side {
  const headers = { 'X-Vault-Token': of.token, 'X-Vault-Request': 'true', ...of.headers };
  const address = of.node.address.spelled;
  return {
    address,
    ask: async (method, path, body, query = {}) => {
      const got = await answered(of.node, {
        method: method === 'LIST' ? 'GET' : method,
        target: targetOf(path, method === 'LIST' ? { ...query, list: true } : query),
        headers: body === undefined ? headers : { ...headers, 'Content-Type': 'application/json' },
        body: body === undefined ? undefined : JSON.stringify(body),
        timeoutMs: answerWithinMs,
      });
      const said = parse(got.body, `${address}/v1/${path}`);
      if (got.status < 300) return said['data'] === null ? undefined : ((said['data'] ?? said) as JsonObject);
      if (got.status === 404) return undefined;
      const errors = Array.isArray(said['errors']) ? said['errors'].map(String).join('; ') : '';
      throw new Refusal(got.status, errors === '' ? `HTTP status ${got.status}` : errors.trim());
    },
  };
}

/** Creates a client from CLI settings. `tokenName` is the environment variable to suggest if the token is missing. */
export function sideOf(settings: Settings, tokenName: string, headers: { readonly [name: string]: string } = {}): Side {
  const { address, token, caFile, skipVerify, serverName } = settings;
  if (token === undefined) throw localFailure(`no token for ${address}`, `Set ${tokenName}.`);
  try {
    const ca = caFile === undefined ? undefined : caOf({ caFile });
    const tls = { ca, skipVerify, ...(serverName === undefined ? {} : { serverName }) };
    return openSide({ node: openHttpNode(parseAddress(address, portDefault), tls), token, headers });
  } catch (fault) {
    throw localFailure(fault instanceof Error ? fault.message : String(fault));
  }
}

type Answered = Extract<HttpExchange, { kind: 'answered' }>;

/** Retries on network errors, 429 and 5xx. All import requests are safe to repeat. */
async function answered(node: HttpNode, request: Parameters<typeof exchange>[1]): Promise<Answered> {
  for (let attempt = 1; ; attempt++) {
    const got = await exchange(node, request);
    const isBusy = got.kind !== 'answered' || got.status === 429 || got.status >= 500;
    if (!isBusy) return got;
    if (attempt === triesMax) {
      if (got.kind === 'answered') return got;
      throw new Failure(exitRemote, got.message, 'Run the same command again to resume when the server is reachable.');
    }
    await setTimeout(pauseMsFirst * 2 ** (attempt - 1));
  }
}

/** Parses JSON and preserves the source text of numbers, which a double could silently round. */
function parse(body: Buffer, url: string): JsonObject {
  if (body.length === 0) return {};
  try {
    const keep = (_key: string, value: Json, context?: { readonly source?: string }): unknown => {
      const source = context?.source;
      if (typeof value !== 'number' || source === undefined || String(value) === source) return value;
      return rawJson(source);
    };
    return JSON.parse(body.toString('utf8'), keep as (key: string, value: unknown) => unknown);
  } catch (cause) {
    throw new Failure(exitRemote, `${url} returned invalid JSON`, String(cause));
  }
}

/** Calls `JSON.rawJSON`, which TypeScript's library does not declare yet. */
function rawJson(source: string): unknown {
  return (JSON as JSON & { readonly rawJSON: (text: string) => unknown }).rawJSON(source);
}

/** Returns the named field if it is a string, otherwise an empty string. */
export function textIn(object: JsonObject | null | undefined, name: string): string {
  const value = object?.[name];
  return typeof value === 'string' ? value : '';
}
