import { type RequestAttemptResult, type RequestAttemptSender, RequestRetrier } from './attempts.ts';
import type { CallOptions, RefusedOutcome, UnknownOutcome } from './client.ts';
import { isNodePath } from './endpoints/node-paths.ts';
import { isForeignResponse } from './foreign-response.ts';
import { buildAttemptHeaders, type HttpClientOptions, openHttpTransport, parseResponse } from './http-client.ts';
import type { HttpRequest, HttpRequestResult } from './http-exchange.ts';

export type RelayedResponse = Extract<HttpRequestResult, { readonly kind: 'response' }>;

export interface HttpRelay {
  /** Returns a node's response as it is, whatever its status, or else why there is none. */
  readonly send: (
    request: Pick<HttpRequest, 'method' | 'target' | 'headers' | 'body' | 'responseBytesMax'>,
    options: CallOptions,
  ) => Promise<RelayedResponse | RefusedOutcome | UnknownOutcome>;
  readonly close: () => void;
}

/**
 * Sends another client's HTTP requests with the failover of `openHttpClient`.
 * A write whose response is lost is repeated only if it has an idempotency key.
 *
 * @throws {TypeError} If `addresses` is empty or contains a malformed address.
 */
export function openHttpRelay(clientOptions: HttpClientOptions): HttpRelay {
  // Another client's request may have any header, which an item of a batch may not.
  const transport = openHttpTransport({ ...clientOptions, batch: false });
  const attempts = new RequestRetrier({ ...clientOptions, idempotencyKeys: 'none' }, transport.endpoints);
  const send: HttpRelay['send'] = async (request, options) => {
    const [path = ''] = request.target.slice('/v1/'.length).split('?', 1);
    const operation = /^(GET|HEAD|LIST|SCAN)$/.test(request.method) ? 'read' : 'write';
    // Each attempt has its own record, because an abandoned one can end after a later one.
    const records: { response?: RelayedResponse; result?: RequestAttemptResult<unknown> }[] = [];
    const sendAttempt: RequestAttemptSender<unknown> = async (attempt) => {
      const { timeoutMs, signal } = attempt;
      const headers = { ...request.headers, ...buildAttemptHeaders(attempt) };
      const record: (typeof records)[number] = {};
      records.push(record);
      const accepted = await transport.send({ ...request, headers, timeoutMs, signal }, attempt, (response, node) => {
        if (response.kind !== 'response' || (response.status < 400 && isForeignResponse(response, path)))
          return parseResponse(response, node, path);
        // Only an error needs parsing, to decide on a retry.
        const applied = { kind: 'applied', data: {}, address: node.address.text } as const;
        record.response = response;
        record.result = response.status < 400 ? applied : parseResponse(response, node, path);
        return record.result;
      });
      // The transport discards the response of a node in an earlier epoch.
      if (accepted !== record.result) delete record.response;
      return accepted;
    };
    const outcome = await attempts.run(operation, options, sendAttempt, isNodePath(path));
    const { response, result } = records.at(-1) ?? {};
    // A refusal does not show that an earlier attempt, whose response was lost, had no effect.
    if (response !== undefined && (outcome.kind !== 'unknown' || result?.kind === 'unknown')) return response;
    return outcome.kind === 'applied' ? { kind: 'unknown', message: 'the response was lost' } : outcome;
  };
  return { send, close: transport.close };
}
