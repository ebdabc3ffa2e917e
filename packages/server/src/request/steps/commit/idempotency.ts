import type { Reply, EncodedDecision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { IdempotencyRequest } from '@lockstep/contract/log.generated';
import { encodeNamespaceId } from '@lockstep/contract/ids';
import {
  type IdempotentOutcome,
  readIdempotencyRecord,
  idempotencyRecordStorageKey,
} from '../../../apply/idempotency.ts';
import { requireKeyReplicated, type StandbyWaiter } from '../../standby/await-standby.ts';
import { setTimeout } from 'node:timers/promises';
import { mfaHeader } from '@lockstep/auth/identity/mfa/parse-passcodes';
import { readSalt } from '@lockstep/auth/token/token-id';
import { findBearerToken } from '../../authorize/request-caller.ts';
import type { AdmittedRequest } from '../../admitted-request.ts';
import type { ApiRequest } from '../../api-request.ts';
import type { StateReader } from '../../runtime-interfaces.ts';
import { internalMountId, clusterMounts } from '@lockstep/storage/mounts';
import { createClientDisconnectedError } from '../../../offload/client-disconnected.ts';

/**
 * Delay that gives the node time to notice a client disconnect. A retried request waits this long before it replaces a
 * previously issued credential.
 */
const clientDisconnectCheckDelayMs = 25;
/** Maximum size of a reply stored in an idempotency record, to keep the log small. It fits 12 ML-DSA certificates. */
const idempotencyReplyBytesMax = 128 * 1024;

/** Rebuilds the original reply for an idempotent retry. The handler must not run again: the state has changed. */
export async function replayReply(runtime: StandbyWaiter, outcome: IdempotentOutcome, nowMs: number): Promise<Reply> {
  if (outcome.reply !== undefined) {
    const { hasKeyFact, ...reply } = JSON.parse(outcome.reply);
    // Clients retry an unknown outcome by themselves. The standby may still lack the key.
    if (hasKeyFact === true) await requireKeyReplicated(runtime, nowMs);
    return reply;
  }
  const first = outcome.results[0];
  if (outcome.isFromResult) return first === undefined ? {} : { data: first };
  throw new LockstepError(
    'failed-precondition',
    'an earlier request with this idempotency key was applied, and its reply contained a secret that is not stored; look the result up, or use a new key',
  );
}

/** The stored outcome for a request's idempotency key, with its storage key and version. */
export interface IdempotencyRecord {
  readonly key: string;
  readonly version: number;
  readonly outcome: IdempotentOutcome | undefined;
  /** The number that the client gave this attempt, if any. `outcome` has that of the applied attempt. */
  readonly attemptNumber: number | undefined;
}

export function findIdempotencyRecord(
  runtime: StateReader,
  request: ApiRequest,
  admitted: AdmittedRequest,
): IdempotencyRecord | undefined {
  if (request.idempotencyKey === undefined) return undefined;
  const key = idempotencyRecordStorageKey({
    salt: readSalt(runtime.state(clusterMounts.token)),
    idempotencyKey: request.idempotencyKey,
    tokenId: admitted.caller?.tokenId ?? '',
    path: `${encodeNamespaceId(admitted.scope.id)}${request.operation} ${admitted.storedPath}`,
    // A retry may repeat a used MFA passcode, so the passcode must be the same.
    body: [
      JSON.stringify(request.readExactData?.() ?? request.data),
      ...(request.headerValues?.(mfaHeader) ?? []),
      ...listOtherInputs(request, admitted).map((bytes) => Buffer.from(bytes).toString('base64')),
    ].join('\n'),
  });
  const attemptNumber = parseAttemptNumber(request);
  return { key, attemptNumber, ...readIdempotencyRecord(runtime.state(internalMountId), key, admitted.call.now) };
}

function parseAttemptNumber(request: ApiRequest): number | undefined {
  const text = request.headerValues?.('x-lockstep-attempt')[0];
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new LockstepError(
    'invalid-input',
    `header x-lockstep-attempt must be an integer from 1 to ${Number.MAX_SAFE_INTEGER}`,
  );
}

/**
 * Returns a request's raw body, and the client certificate and bearer token if the route may identify the client by
 * them.
 */
function listOtherInputs(request: ApiRequest, { route, caller }: AdmittedRequest): readonly Uint8Array[] {
  const { rawBody, clientCertificate } = request;
  const bearerToken = caller === undefined ? findBearerToken(request)?.reveal() : undefined;
  return [rawBody, route.isPublic ? clientCertificate?.() : undefined, bearerToken].filter(
    (bytes) => bytes !== undefined,
  );
}

/**
 * Checks that a request may replace the credential of the applied attempt. A late attempt must not, because the client
 * may be using that credential. The numbers of the two attempts decide which one is newer.
 * The decision still holds at apply, because the transaction expects the same version of the record.
 *
 * @param firstVersion - The version of the record when the request arrived.
 */
export async function requireNewerAttempt(
  request: ApiRequest,
  { attemptNumber, outcome, version }: IdempotencyRecord,
  firstVersion: number | undefined,
): Promise<void> {
  const appliedNumber = outcome?.attemptNumber;
  if (attemptNumber === undefined || appliedNumber === undefined)
    return await requireLiveRetry(request, version !== firstVersion);
  if (attemptNumber > appliedNumber) return;
  throw new LockstepError(
    'contended',
    `attempt ${appliedNumber} with this idempotency key was already applied; nothing was changed by this one, retry with a higher x-lockstep-attempt to replace that result`,
  );
}

/**
 * Without numbers, an attempt counts as newer if it arrived after the credential was issued, and its client is still
 * connected.
 */
async function requireLiveRetry(request: ApiRequest, isConcurrent: boolean): Promise<void> {
  if (isConcurrent)
    throw new LockstepError(
      'contended',
      'a request with this idempotency key was applied concurrently; nothing was changed by this one, retry to replace the earlier result',
    );
  // Wait for any pending disconnect event. A busy node may read a request before noticing that the client is gone.
  await setTimeout(clientDisconnectCheckDelayMs);
  if (request.signal.aborted) throw createClientDisconnectedError();
}

/**
 * Rejects an idempotent request that issues an untracked credential. A retry must revoke the first credential, which is
 * possible only if it was stored.
 */
export function requireRevocable(decision: EncodedDecision): void {
  if (decision.isUntracked === true)
    throw new LockstepError(
      'invalid-input',
      'an idempotency key cannot be honoured here: the issued credential is not stored, so a retry could not revoke it; leave the key out',
      { field: 'idempotency-key' },
    );
}

/**
 * Builds the idempotency record. The reply is omitted if it contains a secret or is only known after the transaction is
 * applied.
 */
export function buildIdempotencyWrite(
  idempotency: IdempotencyRecord,
  input: { readonly admitted: AdmittedRequest; readonly decision: EncodedDecision },
): IdempotencyRequest {
  const { admitted, decision } = input;
  const isStorable =
    admitted.route.onRepeat === 'replay' &&
    decision.isSecret !== true &&
    decision.login === undefined &&
    decision.lease === undefined &&
    decision.effect === undefined &&
    typeof decision.reply !== 'function' &&
    decision.reply.auth === undefined &&
    decision.reply.raw === undefined;
  const reply = isStorable ? JSON.stringify({ ...decision.reply, hasKeyFact: decision.hasKeyFact }) : undefined;
  if (reply !== undefined && reply.length > idempotencyReplyBytesMax) {
    throw new LockstepError(
      'too-large',
      `the reply to this request is too large to store under an idempotency key (at most ${idempotencyReplyBytesMax} bytes)`,
    );
  }
  return {
    key: idempotency.key,
    reply,
    isFromResult: typeof decision.reply === 'function',
    supersedesVersion: idempotency.version,
    attemptNumber: idempotency.attemptNumber,
  };
}
