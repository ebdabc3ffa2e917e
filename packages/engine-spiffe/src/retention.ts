// Keeps the issuers that have left the trust bundle, and returns to them if the cluster time was wrong.
import type { Call } from '@lockstep/contract/engine';
import { type CaClock, isMisdated, planCaDeletion } from '@lockstep/x509/ca-time';
import type { Config, Issuer } from './facts.generated.ts';
import { getIssuerTtlSeconds, parseIssuerCertificate } from './issuer.ts';
import { issuersKey } from './keys.ts';
import { type IssuerSlots, listIssuers } from './records.ts';

/**
 * Divides the issuers that do not sign into those in the bundle and those that are only kept. The others are deleted.
 */
export function sortUnusedIssuers(
  call: CaClock,
  config: Config,
  slots: IssuerSlots,
): Pick<IssuerSlots, 'retired' | 'retained'> & { readonly dueTimesMs: readonly number[] } {
  const retired = slots.retired.filter((issuer) => isValid(call, issuer));
  const unused = [...slots.retained, ...slots.retired]
    .filter((issuer) => !retired.includes(issuer) && !isCompromised(issuer))
    .map((issuer) => ({ issuer, endMs: issuer.endMs, isMisdated: isMisdatedIssuer(call, issuer) }));
  const { deletable, dueTimesMs } = planCaDeletion(call, unused, 1000 * getIssuerTtlSeconds(config));
  const startsMs = unused.map(({ issuer }) => parseIssuerCertificate(issuer.certificate).notBeforeMs);
  return {
    retired,
    retained: unused.filter((one) => !deletable.includes(one)).map(({ issuer }) => issuer),
    dueTimesMs: [...dueTimesMs, ...startsMs.filter((ms) => ms > call.now), ...retired.map(({ endMs }) => endMs)],
  };
}

/** Returns the retained issuers that are valid now to the bundle. */
export function restoreRetainedIssuers(call: CaClock, slots: IssuerSlots): IssuerSlots {
  const valid = slots.retained.filter((issuer) => isValid(call, issuer));
  return {
    ...slots,
    retired: [...valid, ...slots.retired],
    retained: slots.retained.filter((issuer) => !valid.includes(issuer)),
  };
}

/** Reverses {@link restoreRetainedIssuers}, whose argument was `before`. */
export function withholdRetainedIssuers(slots: IssuerSlots, before: IssuerSlots): IssuerSlots {
  const ids = new Set(before.retained.map(({ jwtKeyId }) => jwtKeyId));
  return { ...slots, retired: slots.retired.filter(({ jwtKeyId }) => !ids.has(jwtKeyId)), retained: before.retained };
}

/**
 * Corrects the active issuer and its successor after a rewind.
 * An active issuer that is not valid, or that verifiers may not have yet, is replaced by the newest one that they have.
 */
export function selectValidIssuers(call: Call, slots: IssuerSlots): IssuerSlots {
  if (call.cluster.time().rewinds.length === 0) return slots;
  const all = listIssuers(slots).toSorted((a, b) => a.startMs - b.startMs);
  const assign = (active: Issuer, next: Issuer | undefined): IssuerSlots => ({
    ...slots,
    active,
    next,
    retired: all.filter((issuer) => issuer !== active && issuer !== next),
  });
  const usable = all.filter(
    (issuer) => isValid(call, issuer) && !isCompromised(issuer) && issuer.caKey.reveal().length > 0,
  );
  const best = usable.findLast(({ distributedMs }) => distributedMs <= call.now) ?? usable[0];
  const isEarly = slots.active.distributedMs > call.now && call.state.rewoundMs(issuersKey) > 0;
  if (best !== undefined && (isEarly || !isValid(call, slots.active)))
    return assign(best, usable[usable.indexOf(best) + 1]);
  return slots.next !== undefined && isMisdatedIssuer(call, slots.next) ? assign(slots.active, undefined) : slots;
}

export const isMisdatedIssuer = (call: CaClock, { certificate }: Issuer): boolean =>
  isMisdated(call, parseIssuerCertificate(certificate).notBeforeMs);

/** Reports whether the parent has shortened the issuer's life. */
export const isCompromised = ({ certificate, chain, endMs }: Issuer): boolean =>
  [certificate, ...chain].every((der) => endMs < parseIssuerCertificate(der).notAfterMs);

const isValid = (call: CaClock, issuer: Issuer): boolean => issuer.endMs > call.now && !isMisdatedIssuer(call, issuer);
