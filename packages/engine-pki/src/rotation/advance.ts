// Brings a mount's issuers up to date with its rotation schedule. The timer and every rotation command end here.
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isMisdated } from '@lockstep/x509/ca-time';
import { findWidenedConstraint } from '@lockstep/x509/path/widened-constraint';
import type { PkiFact } from '../facts.generated.ts';
import { getDefaultKeyId } from '../issuers/ca-key.ts';
import type { IssuerEntry } from '../issuers/issuer-chains.ts';
import { isRoot } from '../issuers/trust-anchors.ts';
import { rotationIntervalMsMax, rotationIntervalMsMin } from '../limits.ts';
import { loadRotationDraft, type RotationDraft } from './draft.ts';
import { getKeyNoticeMs, isAwaitingKey } from './next-key.ts';
import { followParent } from './parent-mount.ts';
import { isCompromised, planNextStep, getLifetime } from './plan.ts';
import { adoptSignedSuccessor, checkRotation, prepareSuccessor } from './prepare.ts';
import { hasParentMount } from './records.ts';
import { planRetirements, retireIssuers } from './retire.ts';
import { listExtensions } from './rules.ts';
import { revokeTaintedIssuers, startGracePeriods, taintAddedIssuers } from './taint.ts';

export async function runScheduledRotation(call: Call): Promise<Decision<PkiFact>> {
  const draft = await loadRotationDraft(call);
  await advanceRotation(draft);
  return { ...(await draft.decide()), reply: {} };
}

/**
 * Takes the steps that are due, and sets the time of the next attempt. A step that fails does not prevent the others.
 *
 * @returns The errors of the steps. The first is also recorded as the rotation's problem.
 */
export async function advanceRotation(draft: RotationDraft): Promise<readonly LockstepError[]> {
  const { isEnabled } = draft.config;
  const errors: LockstepError[] = [];
  const attempt = async (step: (draft: RotationDraft) => void | Promise<void>): Promise<void> => {
    try {
      await step(draft);
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      errors.push(error);
    }
  };

  taintAddedIssuers(draft);
  if (isEnabled) {
    if (hasParentMount(draft.config)) await attempt(followParent);
    discardUnusableSuccessor(draft);
    await attempt(returnToValidIssuer);
    correctStartTimes(draft);
    await attempt(adoptSignedSuccessor);
    // Activation comes first, so that a prepared successor is activated even if the parent has gone since.
    await attempt(activateIfDue);
    await attempt(prepareIfDue);
    // The successor that was just prepared may be due at once, for example if it replaces a compromised issuer.
    await attempt(activateIfDue);
    await attempt(retireIssuers);
  }
  startGracePeriods(draft);
  await attempt(revokeTaintedIssuers);

  const problem = errors[0]?.message;
  if (problem !== undefined && draft.progress.problem === undefined) draft.publish('blocked', {});
  const awaitsKey = await isAwaitingKey(draft);
  if (awaitsKey && !draft.progress.awaitsKey) draft.publish('key', {});
  const dueMs = await computeDueTime(draft, { hasFailed: problem !== undefined });
  draft.change({ problem, awaitsKey, dueMs });
  return errors;
}

/**
 * Forgets a successor that is deleted, expired, misdated or compromised, or whose predecessor is no longer the default
 * issuer. Also schedules the default issuer's retirement, if the mount has its key.
 */
export function discardUnusableSuccessor(draft: RotationDraft): void {
  const { current, next, progress, config } = draft;
  if (current !== undefined && current.issuer.record.keyId !== '') draft.scheduleRetirement(current);
  if (progress.next === undefined) return;

  const { stage, keyId, predecessorId } = progress.next;
  const isUsable =
    stage === 'awaiting-signature'
      ? config.parent === 'external' && draft.hasKey(keyId)
      : hasUsableSignedSuccessor(draft);
  // Without a default issuer, a signed successor is the mount's only way to issue.
  const isWanted = current === undefined ? next !== undefined : current.id === predecessorId;
  if (isUsable && isWanted) return;

  draft.change({ next: undefined });
  if (stage === 'awaiting-signature') draft.deleteUnusedKey(keyId);
}

function hasUsableSignedSuccessor(draft: RotationDraft): boolean {
  const { next, call, config } = draft;
  if (next === undefined) return false;
  const { record, certificate } = next.issuer;
  if (!record.mayIssue || certificate.notAfterMs <= call.now) return false;
  // A misdated certificate from an external CA is kept, because only an operator could obtain another.
  if (config.parent !== 'external' && isMisdated(call, certificate.notBeforeMs)) return false;
  return !isCompromised(draft, next);
}

async function prepareIfDue(draft: RotationDraft): Promise<void> {
  // The check runs long before a successor is due, so that operators learn of a problem early.
  await checkRotation(draft);
  const { current, call } = draft;
  const hasUnsignedSuccessor = draft.progress.next !== undefined && draft.next === undefined;
  if (hasUnsignedSuccessor) return;
  // A mount without a default issuer has no plan, and prepares its first issuer at once.
  const plan = current === undefined ? undefined : await planNextStep(draft, current);
  if (plan === undefined || (plan.nextStep === 'prepare' && plan.dueMs <= call.now)) await prepareSuccessor(draft);
}

