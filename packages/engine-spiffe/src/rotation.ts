// Replaces the mount's issuer on the schedule of `x509/rotation-schedule.ts`.
// One fact holds all issuers, so a step is either recorded whole or repeated.
import { isDeepStrictEqual } from 'node:util';
import type { ParentFact } from '@lockstep/contract/delegation';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { createRotationGauge, type EngineGauge, type RotationSummary } from '@lockstep/contract/engine-gauge';
import { LockstepError } from '@lockstep/contract/errors';
import { describeReporters, hasLateReporters } from '@lockstep/x509/bundle-reports';
import { getLastResetMs, toSequence } from '@lockstep/x509/ca-time';
import { describeDelay, planRotation, type RotationPlan } from '@lockstep/x509/rotation-schedule';
import { formatSerial } from '@lockstep/x509/serials';
import type { ReadableState } from '@lockstep/contract/state';
import type { TimerRule } from '@lockstep/contract/scheduled-job';
import { type Config, type Issuer, issuerSetCodec, issuersCheckedCodec, type SpiffeFact } from './facts.generated.ts';
import { listFailingFederations } from './federation-records.ts';
import { generateIssuer, parseIssuerCertificate, roundDownToSecond } from './issuer.ts';
import { issuersCheckedKey, issuersKey } from './keys.ts';
import { parentCheckSecondsMax, refreshIntervalsBeforeUse } from './limits.ts';
import { createIssuer, followParent, revokeAtParent } from './parent.ts';
import { type IssuerSlots, type Issuers, listIssuers, listRoots, requireConfig, requireIssuers } from './records.ts';
import {
  isCompromised,
  isMisdatedIssuer,
  restoreRetainedIssuers,
  selectValidIssuers,
  sortUnusedIssuers,
  withholdRetainedIssuers,
} from './retention.ts';
import { withBundleEvent } from './trust-bundle.ts';

const route = createRouteFactory<SpiffeFact>();

export const rotationRoutes: readonly Route<SpiffeFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'issuers',
    summary: 'List the issuers in the trust bundle',
    fields: {},
    handle: listIssuerDetails,
  }),
  route.harmless({
    operation: 'read',
    path: 'rotation',
    summary: 'Read the stage and the next step of key rotation',
    fields: {},
    handle: readRotation,
  }),
  route.reviewed({
    operation: 'write',
    path: 'rotation/taint',
    summary: 'Replace all keys at once, which invalidates every SVID',
    fields: {},
    needsSudo: true,
    allowedWhenDiskFull: true,
    isPriority: true,
    handle: withBundleEvent(taintIssuers),
  }),
];

/**
 * Takes every step that is due. After an outage, that can be several.
 * A step that the parent refuses is tried again later.
 */
export async function rotateIssuers(call: Call): Promise<Decision<SpiffeFact>> {
  const config = requireConfig(call.state);
  const before = requireIssuers(call.state);
  const parentFacts: ParentFact[] = [];
  let slots = restoreRetainedIssuers(call, before);
  let problem = '';
  const noteProblem = (error: unknown): undefined => {
    const message = describeRefusal(config, error);
    problem ||= message;
    return undefined;
  };
  const followed = config.parent === '' ? undefined : await followParent(call, config, slots).catch(noteProblem);
  if (followed !== undefined) ({ problem, ...slots } = followed);
  // Only the parent knows whether it has revoked a retained issuer.
  if (problem !== '') slots = withholdRetainedIssuers(slots, before);
  slots = selectValidIssuers(call, slots);
  let step = await planWithReporters(call, config, slots);
  for (; step.dueMs <= call.now; step = await planWithReporters(call, config, slots)) {
    const { active, next, retired } = slots;
    if (step.nextStep === 'activate' && next !== undefined) {
      slots = { ...slots, active: next, next: undefined, retired: [...retired, active] };
      continue;
    }
    const predecessor = isMisdatedIssuer(call, active) ? undefined : active;
    const created = await createIssuer(call, config, predecessor).catch(noteProblem);
    if (created === undefined) break;
    const expired = next === undefined ? [] : [next];
    slots = { ...slots, retired: [...retired, ...expired], next: created.issuer, parentRoots: created.parentRoots };
    parentFacts.push(...created.parentFacts);
  }
  const fact = buildIssuersFact(call, config, { ...slots, problem, step }, before);
  const { dueMs } = fact;
  const isUnchanged = issuerSetCodec.encode(fact).equals(issuerSetCodec.encode({ ...before, dueMs }));
  return { facts: [isUnchanged ? { type: 'issuersChecked', dueMs } : fact], parentFacts, reply: {} };
}

