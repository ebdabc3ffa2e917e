import { setTimeout } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { loadCaPem, parseAddress } from '@lockstep/client/addresses';
import { buildRequestTarget } from '@lockstep/client/http-client';
import {
  sendHttpRequest,
  type HttpRequestResult,
  type HttpNodeConnectionPool,
  openHttpNodeConnectionPool,
} from '@lockstep/client/http-exchange';
import { parseExactJson } from '@lockstep/contract/json';
import { buildNamespaceHeader } from '../api.ts';
import { remoteErrorExitCode, CliError, createLocalError } from '../failure.ts';
import { importResponseTimeoutMs, importRetryInitialBackoffMs, importRequestAttemptsMax } from './limits.ts';
import type { ClientSettings } from '../settings.ts';

const portDefault = 8200;

export type HttpMethod = 'GET' | 'LIST' | 'POST' | 'DELETE';

/** A client for the source or target server of an import. */
export interface MigrationClient {
  readonly address: string;
  /**
   * Returns the response's `data`, or undefined for a 404. Throws `ResponseError` for other error statuses, and
   * `CliError` if the server is unreachable.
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

/** Creates a client from CLI settings. `tokenName` is the environment variable to suggest if the token is missing. */
export function createClientFromSettings(
  settings: ClientSettings,
  tokenName: string,
  headers: { readonly [name: string]: string } = {},
): MigrationClient {
  const { address, token, caFile, skipVerify, serverName } = settings;
  if (token === undefined) throw createLocalError(`no token for ${address}`, `Set ${tokenName}.`);
  try {
    const ca = caFile === undefined ? undefined : loadCaPem({ caFile });
    const tls = { ca, skipVerify, ...(serverName === undefined ? {} : { serverName }) };
    return createMigrationClient({
      node: openHttpNodeConnectionPool(parseAddress(address, portDefault), tls),
      token,
      headers: { ...buildNamespaceHeader(settings), ...headers },
    });
  } catch (error) {
    throw createLocalError(error instanceof Error ? error.message : String(error));
  }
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
      throw new CliError(
        remoteErrorExitCode,
        result.message,
        'Run the same command again to resume when the server is reachable.',
      );
    }
    await setTimeout(importRetryInitialBackoffMs * 2 ** (attempt - 1));
  }
}

/** Parses JSON and preserves the source text of numbers, which a double could silently round. */
function parse(body: Buffer, url: string): JsonObject {
  if (body.length === 0) return {};
  try {
    return parseExactJson(body.toString('utf8')) as JsonObject;
  } catch {
    // The parser's message quotes the body, which can hold a secret.
    throw new CliError(remoteErrorExitCode, `${url} returned invalid JSON`);
  }
}

/** Returns the named field if it is a string, otherwise an empty string. */
export function getStringField(object: JsonObject | null | undefined, name: string): string {
  const value = object?.[name];
  return typeof value === 'string' ? value : '';
}

/** Returns the objects in the named field if it is an array, otherwise an empty array. */
export function getObjectArrayField(object: JsonObject | undefined, name: string): readonly JsonObject[] {
  const value = object?.[name];
  return Array.isArray(value) ? value.filter((item) => typeof item === 'object' && item !== null) : [];
}
