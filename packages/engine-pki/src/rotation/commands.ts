// The commands that take a step of a rotation before it is due. Each returns the status.
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldValues, refuseNulls, textField } from '@lockstep/contract/fields';
import { hasLateReporters } from '@lockstep/x509/bundle-reports';
import type { PkiFact } from '../facts.generated.ts';
import { formatIsoTime } from '../iso-time.ts';
import { requireIssuerOfField } from '../issuers/load-issuer.ts';
import { resourceNameLengthMax } from '../limits.ts';
import { activateSuccessor, advanceRotation, discardUnusableSuccessor } from './advance.ts';
import { loadRotationDraft, type RotationDraft } from './draft.ts';
import { readParentRevocation } from './parent-issuers.ts';
import { getRequiredSequence, planNextStep } from './plan.ts';
import { adoptSignedSuccessor, checkRotation, prepareSuccessor } from './prepare.ts';
import { buildStatusReply } from './status.ts';
import { taintIssuer } from './taint.ts';

/** Default time for which a compromised CA stays trusted after its replacement, so that clients can renew. */
const taintGraceSecondsDefault = 10 * 60;

/** Prepares a successor, unless there is one. */
export async function startRotation(call: Call): Promise<Decision<PkiFact>> {
  const draft = await beginCommand(call);
  await checkRotation(draft);
  if (draft.progress.next === undefined) await prepareSuccessor(draft);
  return await finishCommand(draft, []);
}

export type ActivationParams = FieldValues<typeof activationFields>;
export const activationFields = refuseNulls({
  force: booleanField({
    default: false,
    description: 'activate a new root early although its predecessor has a max_path_length',
  }),
});

/** Makes the prepared successor the default issuer. */
export async function activateRotation(call: Call, { force }: ActivationParams): Promise<Decision<PkiFact>> {
  const draft = await beginCommand(call);
  await adoptSignedSuccessor(draft);
  const { current, next } = draft;
  if (next === undefined) {
    const remedy =
      draft.progress.next === undefined
        ? 'prepare one with rotation/start'
        : 'write its certificate to intermediate/set-signed';
    throw new LockstepError('failed-precondition', `there is no signed successor to activate; ${remedy}`);
  }
  const { notBeforeMs } = next.issuer.certificate;
  if (notBeforeMs > call.now)
    throw new LockstepError('failed-precondition', `the successor is not valid before ${formatIsoTime(notBeforeMs)}`);
  const distributedMs = current === undefined ? 0 : (await planNextStep(draft, current)).distributedMs;
  if (distributedMs > call.now && current?.issuer.certificate.pathLength !== undefined && !force)
    throw new LockstepError(
      'failed-precondition',
      `the root has a max_path_length, so verifiers that lack the new root may reject its chains; wait until ${formatIsoTime(distributedMs)}, or set force=true if all of them have it`,
    );
  const isLate = await hasLateReporters(call.state, getRequiredSequence(draft));
  activateSuccessor(draft, next);
  return await finishCommand(draft, isLate ? ['some reporters did not have the new trust bundle yet'] : []);
}

export type TaintParams = FieldValues<typeof taintFields>;
export const taintFields = refuseNulls({
  issuer_ref: textField({
    required: true,
    max: resourceNameLengthMax,
    description: 'the issuer whose key is compromised: a name, an id, or "default"',
  }),
  grace_period: durationField({
    default: taintGraceSecondsDefault,
    description: 'time between the replacement of the issuer and its revocation, in which clients must renew',
  }),
});

/** Replaces an issuer whose key is compromised, and schedules its revocation. */
export async function taintRotation(call: Call, values: TaintParams): Promise<Decision<PkiFact>> {
  const draft = await beginCommand(call);
  const entry = requireIssuerOfField(call.state, values.issuer_ref);
  if (entry.issuer.record.keyId === '')
    throw fieldError(
      'issuer_ref',
      'must be an issuer whose key is in this mount; taint it in the mount that has the key',
    );
  await taintIssuer(draft, entry, values.grace_period);
  const warning = `ask the external CA to revoke the certificate with serial ${entry.issuer.certificate.serial}`;
  const isExternal =
    draft.config.parent !== 'self' && (await readParentRevocation(call, draft.config, entry)) === 'impossible';
  return await finishCommand(draft, isExternal ? [warning] : []);
}

async function beginCommand(call: Call): Promise<RotationDraft> {
  const draft = await loadRotationDraft(call);
  if (!draft.config.isEnabled)
    throw new LockstepError(
      'failed-precondition',
      `rotation is not enabled; write enabled=true and ttl to ${call.mount.path}config/rotation`,
    );
  discardUnusableSuccessor(draft);
  return draft;
}

async function finishCommand(draft: RotationDraft, warnings: readonly string[]): Promise<Decision<PkiFact>> {
  const problems = (await advanceRotation(draft)).slice(0, 1).map(({ message }) => `rotation is blocked: ${message}`);
  return { ...(await draft.decide()), reply: await buildStatusReply(draft, [...problems, ...warnings]) };
}