/**
 * Returns the next step. A restore or a rewind restarts the wait for verifiers, because their bundles may lack the
 * successor.
 */
export function plan(
  call: Pick<Call, 'now' | 'cluster'>,
  config: Config,
  { active, next }: IssuerSlots,
  isLate = false,
): RotationPlan {
  const restoredMs = getLastResetMs(call) + refreshIntervalsBeforeUse * 1000 * config.refreshHintSeconds;
  const successor = next && {
    ...next,
    distributedMs: Math.max(next.distributedMs, restoredMs),
    hasLateReporters: isLate,
  };
  const step = planRotation(active, successor, call.now);
  return isMisdatedIssuer(call, active) ? { ...step, dueMs: call.now, isDelayed: false } : step;
}

/**
 * Like {@link plan}, but also waits for late reporters, unless the parent has shortened the life of a compromised
 * issuer.
 */
async function planWithReporters(call: Call, config: Config, slots: IssuerSlots): Promise<RotationPlan> {
  return plan(
    call,
    config,
    slots,
    !isCompromised(slots.active) && (await hasLateReporters(call.state, getRequiredSequence(call, slots))),
  );
}

/** Returns the lowest sequence number of a bundle that has the successor, or 0 if there is none. */
const getRequiredSequence = (call: Call, { next }: IssuerSlots): number =>
  next === undefined ? 0 : toSequence(call, next.startMs + 1);

/** Returns the fact that stores the issuers, and sets the timer for the next change. */
export function buildIssuersFact(
  call: Call,
  config: Config,
  { problem = '', step, ...given }: IssuerSlots & { readonly problem?: string; readonly step?: RotationPlan },
  before: Issuers | undefined,
): Extract<SpiffeFact, { type: 'issuersChanged' }> {
  const { active, next, parentRoots } = given;
  const { dueTimesMs, ...unused } = sortUnusedIssuers(call, config, given);
  const slots = { active, next, parentRoots, ...unused };
  const { dueMs: stepMs, isAwaitingReporters = false } = step ?? plan(call, config, slots);
  const checkMs = call.now + 1000 * Math.min(config.refreshHintSeconds, parentCheckSecondsMax);
  const times = [
    ...(problem !== '' && stepMs <= call.now ? [] : [stepMs]),
    ...(config.parent !== '' || isAwaitingReporters ? [checkMs] : []),
    ...dueTimesMs,
    // A request must not postpone the timer that follows a rewind.
    ...(step === undefined && call.state.rewoundMs(issuersKey) > 0 ? [call.now] : []),
  ];
  // The sequence follows the log time, so that it does not repeat after a restore.
  const isUnchanged = before !== undefined && isDeepStrictEqual(listPublicKeys(before), listPublicKeys(slots));
  const sequence = isUnchanged ? before.sequence : Math.max(before?.sequence ?? 0, toSequence(call, call.now)) + 1;
  return { type: 'issuersChanged', ...slots, problem, sequence, dueMs: Math.min(...times) };
}

const listPublicKeys = (slots: IssuerSlots): readonly string[] => [
  ...listRoots(slots).map((der) => Buffer.from(der).toString('base64')),
  ...listIssuers(slots).map(({ jwtKeyId }) => jwtKeyId),
];

/**
 * Replaces all issuers with a new one at once. Without a parent, every SVID that was minted before stops verifying.
 * The old keys are withdrawn even if the parent refuses to sign or to revoke.
 */
