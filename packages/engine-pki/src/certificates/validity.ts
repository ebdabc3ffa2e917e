// Computes certificate validity periods from the call's clock, in whole seconds.
import { goDuration } from '@lockstep/contract/duration';
import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { isoTime } from '../iso-time.ts';
import { lastTimeMs } from '../limits.ts';
import type { ParsedIssuer } from '../issuers/load-issuer.ts';
import type { Role } from '../facts.generated.ts';
import type { TimeValues } from './issue-fields.ts';

export interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly warnings: readonly string[];
  /** Leader's time at which the validity was computed. */
  readonly decidedMs: number;
}

export interface AskedValidity {
  /** Requested TTL in seconds; undefined or 0 selects the role's default. */
  readonly ttl: number | undefined;
  /** Requested expiry as an RFC 3339 timestamp. `notBefore` has the same format. */
  readonly notAfter: string | undefined;
  readonly notBefore: string | undefined;
}

export type TimeOfCall = Pick<Call, 'now' | 'mount'>;

/**
 * Computes a leaf's validity, limited by the maximum TTL of the role and mount, and by the issuer's expiry according to
 * `leaf_not_after_behavior`.
 */
export function leafValidity(call: TimeOfCall, role: Role, issuer: ParsedIssuer, asked: AskedValidity): Validity {
  if (issuer.certificate.notAfterMs <= call.now)
    throw new LockstepError(
      'failed-precondition',
      `the CA certificate expired at ${isoTime(issuer.certificate.notAfterMs)}`,
    );
  const limits = {
    ...(role.ttl === 0 ? mountDefault(call) : { defaultSeconds: role.ttl, isDefaultChosen: true }),
    maxSeconds: shorter(role.max_ttl, call.mount.maxLeaseTtlSeconds),
  };
  const fixed = fixedEnd(role, asked);
  const wanted = requestedEnd(call, limits, { ...asked, notAfter: fixed });
  if (fixed !== undefined && asked.notAfter !== undefined) checkEndBound(call, role, { ...wanted, ...limits });
  const isAsked = fixed !== undefined || (asked.ttl ?? 0) !== 0 || role.ttl !== 0;
  // If the TTL is only the mount's default, truncate it instead of rejecting the request.
  const end = withinIssuer(wanted.notAfterMs, issuer, isAsked ? issuer.record.leafNotAfterBehavior : 'truncate');
  return ordered({
    notBeforeMs: leafBeginning(call, role, asked),
    notAfterMs: end.notAfterMs,
    warnings: [...wanted.warnings, ...end.warnings],
    decidedMs: call.now,
  });
}

function leafBeginning(call: TimeOfCall, role: Role, { notBefore }: AskedValidity): number {
  const usual = wholeSeconds(call.now) - role.not_before_duration * 1000;
  if (notBefore === undefined || notBefore === '')
    return role.not_before === '' ? usual : parseTime('not_before', role.not_before);
  const asked = parseTime('not_before', notBefore);
  if (role.not_before_bound === 'forbid')
    throw new LockstepError(
      'invalid-input',
      'not_before is not allowed by this role: its not_before_bound is "forbid"',
    );
  if (role.not_before_bound === 'duration' && asked < usual)
    throw new LockstepError(
      'invalid-input',
      `not_before is earlier than this role allows: its not_before_duration is ${role.not_before_duration}s, and its not_before_bound is "duration"`,
    );
  return asked;
}

function ordered(validity: Validity): Validity {
  if (validity.notBeforeMs < validity.notAfterMs) return validity;
  throw new LockstepError('invalid-input', 'a certificate must begin (not_before) before it ends');
}

interface TtlLimits {
  readonly defaultSeconds: number;
  /** Whether the role sets the default TTL. If so, capping it produces a warning. */
  readonly isDefaultChosen: boolean;
  readonly maxSeconds: number;
}

/** Computes a root CA's validity. Only the mount limits its TTL. */
export function rootValidity(
  call: TimeOfCall,
  values: TimeValues & { readonly not_before_duration: number },
): Validity {
  const limits = { ...mountDefault(call), maxSeconds: call.mount.maxLeaseTtlSeconds };
  const { not_before: notBefore, not_after: notAfter, ttl } = values;
  const usual = wholeSeconds(call.now) - values.not_before_duration * 1000;
  const notBeforeMs = notBefore === undefined || notBefore === '' ? usual : parseTime('not_before', notBefore);
  return ordered({ notBeforeMs, decidedMs: call.now, ...requestedEnd(call, limits, { ttl, notAfter }) });
}

/** Computes an intermediate CA's validity. As in Vault it may outlive its issuer, which produces a warning. */
export function signedValidity(
  call: TimeOfCall,
  issuer: ParsedIssuer,
  values: TimeValues & { readonly not_before_duration: number },
): Validity {
  const validity = rootValidity(call, values);
  const issuerEndMs = issuer.certificate.notAfterMs;
  if (validity.notAfterMs <= issuerEndMs) return validity;
  const warning = `the certificate outlives its issuer, which expires at ${isoTime(issuerEndMs)}`;
  return { ...validity, warnings: [...validity.warnings, warning] };
}

