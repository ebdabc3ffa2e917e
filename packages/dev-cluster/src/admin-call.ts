import { readFileSync } from 'node:fs';
import { isObject } from '@lockstep/contract/fields';
import { HttpClient, sendRequest } from '@lockstep/net/http-client';

export { HttpClient };

/** An HTTP API request to a development node, used for cluster setup. */
export interface AdminRequest {
  readonly address: string;
  readonly caFile: string;
  readonly method: string;
  readonly path: string;
  readonly token?: string;
  readonly body?: { readonly [name: string]: unknown };
  readonly headers?: { readonly [name: string]: string };
  /** Source IP address of the connection. */
  readonly localAddress?: string;
  /** Socket timeout in milliseconds. Defaults to 10 seconds. */
  readonly withinMs?: number;
  /** Agent for connection reuse. By default, each request opens a new connection. */
  readonly agent?: HttpClient;
}

export interface AdminResponse {
  readonly status: number;
  /** Raw response body. */
  readonly text: string;
  /** Parsed response body, or an empty object if the body is not a JSON object. */
  readonly body: { readonly [name: string]: unknown };
}

/** Default request timeout. A local node that takes longer is still starting or has hung. */
const defaultTimeoutMs = 10_000;
const responseBytesMax = 256 * 1024 * 1024;

/**
 * Sends a request to a node and returns the response, whatever its status. Rejects on a connection error or timeout.
 */
export async function sendAdminRequest(call: AdminRequest): Promise<AdminResponse> {
  const { withinMs = defaultTimeoutMs } = call;
  const url = new URL(`/v1/${call.path}`, call.address);
  const headers = { ...call.headers, ...(call.token === undefined ? {} : { 'X-Vault-Token': call.token }) };
  const request = {
    method: call.method,
    headers,
    body: call.body === undefined ? undefined : JSON.stringify(call.body),
    ca: url.protocol === 'https:' ? readFileSync(call.caFile, 'utf8') : undefined,
    localAddress: call.localAddress,
    signal: AbortSignal.timeout(Math.ceil(withinMs)),
    responseBytesMax,
  };
  const response = await (call.agent?.request(url, request) ?? sendRequest(url, request)).catch((error: unknown) => {
    throw request.signal.aborted ? new Error(`${call.address} did not respond within ${withinMs} ms`) : error;
  });
  const text = response.body.toString();
  const isJson = String(response.headers['content-type']).startsWith('application/json');
  return { status: response.status, text, body: isJson ? parseJsonObject(text) : {} };
}

function parseJsonObject(text: string): { readonly [name: string]: unknown } {
  const body: unknown = text === '' ? {} : JSON.parse(text);
  return isObject(body) ? body : {};
}
