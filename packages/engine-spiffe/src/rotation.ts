// Replaces the mount's issuer on the schedule of `x509/rotation-schedule.ts`. One fact holds all issuers, so a step is either
// recorded whole or repeated.
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { planRotation, type RotationPlan } from '@lockstep/x509/rotation-schedule';
import { formatSerial } from '@lockstep/x509/serials';
import type { Config, Issuer, SpiffeFact } from './facts.generated.ts';
import { generateIssuer, parseIssuerCertificate } from './issuer.ts';
import { issuersKey } from './keys.ts';
import { refreshIntervalsBeforeUse } from './limits.ts';
import { type Issuers, listIssuers, requireConfig, requireIssuers } from './records.ts';

type IssuerSlots = Pick<Issuers, 'active' | 'next' | 'retired'>;

/** Takes every step that is due. After an outage, that can be several. */
export async function rotateIssuers(call: Call): Promise<Decision<SpiffeFact>> {
  const config = requireConfig(call.state);
  const before = requireIssuers(call.state);
  let slots: IssuerSlots = before;
  for (let step = plan(call, config, slots); step.dueMs <= call.now; step = plan(call, config, slots)) {
    const { active, next, retired } = slots;
    slots =
      step.nextStep === 'prepare' || next === undefined
        ? { active, next: await generateIssuer(call, config), retired }
        : { active: next, next: undefined, retired: [...retired, removePrivateKeys(active)] };
  }
  return { facts: [buildIssuersFact(call, config, slots, before.sequence)], reply: {} };
}

const removePrivateKeys = (issuer: Issuer): Issuer => ({
  ...issuer,
  caKey: Secret.fromText(''),
  jwtKey: Secret.fromText(''),
});

/** Returns the next step. A restore restarts the wait for verifiers, because their bundles may lack the restored successor. */
export function plan(call: Pick<Call, 'now' | 'cluster'>, config: Config, { active, next }: IssuerSlots): RotationPlan {
  const restoredMs = call.cluster.rollback().timeMs + refreshIntervalsBeforeUse * 1000 * config.refreshHintSeconds;
  const successor = next && { ...next, distributedMs: Math.max(next.distributedMs, restoredMs) };
  return planRotation(active, successor, call.now);
}

/** Returns the fact that stores the issuers, without the expired ones, and sets the timer for the next change. */
export function buildIssuersFact(
  call: Pick<Call, 'now' | 'cluster'>,
  config: Config,
  slots: IssuerSlots,
  previousSequence: number,
): SpiffeFact {
  const retired = slots.retired.filter(({ endMs }) => endMs > call.now);
  return {
    type: 'issuersChanged',
    active: slots.active,
    next: slots.next,
    retired,
    // The sequence follows the clock, so that it does not repeat after a restore.
    sequence: Math.max(previousSequence + 1, call.now + 1),
    dueMs: Math.min(plan(call, config, slots).dueMs, ...retired.map(({ endMs }) => endMs)),
  };
}

/** Replaces all issuers with a new one at once. Every SVID that was minted before stops verifying. */
export async function taintIssuers(call: Call): Promise<Decision<SpiffeFact>> {
  const config = requireConfig(call.state);
  const slots = { active: await generateIssuer(call, config), next: undefined, retired: [] };
  return {
    facts: [buildIssuersFact(call, config, slots, requireIssuers(call.state).sequence)],
    reply: { data: { active_issuer: getIssuerName(slots.active) } },
  };
}

export function readRotation(call: Call): Decision<SpiffeFact> {
  const issuers = requireIssuers(call.state);
  const { stage, nextStep, dueMs, isDelayed } = plan(call, requireConfig(call.state), issuers);
  const data = {
    stage,
    next_step: nextStep,
    next_step_time: new Date(dueMs).toISOString(),
    delayed_by: isDelayed ? 'verifiers need time to fetch the new bundle' : '',
    active_issuer: getIssuerName(issuers.active),
    next_issuer: issuers.next === undefined ? '' : getIssuerName(issuers.next),
  };
  return { reply: { data } };
}

export function listIssuerDetails(call: Call): Decision<SpiffeFact> {
  if (call.state.get(issuersKey) === undefined) throw new LockstepError('not-found', '');
  const issuers = requireIssuers(call.state);
  const details = listIssuers(issuers).map((issuer) => [
    getIssuerName(issuer),
    {
      stage: issuer === issuers.active ? 'active' : issuer === issuers.next ? 'prepared' : 'retired',
      jwt_key_id: issuer.jwtKeyId,
      jwt_signing_algorithm: issuer.jwtAlgorithm,
      created_time: new Date(issuer.startMs).toISOString(),
      not_after: new Date(issuer.endMs).toISOString(),
    },
  ]);
  return { reply: { data: { keys: listIssuers(issuers).map(getIssuerName), key_info: Object.fromEntries(details) } } };
}

/** An issuer is named by the serial number of its certificate. */
const getIssuerName = ({ certificate }: Issuer): string => formatSerial(parseIssuerCertificate(certificate).serial);
