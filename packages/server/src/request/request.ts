import { setTimeout } from 'node:timers/promises';
import { readSalt } from '@lockstep/auth/token/token-id';
import type { Decision, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { withWorkBudget } from '@lockstep/contract/work-budget';
import { type Admitted, admit } from './admit.ts';
import type { FactResult } from '../apply/apply-transaction.ts';
import type { DoorReply, DoorRequest } from './door.ts';
import { gaveCredentials, grantsOf, requireReplaceable, supersededFacts, withGrants } from './grants.ts';
import type { Host } from './host.ts';
import { type RememberedOutcome, recallOutcome, rememberedKey } from '../apply/idempotency.ts';
import { decisionAttemptsMax, rememberedReplyBytesMax, repeaterLeavesMs } from '../limits.ts';
import { hostMount } from '@lockstep/storage/mounts';
import type { Recorded } from '../apply/pending-writes.ts';
import { happenedFacts } from '../apply/happened-facts.ts';
import { takeFromQuotas } from './asked-role.ts';
import { runEffects } from './run-effects.ts';
import { tell } from './tell.ts';
import { chargeFailure, type RequestProgress } from './token-uses.ts';
import { encodeTransaction, type FactRecord, type HostExpect } from '../apply/transaction.ts';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import type { IdempotencyRequest } from '@lockstep/contract/log.generated';
import type { RequestTrace } from '../telemetry/tracing/request-trace.ts';
import { deadlineOf } from '../apply/wait.ts';

/**
 * Handles a request that needs the state: readIndex → token → policy → audit → handle → record → audit → reply. Never
 * throws: errors are returned as replies, and are audited when auditing is available.
 */
export async function handleRequest(host: Host, request: DoorRequest, trace?: RequestTrace): Promise<DoorReply> {
  const deadline = deadlineOf(request, performance.now());
  const audited = host.audit.begin(request);
  let progress: RequestProgress | undefined;
  try {
    for (let attempt = 1; attempt <= decisionAttemptsMax; attempt++) {
      const begunMs = performance.now();
      const now = await host.confirmRead(deadline);
      trace?.did('confirm-read');
      progress = { now, deadline };
      if (attempt === 1) {
        takeFromQuotas(host, request);
        const elsewhere = await host.features.forward(request, { now, deadline, audited });
        if (elsewhere !== undefined) return elsewhere;
      }
      const admitted = admit(host, request, now, deadline);
      trace?.admitted(admitted.mount);
      progress = { now, deadline, token: admitted.token };
      if (attempt === 1) await audited.request(admitted);
      trace?.did('audit');
      const outcome = await decideAndRecord(host, { request, admitted, deadline, number: attempt, trace });
      if (outcome.kind === 'again') continue;
      const answer = { reply: withWarnings(outcome.reply, admitted), leased: outcome.leased };
      const reply = await tell(host, { request, admitted, deadline, audited, begunMs }, answer);
      trace?.did('tell');
      return { kind: 'reply', reply, requestId: request.requestId };
    }
    throw new LockstepError(
      'contended',
      `the state changed under this request ${decisionAttemptsMax} times; nothing was changed, try again`,
    );
  } catch (error) {
    const failure = progress === undefined ? error : await chargeFailure(host, request, progress, error);
    const refusal = host.refusalOf(failure, request);
    // Fail closed: if the error can't be audited, return only the audit failure.
    return await audited.refusal(refusal).then(
      () => refusal,
      (cause: unknown) => host.refusalOf(cause, request),
    );
  }
}

type Outcome =
  | { readonly kind: 'answered'; readonly reply: Reply; readonly leased?: Lease | undefined }
  | { readonly kind: 'again' };

interface Attempt {
  readonly request: DoorRequest;
  readonly admitted: Admitted;
  readonly deadline: number;
  /** Attempt number, starting at 1. */
  readonly number: number;
  readonly trace: RequestTrace | undefined;
}

async function decideAndRecord(host: Host, attempt: Attempt): Promise<Outcome> {
  const { request, admitted, deadline, trace } = attempt;
  const { route, call } = admitted;
  const once = onceOf(host, request, admitted);
  const repeats = once?.outcome;
  const mayReplay = route.onRepeat === 'replay' && !gaveCredentials(repeats?.results ?? []);
  if (repeats !== undefined && mayReplay) return { kind: 'answered', reply: replayed(repeats) };
  if (repeats !== undefined) await requireRepeater(attempt);
  const replaceable = requireReplaceable(host, repeats?.results ?? [], call.now);
  const decide = async (): Promise<Decision<Uint8Array>> =>
    await withWorkBudget(() => route.handle({ ...call, supersedes: repeats?.results }, admitted.fields as never));
  const decision = await (admitted.caller === undefined
    ? host.strangersTurns.run({ address: request.remoteAddress, signal: request.signal }, decide)
    : decide());
  trace?.did('handle');
  if (once !== undefined) requireRepeatable(decision);
  // A write proposed after the deadline would have an unknown outcome, and no client would be waiting for it.
  if (performance.now() > deadline)
    throw new LockstepError('deadline-exceeded', 'the node was too busy to decide this in time; nothing was changed');
  const grants = grantsOf(host, { request, admitted, decision });
  // Public routes don't count against a token's use limit.
  const use = host.tokenUse(route.isPublic ? undefined : admitted.token);
  const superseded = route.onRepeat === 'replay' ? supersededFacts(host, repeats?.results) : [];
  const own = {
    facts: [...superseded, ...grants.facts, ...use.facts],
    expects: [...replaceable, ...grants.expects, ...use.expects],
    changesMore: grants.facts.length > 0,
  };
  const outcome =
    (decision.facts ?? []).length + own.facts.length === 0
      ? unrecorded(host, admitted, decision)
      : settle(
          await host.record(transactionOf({ admitted, decision, once, own }), deadline, {
            allowedWhenDiskFull: route.allowedWhenDiskFull,
          }),
          decision,
        );
  trace?.did('record');
  if (outcome.kind === 'again') return outcome;
  if (use.facts.length > 0) host.chargedRequests.add(request);
  if (decision.refusal !== undefined) throw decision.refusal;
  const reply =
    decision.effect === undefined
      ? outcome.reply
      : await runEffects(host, { request, admitted, decision, deadline, lease: grants.lease });
  return { kind: 'answered', reply: withGrants(reply, grants), leased: grants.lease };
}

/** Checks the preconditions of a decision that records nothing, since it never reaches apply. */
function unrecorded(host: Host, admitted: Admitted, decision: Decision<Uint8Array>): Outcome {
  const expects = [...admitted.expects, ...expectsOf(admitted, decision)];
  if (admitted.restoredIndex !== host.restoredIndex || !host.holds(expects, admitted.call.now))
    return { kind: 'again' };
  return { kind: 'answered', reply: replyOf(decision, []) };
}

/**
 * A retry revokes and replaces the credential issued earlier. Allow that only if the client is still connected and the
 * retry started after the credential was issued. Otherwise a delayed, abandoned attempt could revoke the credential
 * that a later attempt returned.
 */
async function requireRepeater({ request, number }: Attempt): Promise<void> {
  if (number > 1)
    throw new LockstepError(
      'contended',
      'a request with this idempotency key was applied concurrently; nothing was changed by this one, retry to replace the earlier result',
    );
  // A busy or paused node reads the request before it notices that the client has disconnected.
  await setTimeout(repeaterLeavesMs);
  if (request.signal.aborted)
    throw new LockstepError('deadline-exceeded', 'the client has disconnected; nothing was changed by this request');
}

/** An idempotency key allows one live credential. A retry can't revoke a credential that is not stored. */
function requireRepeatable(decision: Decision<Uint8Array>): void {
  if (decision.leavesNoTrace === true)
    throw new LockstepError(
      'invalid-input',
      'an idempotency key cannot be honoured here: the issued credential is not stored, so a retry could not revoke it; leave the key out',
    );
}

function settle(recorded: Recorded, decision: Decision<Uint8Array>): Outcome {
  switch (recorded.kind) {
    case 'applied':
      return { kind: 'answered', reply: replyOf(decision, recorded.results) };
    case 'conflict':
    case 'not-appended':
      return { kind: 'again' };
    case 'failed':
      throw new LockstepError('internal', `mount ${recorded.mount} could not apply the change; nothing was changed`, {
        cause: recorded.cause,
      });
    case 'unknown':
      throw new LockstepError(
        'outcome-unknown',
        `the outcome of this write is unknown: ${recorded.reason}. read before writing again, or repeat it with the same idempotency key`,
      );
    default:
      return recorded satisfies never;
  }
}

function replyOf(decision: Decision<Uint8Array>, results: readonly FactResult[]): Reply {
  return typeof decision.reply === 'function' ? decision.reply(results) : decision.reply;
}

/** The state key, version and stored outcome for a request's idempotency key. */
interface Once {
  readonly key: string;
  readonly version: number;
  readonly outcome: RememberedOutcome | undefined;
}

function onceOf(host: Host, request: DoorRequest, admitted: Admitted): Once | undefined {
  if (request.idempotencyKey === undefined) return undefined;
  const key = rememberedKey({
    salt: readSalt(host.state(host.mounts.token)),
    idempotencyKey: request.idempotencyKey,
    tokenId: admitted.caller?.tokenId ?? '',
    path: `${request.operation} ${request.path}`,
    body: JSON.stringify(request.data),
  });
  return { key, ...recallOutcome(host.state(hostMount), key, admitted.call.now) };
}

// Rebuilds the first request's reply. Running the handler again would be wrong, because the state has changed since.
function replayed(outcome: RememberedOutcome): Reply {
  if (outcome.reply !== undefined) return JSON.parse(outcome.reply);
  const first = outcome.results[0];
  if (outcome.isFromResult) return first === undefined ? {} : { data: first };
  throw new LockstepError(
    'failed-precondition',
    'an earlier request with this idempotency key was applied, and its reply contained a secret that is not stored; look the result up, or use a new key',
  );
}

interface Decided {
  readonly admitted: Admitted;
  readonly decision: Decision<Uint8Array>;
  readonly once: Once | undefined;
  /** Facts and expectations that the host adds to the engine's decision. */
  readonly own: {
    readonly facts: readonly FactRecord[];
    readonly expects: readonly HostExpect[];
    /** Whether the host changes anything besides the token's use count. */
    readonly changesMore: boolean;
  };
}

function expectsOf(admitted: Admitted, decision: Decision<Uint8Array>): readonly HostExpect[] {
  const mount = admitted.mount.view.id;
  return (decision.expects ?? []).map((expect) => ({ ...expect, mount }));
}

function transactionOf({ admitted, decision, once, own }: Decided): Buffer {
  const mount = admitted.mount.view.id;
  const expects = [...admitted.expects, ...own.expects, ...expectsOf(admitted, decision)];
  const { factVersion } = admitted.call;
  const facts = (decision.facts ?? []).map((fact): FactRecord => ({ mount, factVersion, fact }));
  const told = happenedFacts(admitted.mount.view, decision.events, factVersion);
  return encodeTransaction({
    expects,
    restoredIndex: admitted.restoredIndex,
    facts: [...facts, ...told, ...own.facts],
    // A request that changes nothing is safe to repeat, and its reply may contain a token, which must not be stored.
    // A refusal is decided again, because replaying its empty reply would report success.
    idempotency:
      once === undefined || decision.refusal !== undefined || (!own.changesMore && facts.length === 0)
        ? undefined
        : rememberedOf(once, { admitted, decision }),
  });
}

/**
 * Builds the idempotency record. It includes the reply only if that has no secret and does not depend on apply results.
 */
function rememberedOf(
  once: Once,
  made: { readonly admitted: Admitted; readonly decision: Decision<Uint8Array> },
): IdempotencyRequest {
  const { admitted, decision } = made;
  const isStorable =
    admitted.route.onRepeat === 'replay' &&
    decision.isSecret !== true &&
    decision.login === undefined &&
    decision.lease === undefined &&
    decision.effect === undefined &&
    typeof decision.reply !== 'function' &&
    decision.reply.auth === undefined &&
    decision.reply.raw === undefined;
  const reply = isStorable ? JSON.stringify(decision.reply) : undefined;
  if (reply !== undefined && reply.length > rememberedReplyBytesMax) {
    throw new LockstepError(
      'too-large',
      `the reply to this request is too large to store under an idempotency key (at most ${rememberedReplyBytesMax} bytes)`,
    );
  }
  return { key: once.key, reply, isFromResult: typeof decision.reply === 'function', supersedesVersion: once.version };
}

function withWarnings(reply: Reply, admitted: Admitted): Reply {
  if (admitted.unknownFields.length === 0) return reply;
  const warning = `Endpoint ignored these unrecognized parameters: [${[...admitted.unknownFields].sort().join(' ')}]`;
  return { ...reply, warnings: [...(reply.warnings ?? []), warning] };
}