async function taintIssuers(call: Call): Promise<Decision<SpiffeFact>> {
  const config = requireConfig(call.state);
  const before = requireIssuers(call.state);
  const tainted = [...before.retained, ...listIssuers(before)];
  const warnings: string[] = [];
  let problem = '';
  const { issuer, parentRoots, parentFacts } = await createIssuer(call, config).catch(async (error: unknown) => {
    problem = describeRefusal(config, error);
    warnings.push(`The mount cannot mint until "${config.parent}" signs a new CA: ${problem}.`);
    // A mount always has an active issuer. This one has new keys and has already ended, so the timer replaces it.
    const ended = {
      ...(await generateIssuer(call, config)),
      chain: before.active.chain,
      endMs: roundDownToSecond(call.now),
    };
    return { issuer: ended, parentRoots: before.parentRoots, parentFacts: [] };
  });
  const revocations = await revokeAtParent(call, config, tainted).catch((error: unknown) => {
    const serials = tainted.map(getIssuerName).join(', ');
    warnings.push(
      `Revoke ${serials} in "${config.parent}", which refused to do so: ${describeRefusal(config, error)}.`,
    );
    return [];
  });
  warnings.push(
    "Logins with the profile local refuse the old CAs, but other SPIFFE verifiers ignore the parent's CRL. To end their trust in the old CAs, taint the parent's root too.",
  );
  const slots = { active: issuer, next: undefined, retired: [], retained: [], parentRoots, problem };
  return {
    facts: [buildIssuersFact(call, config, slots, before)],
    parentFacts: [...parentFacts, ...revocations],
    reply: { data: { active_issuer: getIssuerName(issuer) }, ...(config.parent === '' ? {} : { warnings }) },
  };
}

/** Returns the message of an error that the parent may have caused, and throws any other. */
function describeRefusal({ parent }: Config, error: unknown): string {
  if (parent === '' || !(error instanceof LockstepError)) throw error;
  return error.message;
}

async function readRotation(call: Call): Promise<Decision<SpiffeFact>> {
  const issuers = requireIssuers(call.state);
  const step = await planWithReporters(call, requireConfig(call.state), issuers);
  const { stage, nextStep, dueMs } = step;
  const data = {
    stage,
    next_step: nextStep,
    next_step_time: new Date(dueMs).toISOString(),
    delayed_by: describeDelay(step, 'the time that verifiers need to fetch the new bundle'),
    problem: issuers.problem,
    active_issuer: getIssuerName(issuers.active),
    issuer_expiration: new Date(issuers.active.endMs).toISOString(),
    next_issuer: issuers.next === undefined ? '' : getIssuerName(issuers.next),
    ...(await describeReporters(call.state, getRequiredSequence(call, issuers))),
    failing_federations: await listFailingFederations(call.state),
  };
  const warnings = call.cluster.listStandbyWarnings();
  return { reply: warnings.length === 0 ? { data } : { data, warnings } };
}

export const rotationGauge: EngineGauge = createRotationGauge(
  'lockstep_spiffe_rotations',
  ['active', 'prepared'],
  summarizeRotation,
);

function summarizeRotation(state: ReadableState): RotationSummary {
  if (state.get(issuersKey) === undefined) return { stage: 'unconfigured' };
  const checked = state.get(issuersCheckedKey);
  const { next, problem, dueMs } = { ...requireIssuers(state), ...(checked && issuersCheckedCodec.decode(checked)) };
  return { stage: next === undefined ? 'active' : 'prepared', problem: problem || undefined, dueMs };
}

function listIssuerDetails(call: Call): Decision<SpiffeFact> {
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

export const rotationTimer: TimerRule = {
  prefix: issuersKey,
  class: 'ca-rotation',
  isCalendar: true,
  rotationPath: 'rotation',
  findDueMs: (state, name) => (name === '' ? summarizeRotation(state).dueMs : undefined),
};
