// The parts of a batch that HTTP and gRPC share. A batch is only an envelope: each item becomes its own request.
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { ApiRequest, RequestHandler, UnaryResponse } from '../request/api-request.ts';
import type { ErrorReply } from '../request/response-format.ts';
import type { MemoryReservation } from './connection-tracker.ts';
import { validateHeaderValue } from './credentials.ts';
import { batchBytesMax, batchItemsMax, headerBytesMax, headerValueBytesMax, requestOverheadBytes } from './limits.ts';

/**
 * Maximum size of the results in one write, unless it has only one.
 * It is below a gRPC client's default limit for a message.
 */
export const batchWriteBytesMax: number = 1 * 1024 * 1024;
/** Time after which a client that does not read the results of its batch is disconnected. */
const batchWriteTimeoutMs = 30_000;

/** The connection that carries a batch. */
export interface BatchConnection<Result> {
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  readonly reserve: () => MemoryReservation;
  /** Marks the connection as authenticated if the token is valid. */
  readonly authenticate: (token: ApiRequest['token']) => void;
  /** Encodes and sends results, and calls `onSent` when they have left the process. */
  readonly write: (results: readonly Result[], isLast: boolean, onSent: () => void) => void;
}

export interface BatchItemContext {
  readonly index: number;
  /** Passes the item to the listener's handler, with the checks of a batch. */
  readonly handle: (request: Omit<ApiRequest, 'signal'>) => Promise<UnaryResponse>;
}

interface BatchProtocol<Item, Result> {
  readonly serveItem: (item: Item, context: BatchItemContext) => Promise<Result>;
  readonly buildErrorResult: (index: number, error: ErrorReply) => Result;
}

/** The request has run, so the error is not a refusal. Clients repeat it if it is a read or has an idempotency key. */
const droppedResult: ErrorReply = {
  kind: 'error',
  code: 'outcome-unknown',
  messages: ['the node had no memory for the result; repeat the request by itself, or with fewer large results'],
};

/**
 * Starts all items at once, so that they share quorum rounds, log entries and audit flushes. Sends each result when it
 * is ready, with the others of the same event loop turn. Large results take turns, and are charged to the connection
 * until they are sent. One that exceeds the listener's memory is replaced with an error.
 * `length` is about a result's size in bytes.
 *
 * @throws If the client does not read its results. The caller must end the response.
 */
export async function runBatch<Item, Result extends { readonly length: number }>(
  items: readonly Item[],
  connection: BatchConnection<Result>,
  handle: RequestHandler,
  { serveItem, buildErrorResult }: BatchProtocol<Item, Result>,
): Promise<void> {
  const running = new Set<AbortController>();
  const ready: Result[] = [];
  const disconnected = once(connection.signal, 'abort').then(() => {
    for (const controller of running) controller.abort();
    // The results are no longer charged, and an item that is still running would keep them in memory.
    ready.length = 0;
  });
  let unsentCount = items.length;
  let sent = Promise.resolve();
  const sendNext = async (): Promise<void> => {
    await setImmediate();
    if (connection.signal.aborted) return;
    const results = takeResults(ready);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    unsentCount -= results.length;
    connection.write(results, unsentCount === 0, resolve);
    const timer = setTimeout(() => reject(new LockstepError('deadline-exceeded', slowReader)), batchWriteTimeoutMs);
    await Promise.race([promise, disconnected]).finally(() => clearTimeout(timer));
  };
  const sendReady = async (): Promise<void> => {
    while (ready.length > 0 && !connection.signal.aborted) await sendNext();
  };
  const run = async (item: Item, index: number): Promise<void> => {
    using reservation = connection.reserve();
    const controller = new AbortController();
    if (connection.signal.aborted) controller.abort();
    running.add(controller);
    let result = await serveItem(item, {
      index,
      handle: (request) => {
        connection.authenticate(request.token);
        reservation.grow(requestOverheadBytes);
        return handleItem(handle, { ...request, signal: controller.signal });
      },
    });
    running.delete(controller);
    if (connection.signal.aborted) return;
    const extraBytes = result.length - requestOverheadBytes;
    if (extraBytes > 0 && !tryGrow(reservation, extraBytes)) result = buildErrorResult(index, droppedResult);
    if (ready.push(result) === 1) sent = sent.then(sendReady);
    await sent;
  };
  await Promise.all(items.map(run));
}

function tryGrow(reservation: MemoryReservation, bytes: number): boolean {
  try {
    reservation.grow(bytes);
    return true;
  } catch (error) {
    if (error instanceof LockstepError) return false;
    throw error;
  }
}