function mountDefault(call: TimeOfCall): Pick<TtlLimits, 'defaultSeconds' | 'isDefaultChosen'> {
  return { defaultSeconds: call.mount.defaultLeaseTtlSeconds, isDefaultChosen: false };
}

/** Returns the request's `not_after`, or the role's if the request sets neither `not_after` nor `ttl`. */
function fixedEnd(role: Role, asked: AskedValidity): string | undefined {
  if (asked.notAfter !== undefined && asked.notAfter !== '') return asked.notAfter;
  const namesTtl = asked.ttl !== undefined && asked.ttl !== 0;
  return role.not_after === '' || namesTtl ? undefined : role.not_after;
}

function requestedEnd(
  call: TimeOfCall,
  { defaultSeconds, isDefaultChosen, maxSeconds }: TtlLimits,
  { ttl, notAfter }: Omit<AskedValidity, 'notBefore'>,
): { notAfterMs: number; warnings: readonly string[] } {
  const namesTtl = ttl !== undefined && ttl !== 0;
  if (notAfter !== undefined && notAfter !== '') {
    if (namesTtl)
      throw new LockstepError(
        'invalid-input',
        'Either ttl or not_after should be provided. Both should not be provided in the same request.',
      );
    const notAfterMs = parseTime('not_after', notAfter);
    if (notAfterMs <= call.now) throw new LockstepError('invalid-input', `not_after ${notAfter} is in the past`);
    return { notAfterMs, warnings: [] };
  }
  const seconds = namesTtl ? ttl : defaultSeconds;
  const allowed = Math.min(seconds, maxSeconds);
  const isCut = (namesTtl || isDefaultChosen) && allowed < seconds;
  return {
    notAfterMs: Math.min(wholeSeconds(call.now) + allowed * 1000, lastTimeMs),
    warnings: isCut
      ? [
          `TTL "${goDuration(seconds)}" is longer than permitted maxTTL "${goDuration(maxSeconds)}", so maxTTL is being used`,
        ]
      : [],
  };
}

/** Checks the requested `not_after` against the role's `not_after_bound`. */
function checkEndBound(call: TimeOfCall, role: Role, asked: TtlLimits & { readonly notAfterMs: number }): void {
  const refuse = (limit: string): never => {
    throw new LockstepError('invalid-input', `not_after is later than this role allows: ${limit}`);
  };
  switch (role.not_after_bound) {
    case 'permit':
      return;
    case 'forbid':
      throw new LockstepError(
        'invalid-input',
        'not_after is not allowed by this role: its not_after_bound is "forbid"',
      );
    case 'ttl-limited':
      if (asked.notAfterMs > wholeSeconds(call.now) + asked.maxSeconds * 1000)
        refuse(`its maximum TTL is ${asked.maxSeconds}s, and its not_after_bound is "ttl-limited"`);
      return;
    default:
      if (asked.notAfterMs > parseTime('not_after_bound', role.not_after_bound))
        refuse(`its not_after_bound is ${role.not_after_bound}`);
  }
}

function withinIssuer(
  notAfterMs: number,
  issuer: ParsedIssuer,
  behavior: string,
): { notAfterMs: number; warnings: readonly string[] } {
  const issuerEndMs = issuer.certificate.notAfterMs;
  if (notAfterMs <= issuerEndMs || behavior === 'permit') return { notAfterMs, warnings: [] };
  if (behavior === 'truncate')
    return { notAfterMs: issuerEndMs, warnings: [`the validity was truncated to the CA's expiry at ${isoTime(issuerEndMs)}`] };
  throw new LockstepError(
    'invalid-input',
    `cannot satisfy request, as TTL would result in notAfter of ${isoTime(notAfterMs)} that is beyond the expiration of the CA certificate at ${isoTime(issuerEndMs)}`,
  );
}

const shorter = (seconds: number, limit: number): number => (seconds === 0 ? limit : Math.min(seconds, limit));
const wholeSeconds = (ms: number): number => Math.floor(ms / 1000) * 1000;

/** Parses an RFC 3339 timestamp to Unix milliseconds, dropping fractional seconds. Throws on an invalid date. */
export function parseTime(field: string, text: string): number {
  const found = /^(\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2})(?:\.\d{1,9})?(Z|[+-]\d{2}:\d{2})$/.exec(text);
  const local = found === null ? Number.NaN : Date.parse(`${found[1]}Z`);
  const ms = found === null ? Number.NaN : Date.parse(`${found[1]}${found[2]}`);
  const isReal = !Number.isNaN(ms) && new Date(local).toISOString().slice(0, 19) === found?.[1];
  if (!isReal || ms > lastTimeMs || ms < 0) throw fieldError(field, 'must be a time such as 2030-01-31T00:00:00Z');
  return ms;
}
