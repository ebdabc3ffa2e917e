import { readFileSync } from 'node:fs';
import { isObject } from '@lockstep/contract/fields';
import { HttpClient, sendRequest } from '@lockstep/net/http-client';

export { HttpClient };

/** One call to a development node's HTTP door, for setting the cluster up. */
export interface AdminCall {
  readonly address: string;
  readonly caFile: string;
  readonly method: string;
  readonly path: string;
  readonly token?: string;
  readonly body?: { readonly [name: string]: unknown };
  readonly headers?: { readonly [name: string]: string };
  /** Where it comes from, where this machine has several addresses. */
  readonly localAddress?: string;
  /** Instead of `answerWithinMs`. */
  readonly withinMs?: number;
  /** Keeps connections for the next call; without one each call has its own. */
  readonly agent?: HttpClient;
}

export interface AdminAnswer {
  readonly status: number;
  /** The body as it came. */
  readonly text: string;
  /** Parsed, where it is a JSON object; otherwise empty. */
  readonly body: { readonly [name: string]: unknown };
}

/** A node on this machine that has not answered by then is not there yet, or hangs. */
const answerWithinMs = 10_000;
const responseBytesMax = 256 * 1024 * 1024;

/** Rejects when the node can't be reached; any HTTP status is an answer. */
export async function adminCall(call: AdminCall): Promise<AdminAnswer> {
  const { withinMs = answerWithinMs } = call;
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
    throw request.signal.aborted ? new Error(`${call.address} did not answer in ${withinMs} ms`) : error;
  });
  const text = response.body.toString();
  const isJson = String(response.headers['content-type']).startsWith('application/json');
  return { status: response.status, text, body: isJson ? parsed(text) : {} };
}

function parsed(text: string): { readonly [name: string]: unknown } {
  const body: unknown = text === '' ? {} : JSON.parse(text);
  return isObject(body) ? body : {};
}
