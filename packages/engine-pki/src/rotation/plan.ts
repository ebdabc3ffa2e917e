// Applies the rotation schedule to a mount's issuers.
import { hasLateReporters } from '@lockstep/x509/bundle-reports';
import { getLastResetMs, isMisdated, toSequence } from '@lockstep/x509/ca-time';
import { type Lifetime, planRotation, type RotationPlan } from '@lockstep/x509/rotation-schedule';
import { findParentIssuers, type IssuerEntry } from '../issuers/issuer-chains.ts';
import { isRoot } from '../issuers/trust-anchors.ts';
import type { RotationDraft } from './draft.ts';
import { findTaint } from './state.ts';

export interface MountPlan extends RotationPlan {
  /** The time by which verifiers should have fetched a successor root, or 0 if there is none. */
  readonly distributedMs: number;
}

/**
 * Returns the next step for the default issuer `current`. A compromised or misdated issuer is replaced without any
 * wait.
 */
export async function planNextStep(draft: RotationDraft, current: IssuerEntry): Promise<MountPlan> {
  const { call, next } = draft;
  const lifetime = await getLifetime(draft, current);
  const successor = next === undefined ? undefined : await getLifetime(draft, next);
  if (next === undefined || successor === undefined) {
    const plan = planRotation(lifetime, undefined, call.now);
    return { ...plan, distributedMs: 0, ...(needsReplacement(draft, current) ? { dueMs: call.now } : {}) };
  }
  // Verifiers could not fetch a new root while the cluster was lost, so its wait starts again after a restore or a
  // rewind.
  const startMs = isRoot(next) ? Math.max(successor.startMs, getLastResetMs(call)) : successor.startMs;
  // The schedule leaves a sixth of the lifetime, so this delays only a successor that was prepared late.
  const delayMs = Math.floor(Math.min(getLength(lifetime), getLength(successor)) / 8);
  const distributedMs = isRoot(next) ? startMs + delayMs : 0;
  const isLate = !needsReplacement(draft, current) && (await hasLateReporters(call.state, getRequiredSequence(draft)));
  const plan = planRotation(lifetime, { ...successor, startMs, distributedMs, hasLateReporters: isLate }, call.now);
  const urgency = needsReplacement(draft, current) ? { dueMs: call.now, isDelayed: false } : {};
  const { dueMs, ...rest } = { ...plan, ...urgency, distributedMs };
  return {
    ...rest,
    dueMs: plan.nextStep === 'activate' ? Math.max(dueMs, next.issuer.certificate.notBeforeMs) : dueMs,
  };
}

/**
 * Returns the lowest sequence number of a trust bundle that verifies the successor, or 0 if there is none.
 * It also applies to an intermediate CA, whose successor may be the first below a new root.
 */
export const getRequiredSequence = ({ call, next }: RotationDraft): number =>
  next === undefined ? 0 : toSequence(call, next.issuer.record.rotationStartMs);

/** Returns an issuer's lifetime. An intermediate CA may outlive its parent, but is useless then. */
export async function getLifetime(draft: RotationDraft, entry: IssuerEntry): Promise<Lifetime> {
  const { record, certificate } = entry.issuer;
  const parents = isRoot(entry) ? [] : await findParentIssuers(entry, draft.issuers);
  const parentEndMs =
    parents.length === 0 ? Infinity : Math.max(...parents.map(({ issuer }) => issuer.certificate.notAfterMs));
  return {
    startMs: record.rotationStartMs || certificate.notBeforeMs,
    endMs: Math.min(certificate.notAfterMs, parentEndMs),
  };
}

const getLength = ({ startMs, endMs }: Lifetime): number => Math.max(0, endMs - startMs);

export const needsReplacement = (draft: RotationDraft, entry: IssuerEntry): boolean =>
  isCompromised(draft, entry) || isMisdated(draft.call, entry.issuer.certificate.notBeforeMs);

export function isCompromised({ progress }: RotationDraft, { id, issuer }: IssuerEntry): boolean {
  return issuer.record.revokedAtMs !== undefined || findTaint(progress, id) !== undefined;
}
