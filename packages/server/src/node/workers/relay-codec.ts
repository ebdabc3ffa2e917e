// Cloneable forms of requests, responses and write outcomes. JSON values travel as text, because a number that keeps
// its source text (`RawNumber`) cannot be cloned.
import type { Reply } from '@lockstep/contract/engine';
import type { MountId } from '@lockstep/contract/ids';
import { type JsonObject, parseExactJson } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import type { WriteOutcome } from '../../apply/pending-writes.ts';
import type { ApiRequest, ApiResponse, UnaryResponse } from '../../request/api-request.ts';
import { decodeError, type EncodedError, encodeError, toBuffer, toCloneableBytes } from './thread-channel.ts';

type UncloneableField =
  | 'token'
  | 'signal'
  | 'body'
  | 'rawBody'
  | 'readExactData'
  | 'clientCertificate'
  | 'clientIntermediates'
  | 'headerValues'
  | 'headerNames';

export interface EncodedRequest {
  readonly plain: Omit<ApiRequest, UncloneableField>;
  readonly token: string | undefined;
  readonly hasStreamedBody: boolean;
  readonly rawBody: Uint8Array | undefined;
  readonly exactJson: string | undefined;
  readonly certificate: Uint8Array | undefined;
  readonly intermediates: readonly Uint8Array[];
  readonly headers: ReadonlyMap<string, readonly string[]>;
}

export function encodeRequest(request: ApiRequest): EncodedRequest {
  const {
    token,
    signal: _,
    body,
    rawBody,
    readExactData,
    clientCertificate,
    clientIntermediates,
    headerValues,
    headerNames,
    ...plain
  } = request;
  const certificate = clientCertificate?.();
  return {
    plain,
    token: token?.revealText(),
    hasStreamedBody: body !== undefined,
    rawBody: rawBody && toCloneableBytes(rawBody),
    exactJson: readExactData && JSON.stringify(readExactData()),
    certificate: certificate && toCloneableBytes(certificate),
    intermediates: clientIntermediates?.().map(toCloneableBytes) ?? [],
    headers: new Map(headerNames?.().map((name) => [name, headerValues?.(name) ?? []])),
  };
}

/** Decodes a request. `readBody` is called only if the request has a streamed body. */
export function decodeRequest(
  { plain, token, hasStreamedBody, rawBody, exactJson, certificate, intermediates, headers }: EncodedRequest,
  signal: AbortSignal,
  readBody: () => AsyncIterable<Uint8Array>,
): ApiRequest {
  let exactData: JsonObject | undefined;
  return {
    ...plain,
    token: token === undefined ? undefined : Secret.fromText(token),
    signal,
    ...(hasStreamedBody && { body: readBody() }),
    ...(rawBody && { rawBody: toBuffer(rawBody) }),
    ...(exactJson !== undefined && { readExactData: () => (exactData ??= parseExactJson(exactJson) as JsonObject) }),
    clientCertificate: () => certificate && toBuffer(certificate),
    clientIntermediates: () => intermediates.map(toBuffer),
    headerValues: (name) => headers.get(name) ?? [],
    headerNames: () => [...headers.keys()],
  };
}

export type EncodedResponse =
  | { readonly kind: 'unary'; readonly json: string; readonly raw: Reply['raw'] }
  | Omit<Extract<ApiResponse, { kind: 'stream' }>, 'chunks' | 'close'>
  | { readonly kind: 'events'; readonly requestId: string; readonly position: string };

/** Encodes a response. For a stream or a subscription, the result describes only its start. */
export function encodeResponse(response: ApiResponse): EncodedResponse {
  if (response.kind === 'events')
    return { kind: 'events', requestId: response.requestId, position: response.subscription.position() };
  if (response.kind === 'stream') {
    const { chunks: _chunks, close: _close, ...start } = response;
    return start;
  }
  if (response.kind !== 'reply' || response.reply.raw === undefined)
    return { kind: 'unary', json: JSON.stringify(response), raw: undefined };
  const { raw, ...reply } = response.reply;
  return {
    kind: 'unary',
    json: JSON.stringify({ ...response, reply }),
    raw: { ...raw, body: toCloneableBytes(raw.body) },
  };
}

export function decodeUnaryResponse({ json, raw }: Extract<EncodedResponse, { kind: 'unary' }>): UnaryResponse {
  const response = parseExactJson(json) as UnaryResponse;
  if (raw === undefined || response.kind !== 'reply') return response;
  return { ...response, reply: { ...response.reply, raw: { ...raw, body: toBuffer(raw.body) } } };
}

export type EncodedOutcome =
  | Exclude<WriteOutcome, { kind: 'applied' | 'failed' }>
  | { readonly kind: 'applied'; readonly results: readonly (string | undefined)[] }
  | { readonly kind: 'failed'; readonly mount: MountId; readonly cause: EncodedError };

export function encodeOutcome(outcome: WriteOutcome): EncodedOutcome {
  if (outcome.kind === 'failed') return { ...outcome, cause: encodeError(outcome.cause) };
  if (outcome.kind !== 'applied') return outcome;
  return { kind: 'applied', results: outcome.results.map((result) => result && JSON.stringify(result)) };
}

export function decodeOutcome(outcome: EncodedOutcome): WriteOutcome {
  if (outcome.kind === 'failed') return { ...outcome, cause: decodeError(outcome.cause) };
  if (outcome.kind !== 'applied') return outcome;
  const results = outcome.results.map((json) =>
    json === undefined ? undefined : (parseExactJson(json) as JsonObject),
  );
  return { kind: 'applied', results };
}
