// The client's side of combined certificate requests. docs/reference/batches.md describes them.
import {
  cancelledOutcome,
  type RequestAttemptParams,
  type RequestAttemptResult,
  type RequestRetrier,
} from './attempts.ts';
import type {
  AppliedOutcome,
  ClientOptions,
  ErrorCode,
  ErrorSubcode,
  JsonObject,
  Outcome,
  RefusedOutcome,
  RequestOptions,
  UnknownOutcome,
} from './client.ts';
import { requestDeadlineMsDefault } from './limits.ts';

/** The server's limits for a combined certificate request: its items, its bytes, and the values of all fields. */
const combinedItemsMax = 32;
const combinedBytesMax = 8 * 1024;
const combinedValuesMax = 192;
/** Time for which a token's requests to a role are sent singly after a node has declined to combine them. */
const combiningPauseMs = 60_000;
/** Maximum pairs of a token and a role for which a client remembers that. */
const pausedTargetsMax = 1_024;

/** A write that may be a request for a certificate. */
interface Write<Data> {
  readonly path: string;
  readonly data: object;
  readonly options: RequestOptions;
  readonly sendAlone: (data: JsonObject, options: RequestOptions) => Promise<Outcome<Data>>;
  /** Converts an item of a combined response to the data that `sendAlone` would return. */
  readonly convert?: (item: object) => Data;
}

/** Makes one attempt of a write whose body is a JSON array. */
type SendItems = (
  path: string,
  items: readonly JsonObject[],
  attempt: RequestAttemptParams,
) => Promise<RequestAttemptResult<JsonObject>>;

interface Call extends Write<unknown> {
  readonly data: JsonObject;
  readonly resolve: (outcome: Outcome<unknown> | Promise<Outcome<unknown>>) => void;
}

/** Calls with the same path and options, except for their signals. */
interface Group {
  readonly path: string;
  readonly options: RequestOptions;
  /** Identifies the token, the namespace and the path. */
  readonly target: string;
  /** On the clock of `performance.now()`. */
  readonly deadlineMs: number;
  readonly calls: Call[];
  bytes: number;
  values: number;
}

const issuePath = /^(?:[\w.-]+\/)+issue\/[\w.-]+$/;

/**
 * Combines the certificate requests of one event loop turn. It works above the retries, so a group has one idempotency
 * key. A retry revokes all certificates of the lost attempt, which is safe because one response carries them all.
 */
export class CertificateCombiner {
  readonly #options: ClientOptions;
  readonly #retrier: RequestRetrier;
  readonly #send: SendItems;
  readonly #openGroups = new Map<string, Group>();
  /** By `Group.target`. */
  readonly #pausedUntilMs = new Map<string, number>();

  constructor(options: ClientOptions, retrier: RequestRetrier, send: SendItems) {
    this.#options = options;
    this.#retrier = retrier;
    this.#send = send;
  }

