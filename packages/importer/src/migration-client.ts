import { setTimeout } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { buildRequestTarget } from '@lockstep/client/http-client';
import { sendHttpRequest, type HttpRequestResult, type HttpNodeConnectionPool } from '@lockstep/client/http-exchange';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import { parseExactJson } from '@lockstep/contract/json';
import { ImportError } from './import-error.ts';

/** Maximum attempts per request, with exponential backoff, to outlast a leader change or a busy Vault. */
const importRequestAttemptsMax = 6;
const importRetryInitialBackoffMs = 200;
const importResponseTimeoutMs = 60_000;

export type HttpMethod = 'GET' | 'LIST' | 'POST' | 'DELETE';

/** A client for the source or target server of an import. */
export interface MigrationClient {
  readonly address: string;
  /**
   * Returns the response's `data`, or undefined for a 404. Throws `ResponseError` for other error statuses, and
   * `ImportError` if the server is unreachable.
   */
  readonly request: (
    method: HttpMethod,
    path: string,
    body?: JsonObject,
    query?: JsonObject,
  ) => Promise<JsonObject | undefined>;
}

/** An error response. It is reported for the affected resource and does not abort the import. */
export class ResponseError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = 'ResponseError';
    this.status = status;
  }
}

export function createMigrationClient(options: {
  readonly node: HttpNodeConnectionPool;
  readonly token: string;
  readonly headers?: { readonly [name: string]: string };
}): MigrationClient {
  const headers = { 'X-Vault-Token': options.token.trim(), 'X-Vault-Request': 'true', ...options.headers };
  const address = options.node.address.text;
  return {
    address,
    request: async (method, path, body, query = {}) => {
      const result = await sendWithRetries(options.node, {
        method: method === 'LIST' ? 'GET' : method,
        target: buildRequestTarget(path, method === 'LIST' ? { ...query, list: true } : query),
        headers: body === undefined ? headers : { ...headers, 'Content-Type': 'application/json' },
        body: body === undefined ? undefined : JSON.stringify(body),
        timeoutMs: importResponseTimeoutMs,
      });
      const parsed = parse(result.body, `${address}/v1/${path}`);
      if (result.status < 300) return parsed['data'] === null ? undefined : ((parsed['data'] ?? parsed) as JsonObject);
      if (result.status === 404) return undefined;
      const errors = Array.isArray(parsed['errors']) ? parsed['errors'].map(String).join('; ') : '';
      throw new ResponseError(result.status, errors === '' ? `HTTP status ${result.status}` : errors.trim());
    },
  };
}

type CompletedExchange = Extract<HttpRequestResult, { kind: 'response' }>;

/** Retries on network errors, 429 and 5xx. All import requests are safe to repeat. */
async function sendWithRetries(
  node: HttpNodeConnectionPool,
  request: Parameters<typeof sendHttpRequest>[1],
): Promise<CompletedExchange> {
  for (let attempt = 1; ; attempt++) {
    const result = await sendHttpRequest(node, request);
    const isRetryable = result.kind !== 'response' || result.status === 429 || result.status >= 500;
    if (!isRetryable) return result;
    if (attempt === importRequestAttemptsMax) {
      if (result.kind === 'response') return result;
      throw new ImportError(
        'remote',
        result.message,
        'Run the same command again to resume when the server is reachable.',
      );
    }
    await setTimeout(computeBackoffMs(attempt - 1, importRetryInitialBackoffMs));
  }
}

/** Parses JSON and preserves the source text of numbers, which a double could silently round. */
function parse(body: Buffer, url: string): JsonObject {
  if (body.length === 0) return {};
  try {
    return parseExactJson(body.toString('utf8')) as JsonObject;
  } catch {
    // The parser's message quotes the body, which can hold a secret.
    throw new ImportError('remote', `${url} returned invalid JSON`);
  }
}

/** Returns the named field if it is a string, otherwise an empty string. */
export function getStringField(object: JsonObject | null | undefined, name: string): string {
  const value = object?.[name];
  return typeof value === 'string' ? value : '';
}
