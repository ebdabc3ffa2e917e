import { randomUUID } from 'node:crypto';
import { type ErrorCode, errorTable } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { type HttpReply, toHttpReply } from '@lockstep/server/listeners/http/http-reply';
import type { ApiRequest, RequestHandler, UnaryResponse } from '@lockstep/server/request/api-request';
import { toBatchItem } from './batches.ts';
import { type Machine, rootToken } from './cluster.ts';
import { loop } from './platform/virtual-time.ts';

export interface RequestOptions extends Partial<Omit<ApiRequest, 'token' | 'operation' | 'path' | 'data'>> {
  /** Defaults to the root token. An empty string sends none. */
  readonly token?: string;
  /** Defaults to a random running node. */
  readonly machine?: Machine | undefined;
}

export type Request = RequestOptions & Pick<ApiRequest, 'operation' | 'path'> & { readonly data: object };

/** The duration of a request, on the clock of `performance.now()`. */
export interface Interval {
  readonly sentMs: number;
  readonly receivedMs: number;
}

/** Adds the true times, in milliseconds since the Unix epoch. */
export type Timing = Interval & { readonly sentWallMs: number; readonly receivedWallMs: number };

/** A response in Vault's HTTP format. Nothing checks that the fields of the body are present, or have their types. */
export interface Response<Data = unknown> extends Timing {
  readonly requestId: string;
  readonly ok: boolean;
  readonly status: number;
  readonly code: ErrorCode | undefined;
  /** True if the error promises that the request changed nothing. */
  readonly isRefused: boolean;
  /** Alternating names and values. */
  readonly headers: readonly string[];
  readonly body: Buffer;
  readonly data: Data;
  readonly auth: { readonly [field in 'client_token' | 'accessor' | 'entity_id']: string } & {
    readonly policies: readonly string[];
    readonly lease_duration: number;
  };
  readonly wrap_info: { readonly token: string; readonly accessor: string };
  readonly lease_id: string;
  readonly lease_duration: number;
  readonly warnings?: readonly string[] | null;
  readonly errors?: readonly string[];
}

/** Sends one request to a node, without retries. If the node crashes meanwhile, the outcome is unknown. */
export async function sendRequest<Data>(request: Request, clock: { wallMs: number }): Promise<Response<Data>> {
  const sentMs = performance.now();
  const sentWallMs = clock.wallMs;
  const requestId = randomUUID();
  const { status, body = '{}', contentType, headers } = await callProcess(request, requestId);
  const bytes = Buffer.from(body);
  const receivedMs = performance.now();
  loop.trace.update(`${receivedMs} ${request.path} ${status}`).update(bytes);
  const code = errorCodes.find((known) => known === getHeader({ headers }, 'x-lockstep-error'));
  const isRefused = code !== undefined && errorTable[code].refused;
  const fields = contentType === 'application/json' ? JSON.parse(bytes.toString()) : {};
  const timing = { sentMs, receivedMs, sentWallMs, receivedWallMs: clock.wallMs };
  return { ...fields, ...timing, requestId, ok: status < 300, status, code, isRefused, headers, body: bytes };
}

/** Returns the options of a request with these headers, whose names are in lower case. */
export function withHeaders(headers: { readonly [name: string]: string }): RequestOptions {
  return { headerValues: (name) => [headers[name] ?? []].flat(), headerNames: () => Object.keys(headers) };
}

/** Returns the value of a header, or an empty string. */
export function getHeader({ headers }: Pick<Response, 'headers'>, name: string): string {
  return headers.find((_, at) => at % 2 === 1 && headers[at - 1]?.toLowerCase() === name.toLowerCase()) ?? '';
}

const errorCodes = Object.keys(errorTable).filter((code): code is ErrorCode => code in errorTable);
/** The share of requests that are sent in batches, of those that can be. */
const batchedShare = 0.5;

async function callProcess(sent: Request, requestId: string): Promise<HttpReply> {
  const { machine, token = rootToken, data, ...rest } = sent;
  const toReply = (response: UnaryResponse): HttpReply => toHttpReply(sent.operation, sent.path, response);
  const process = machine?.process;
  if (process?.handle === undefined)
    return toReply({ kind: 'error', code: 'unavailable', messages: ['connection refused'] });
  const request: ApiRequest = {
    data: JSON.parse(JSON.stringify(data)),
    token: token === '' ? undefined : Secret.fromText(token),
    requestId,
    remoteAddress: '127.0.0.1',
    transport: 'http',
    signal: new AbortController().signal,
    namespace: undefined,
    idempotencyKey: undefined,
    wrapTtl: undefined,
    deadlineMs: undefined,
    ...rest,
  };
  const { handle, addToBatch, enter, onDeath } = process;
  const { promise, resolve, reject } = Promise.withResolvers<HttpReply>();
  const reset = (): void =>
    resolve(toReply({ kind: 'error', code: 'outcome-unknown', messages: ['connection reset'] }));
  onDeath.add(reset);
  const item = loop.random.chance(batchedShare) ? toBatchItem(rest, data, token) : undefined;
  if (item === undefined || addToBatch === undefined)
    enter(() => readResponse(handle, request))
      .then(toReply)
      .then(resolve, reject);
  else addToBatch(request.remoteAddress, { item, requestId, resolve }).catch(reject);
  return await promise.finally(() => onDeath.delete(reset));
}

async function readResponse(handle: RequestHandler, request: ApiRequest): Promise<UnaryResponse> {
  const response = await handle(request);
  if (response.kind === 'events') throw new Error('the simulation does not support subscriptions');
  if (response.kind !== 'stream') return response;
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of response.chunks) chunks.push(Buffer.from(chunk));
  } catch (error) {
    return { kind: 'error', code: 'unavailable', messages: [`the download ended early: ${String(error)}`] };
  } finally {
    await response.close();
  }
  const raw = { contentType: response.contentType, body: Buffer.concat(chunks) };
  return { kind: 'reply', requestId: response.requestId, reply: { raw } };
}

/** Returns whether the response of a write that waits for the standby region lacks the warning about it. */
export function isConfirmedByStandby({ warnings }: Response): boolean {
  return warnings?.some((warning) => warning.startsWith('not replicated:')) !== true;
}