  /** Returns the outcome of the write, or undefined if the caller must send it. */
  tryAdd<Data>(write: Write<Data>): Promise<Outcome<Data>> | undefined {
    const { path } = write;
    if (this.#options.batch === false || !issuePath.test(path)) return undefined;
    // The caller may change its objects before the turn ends.
    const options = { ...write.options };
    // The caller may repeat its own key later, without the other calls.
    if (options.idempotencyKey !== undefined || options.wrapSeconds !== undefined) return undefined;
    const values = countValues(write.data);
    const target = JSON.stringify([path, options.token, options.namespace]);
    if (values === undefined || performance.now() < (this.#pausedUntilMs.get(target) ?? 0)) return undefined;
    const json = JSON.stringify(write.data);
    const { calls } = this.#reserve({ path, options, target, bytes: Buffer.byteLength(json) + 1, values });
    return new Promise((resolve) => {
      calls.push({ ...write, options, data: JSON.parse(json), resolve: resolve as Call['resolve'] });
    });
  }

  /** Returns a group that has room for a call, and adds the call's size to it. */
  #reserve(call: Omit<Group, 'calls' | 'deadlineMs'>): Group {
    const { idempotencyKeys, deadlineMs = this.#options.deadlineMs ?? requestDeadlineMsDefault } = call.options;
    const key = `${deadlineMs} ${idempotencyKeys} ${call.target}`;
    const open = this.#openGroups.get(key);
    if (open !== undefined && open.calls.length < combinedItemsMax) {
      open.bytes += call.bytes;
      open.values += call.values;
      if (open.bytes < combinedBytesMax && open.values <= combinedValuesMax) return open;
    }
    const group: Group = { ...call, deadlineMs: performance.now() + deadlineMs, calls: [] };
    this.#openGroups.set(key, group);
    setImmediate(() => {
      if (this.#openGroups.get(key) === group) this.#openGroups.delete(key);
      this.#dispatch(group).catch((error: unknown) => {
        for (const one of group.calls.filter(isWanted)) one.resolve(Promise.reject(error));
      });
    });
    return group;
  }

  async #dispatch(group: Group): Promise<void> {
    for (const call of group.calls) if (!isWanted(call)) call.resolve(cancelledOutcome);
    const calls = group.calls.filter(isWanted);
    if (calls.length > 1) {
      if ((await this.#sendTogether(group, calls)) === 'settled') return;
      if (this.#pausedUntilMs.size >= pausedTargetsMax) this.#pausedUntilMs.clear();
      this.#pausedUntilMs.set(group.target, performance.now() + combiningPauseMs);
    }
    const deadlineMs = group.deadlineMs - performance.now();
    for (const call of calls) call.resolve(call.sendAlone(call.data, { ...call.options, deadlineMs }));
  }

  async #sendTogether({ path, options, deadlineMs }: Group, calls: readonly Call[]): Promise<'settled' | 'declined'> {
    let sent = calls;
    /** The attempts that have taken effect, or still may. */
    let effectiveAttempts = 0;
    const send = async (attempt: RequestAttemptParams): Promise<RequestAttemptResult<JsonObject>> => {
      // A retry replaces an earlier attempt only if it has the same body.
      if (effectiveAttempts++ === 0) sent = calls.filter(isWanted);
      const items = sent.map(({ data }) => data);
      const result = await this.#send(path, items, { ...attempt, callCount: items.length });
      if (result.kind === 'refused' || result.kind === 'not-sent') effectiveAttempts--;
      return result;
    };
    const abandoned = new AbortController();
    const onAbort = (): void => {
      if (!calls.some(isWanted)) return abandoned.abort();
      for (const call of calls)
        if (!isWanted(call)) call.resolve(effectiveAttempts === 0 ? cancelledOutcome : cancelledInFlight);
    };
    for (const call of calls) call.options.signal?.addEventListener('abort', onAbort);
    const outcome = await this.#retrier
      .run('write', { ...options, signal: abandoned.signal, deadlineMs: deadlineMs - performance.now() }, send)
      .finally(() => calls.forEach((call) => call.options.signal?.removeEventListener('abort', onAbort)));
    if (outcome.kind === 'refused' && !unservedCodes.has(outcome.code)) return 'declined';
    if (outcome.kind !== 'applied') for (const call of calls) call.resolve(outcome);
    else sent.forEach((call, index) => call.resolve(selectOutcome(outcome, index, call, effectiveAttempts > 1)));
    return 'settled';
  }
}

/** Refusals that single requests would get too. After any other, the calls are sent singly. */
const unservedCodes: ReadonlySet<ErrorCode> = new Set([
  'cancelled',
  'deadline-exceeded',
  'no-leader',
  'not-initialized',
  'sealed',
  'unavailable',
]);

const cancelledInFlight: UnknownOutcome = { kind: 'unknown', message: cancelledOutcome.message };

function isWanted({ options }: Call): boolean {
  return options.signal?.aborted !== true;
}

/** Counts the scalars in fields and lists. Returns undefined if the data holds anything else. */
function countValues(data: object): number | undefined {
  const values = Object.values(data).flatMap((value) => (value === undefined ? [] : value));
  const isScalar = (value: unknown): boolean =>
    typeof value === 'string' || typeof value === 'boolean' || Number.isSafeInteger(value);
  return values.every(isScalar) ? values.length : undefined;
}

interface ItemResult {
  readonly warnings?: readonly string[];
  readonly error?: string;
  readonly error_code?: ErrorCode;
  readonly error_subcode?: ErrorSubcode;
  readonly error_field?: string;
}

/** @param hasLostAttempt - True if an earlier attempt may have issued what this one refused. */
function selectOutcome(
  { data: { results }, address }: AppliedOutcome,
  index: number,
  { convert }: Call,
  hasLostAttempt: boolean,
): Outcome<unknown> {
  const item: ItemResult | null | undefined = Array.isArray(results) ? results[index] : undefined;
  if (typeof item !== 'object' || item === null)
    return { kind: 'unknown', message: `the response of ${address} lacks the result of a certificate request` };
  const { warnings, error: message = '', error_code: code, error_subcode: subcode, error_field: field, ...data } = item;
  if (code === undefined)
    return { kind: 'applied', data: convert?.(item) ?? data, ...(warnings && { warnings }), address };
  if (hasLostAttempt) return { kind: 'unknown', message: `a response was lost, and the retry was refused: ${message}` };
  const refusal: RefusedOutcome = { kind: 'refused', code, message, ...(subcode && { subcode }) };
  return field === undefined ? refusal : { ...refusal, field };
}