async function activateIfDue(draft: RotationDraft): Promise<void> {
  const { current, next, call } = draft;
  if (next === undefined) return;
  // A mount without a default issuer has no plan, and activates its first issuer at once.
  const plan = current === undefined ? undefined : await planNextStep(draft, current);
  if (plan === undefined || (plan.nextStep === 'activate' && plan.dueMs <= call.now)) activateSuccessor(draft, next);
}

export function activateSuccessor(draft: RotationDraft, next: IssuerEntry): void {
  const previous = draft.current;
  if (previous === undefined || getDefaultKeyId(draft.call.state) === previous.issuer.record.keyId)
    draft.record({ type: 'defaultKeySet', keyId: next.issuer.record.keyId });
  draft.setCurrent(next.id);
  draft.change({ next: undefined });
  draft.publish('activate', { issuer_id: next.id, previous_issuer_id: previous?.id ?? '' });
}

/** After a rewind, replaces a default issuer that is not valid now with the last one that is. */
async function returnToValidIssuer(draft: RotationDraft): Promise<void> {
  const { call, config, current, next, progress } = draft;
  if (current === undefined || call.cluster.time().rewinds.length === 0) return;
  const { certificate, record } = current.issuer;
  // An expired issuer has a valid predecessor if the rewind was the error, and the clocks have been corrected since.
  const isExpiredWithoutSuccessor = certificate.notAfterMs <= call.now && next === undefined;
  if (!isMisdated(call, certificate.notBeforeMs) && !isExpiredWithoutSuccessor) return;

  for (const { issuerId } of progress.retirements.toReversed()) {
    const entry = draft.find(issuerId);
    if (entry === undefined || !(await canReplace(draft, entry, current))) continue;
    activateSuccessor(draft, entry);
    if (config.parent === 'external') {
      // Only an operator could obtain another certificate from an external CA. So the earlier successor, or else the
      // replaced issuer, becomes the successor.
      const successor = progress.next ?? ({ stage: 'prepared', issuerId: current.id, keyId: record.keyId } as const);
      draft.change({ next: { ...successor, predecessorId: entry.id } });
    }
    discardUnusableSuccessor(draft);
    return;
  }
}

async function canReplace(draft: RotationDraft, entry: IssuerEntry, current: IssuerEntry): Promise<boolean> {
  const { record, certificate } = entry.issuer;
  return (
    record.keyId !== '' &&
    record.mayIssue &&
    !isCompromised(draft, entry) &&
    isRoot(entry) === isRoot(current) &&
    certificate.notBeforeMs <= draft.call.now &&
    (await getLifetime(draft, entry)).endMs > draft.call.now &&
    findWidenedConstraint(listExtensions(current.issuer.certificate), listExtensions(certificate)) === undefined
  );
}

/** Starts the schedule of a valid issuer now if it would start in the future, as after an import under a wrong time. */
function correctStartTimes(draft: RotationDraft): void {
  const { call, current, next } = draft;
  for (const entry of [current, next]) {
    if (entry === undefined) continue;
    const { record, certificate } = entry.issuer;
    if (isMisdated(call, record.rotationStartMs) && certificate.notBeforeMs <= call.now)
      draft.updateIssuer(entry.id, { rotationStartMs: call.now });
  }
}

/** Returns the time at which the rotation must run again, or undefined if it has nothing to wait for. */
async function computeDueTime(
  draft: RotationDraft,
  { hasFailed }: { readonly hasFailed: boolean },
): Promise<number | undefined> {
  const { call, config, current, progress } = draft;
  const twentiethOfTtlMs = (config.ttlSeconds * 1000) / 20;
  const pollIntervalMs = Math.min(Math.max(twentiethOfTtlMs, rotationIntervalMsMin), rotationIntervalMsMax);
  const nextPollMs = call.now + pollIntervalMs;
  const isAwaitingSignature = progress.next?.stage === 'awaiting-signature';
  const plan = current === undefined || isAwaitingSignature ? undefined : await planNextStep(draft, current);
  const keyNoticeMs = await getKeyNoticeMs(draft);
  const retirements = planRetirements(draft);

  const dueTimesMs: number[] = [];
  if (config.isEnabled) {
    if (keyNoticeMs !== undefined && keyNoticeMs > call.now) dueTimesMs.push(keyNoticeMs);
    if (plan !== undefined) dueTimesMs.push(plan.dueMs);
    dueTimesMs.push(...retirements.dueTimesMs);
    if (hasParentMount(config) || plan?.isAwaitingReporters === true) dueTimesMs.push(nextPollMs);
  }
  // Tainted issuers are revoked even if rotation is disabled.
  for (const taint of progress.taints) {
    if (taint.stage === 'replaced') dueTimesMs.push(taint.revokeAtMs);
  }

  // After a failure, an overdue step waits for the next poll. Otherwise it runs after the shortest interval.
  if (hasFailed) return Math.min(nextPollMs, ...dueTimesMs.filter((dueMs) => dueMs > call.now));
  if (dueTimesMs.length === 0) return undefined;
  const soonMs = call.now + rotationIntervalMsMin;
  return Math.min(...dueTimesMs.map((dueMs) => (dueMs > call.now ? dueMs : soonMs)));
}