/** Removes the first result, and the following ones that fit into the same write. */
function takeResults<Result extends { readonly length: number }>(ready: Result[]): readonly Result[] {
  let count = 0;
  let bytes = 0;
  for (const { length } of ready) {
    if (count > 0 && bytes + length > batchWriteBytesMax) break;
    count = count + 1;
    bytes = bytes + length;
  }
  return ready.splice(0, count);
}

const slowReader = 'the client did not read the results of its batch in time';

/** Batches and the routes that stream a body. The pipeline itself refuses a subscription without `takesEvents`. */
const unbatchedPaths = /^sys\/(?:batch|monitor|storage\/raft\/snapshot(?:-force)?)$/;

async function handleItem(handle: RequestHandler, request: ApiRequest): Promise<UnaryResponse> {
  const response = unbatchedPaths.test(request.path) ? undefined : await handle(request);
  if (response?.kind === 'stream') await response.close();
  else if (response?.kind === 'events') throw new Error('the handler returned an event stream for a batch item');
  else if (response !== undefined) return response;
  throw new LockstepError('unsupported-operation', 'a batch cannot contain a batch or a stream; send it by itself');
}

/** Headers that decide who calls and what the call does, besides those that start with `x-lockstep-`. */
const callHeaders: ReadonlySet<string> = new Set([
  'authorization',
  'idempotency-key',
  'if-modified-since',
  'if-none-match',
  'x-vault-index',
  'x-vault-mfa',
  'x-vault-namespace',
  'x-vault-token',
  'x-vault-wrap-ttl',
]);
/** Headers that the envelope may have too. They then describe only the envelope. */
const descriptiveHeaders: ReadonlySet<string> = new Set([
  'content-type',
  'correlation-id',
  'traceparent',
  'user-agent',
  'x-correlation-id',
  'x-vault-request',
]);

const isCallHeader = (name: string): boolean => callHeaders.has(name) || name.startsWith('x-lockstep-');
const isItemHeader = (name: string): boolean => isCallHeader(name) || descriptiveHeaders.has(name);

/**
 * Checks the envelope's header names and its number of items. A proxy may add a token or a namespace to each request to
 * confine its clients. Items would escape those, so such an envelope is refused.
 */
export function checkBatchEnvelope(headerNames: readonly string[], itemCount: number): void {
  const name = headerNames.find(isCallHeader);
  if (name !== undefined)
    throw new LockstepError('invalid-input', `a batch cannot have the header ${name}; set it in each request`);
  if (itemCount > batchItemsMax)
    throw new LockstepError('invalid-input', `a batch can contain at most ${batchItemsMax} requests`);
}

export function createBatchTooLargeError(): LockstepError {
  return new LockstepError('too-large', `a batch is larger than ${batchBytesMax} bytes`);
}

export function rejectDisabledBatch(): never {
  throw new LockstepError('unsupported-operation', 'this listener has disable_batches; send each request by itself');
}

export type ItemHeaders = { readonly [lowerCaseName: string]: string };

/** Validates an item's headers. They cannot describe the connection, a proxy's client or a console session. */
export function parseItemHeaders(sent: unknown = {}): ItemHeaders {
  if (!isObject(sent)) throw new LockstepError('invalid-input', 'headers must be an object');
  const headers: { [name: string]: string } = {};
  for (const [sentName, value] of Object.entries(sent)) {
    const name = sentName.toLowerCase();
    // gRPC reserves the suffix `-bin` for binary values.
    if (!/^[a-z0-9-]{1,64}$/.test(name) || name.endsWith('-bin'))
      throw new LockstepError('invalid-input', 'malformed header name');
    if (!isItemHeader(name) || name === 'x-lockstep-console')
      throw new LockstepError('invalid-input', `a request in a batch cannot have the header ${name}`);
    if (typeof value !== 'string' || Object.hasOwn(headers, name))
      throw new LockstepError('invalid-input', `header ${name} must be one string`);
    validateHeaderValue(name, value, headerBytesMax);
    headers[name] = value.trim();
  }
  return headers;
}

type HeaderSource = Required<Pick<ApiRequest, 'headerValues' | 'headerNames'>>;

/**
 * Returns an item's headers for audit lines and plugins, with those of the envelope that an item cannot set, such as
 * `X-Forwarded-For`. Every item repeats these, so a long one is cut to its end, where proxies append.
 */
export function mergeEnvelopeHeaders(own: ItemHeaders, envelope: HeaderSource): HeaderSource {
  return {
    headerNames: () => [...Object.keys(own), ...envelope.headerNames().filter((name) => !isItemHeader(name))],
    headerValues: (name) => {
      if (isItemHeader(name)) return own[name] === undefined ? [] : [own[name]];
      const values = envelope.headerValues(name);
      return values.length === 0 ? values : [values.join(', ').slice(-headerValueBytesMax)];
    },
  };
}
