// Computes certificate validity periods from the call's clock, in whole seconds.
import { formatGoDuration } from '@lockstep/contract/duration';
import type { Call } from '@lockstep/contract/engine';
import { withFieldNameInErrors, fieldError, LockstepError } from '@lockstep/contract/errors';
import { isMisdated } from '@lockstep/x509/ca-time';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import { formatIsoTime } from '../iso-time.ts';
import type { ParsedIssuer } from '../issuers/load-issuer.ts';
import type { Role } from '../facts.generated.ts';
import { readRotationConfig } from '../rotation/records.ts';
import type { ValidityParams } from './issue-fields.ts';
import { capTtlByAccessGrants } from '@lockstep/contract/access-grant-links';
import type { Link } from '@lockstep/contract/provenance.generated';

/** Latest time that a certificate can encode: 9999-12-31T23:59:59Z (RFC 5280 §4.1.2.5). */
const latestX509TimestampMs = 253_402_300_799_000;

export interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly warnings: readonly string[];
  /** Time on the leader's clock at which this validity period was computed. */
  readonly decidedMs: number;
}

export interface RequestedValidity {
  /** Requested TTL in seconds; undefined or 0 selects the role's default. */
  readonly ttl: number | undefined;
  /** Requested expiry as an RFC 3339 timestamp. `notBefore` has the same format. */
  readonly notAfter: string | undefined;
  readonly notBefore: string | undefined;
}

export type ValidityContext = Pick<Call, 'now' | 'mount'>;

/**
 * Computes a leaf's validity, limited by the maximum TTL of the role and mount, and by the issuer's expiry according to
 * `leaf_not_after_behavior`.
 */
export function computeLeafValidity(
  call: ValidityContext & Pick<Call, 'state' | 'cluster' | 'clockStepMs' | 'caller'>,
  role: Role,
  issuer: ParsedIssuer,
  requested: RequestedValidity & { readonly links?: readonly Link[] | undefined },
): Validity {
  if (issuer.certificate.notAfterMs <= call.now)
    throw new LockstepError(
      'failed-precondition',
      `the CA certificate expired at ${formatIsoTime(issuer.certificate.notAfterMs)}`,
    );
  if (isMisdated(call, issuer.certificate.notBeforeMs) && readRotationConfig(call.state).isEnabled)
    throw new LockstepError(
      'failed-precondition',
      `the CA certificate is not valid before ${formatIsoTime(issuer.certificate.notBeforeMs)}; try again, and read the mount's rotation if this persists`,
    );
  const limits = {
    ...(role.ttl === 0 ? getMountDefault(call) : { defaultSeconds: role.ttl, isRoleDefault: true }),
    maxSeconds: capTtl(role.max_ttl, call.mount.maxLeaseTtlSeconds),
  };
  const fixed = getFixedNotAfter(role, requested);
  const desired = computeNotAfter(call, limits, { ...requested, notAfter: fixed });
  if (fixed !== undefined && requested.notAfter !== undefined)
    checkNotAfterBound(call, role, { ...desired, ...limits });
  const isExplicit = fixed !== undefined || (requested.ttl ?? 0) !== 0 || role.ttl !== 0;
  // If neither the request nor the role sets a lifetime, shorten the certificate to the issuer's expiry instead of
  // rejecting the request.
  const behavior = isExplicit ? getExpiryBehavior(call, issuer, desired.notAfterMs) : 'truncate';
  const allowed = withFieldNameInErrors(fixed === undefined ? 'ttl' : 'not_after', () =>
    applyIssuerExpiry(desired.notAfterMs, issuer, behavior),
  );
  const end = applyAccessGrants(call, allowed, requested.links);
  requireExpiryOutsideStep(call, Math.min(end.notAfterMs, issuer.certificate.notAfterMs));
  return checkValidityOrder({
    notBeforeMs: computeNotBefore(call, role, requested),
    notAfterMs: end.notAfterMs,
    warnings: [...desired.warnings, ...end.warnings],
    decidedMs: call.now,
  });
}

/** Shortens a certificate that would outlast an access grant among `links`, which default to the caller's. */
export function applyAccessGrants<End extends Pick<Validity, 'notAfterMs' | 'warnings'>>(
  call: Pick<Call, 'now' | 'cluster' | 'caller'>,
  end: End,
  links?: readonly Link[],
): End {
  const notAfterMs = floorToSecond(call.now) + 1000 * capTtlByAccessGrants(call, Infinity, links);
  if (end.notAfterMs <= notAfterMs) return end;
  const warning = `the validity was truncated to the access grant's expiry at ${formatIsoTime(notAfterMs)}`;
  return { ...end, notAfterMs, warnings: [...end.warnings, warning] };
}

/** A rotating CA shortens a certificate instead of refusing it, so that a late rotation step does not stop issuance. */
function getExpiryBehavior({ state }: Pick<Call, 'state'>, issuer: ParsedIssuer, notAfterMs: number): string {
  const behavior = issuer.record.leafNotAfterBehavior;
  const isRefused = behavior === 'err' && notAfterMs > issuer.certificate.notAfterMs;
  return isRefused && readRotationConfig(state).isEnabled ? 'truncate' : behavior;
}

function computeNotBefore(call: ValidityContext, role: Role, { notBefore }: RequestedValidity): number {
  const defaultMs = floorToSecond(call.now) - role.not_before_duration * 1000;
  if (notBefore === undefined || notBefore === '')
    return role.not_before === '' ? defaultMs : parseTime('not_before', role.not_before);
  const requested = parseTime('not_before', notBefore);
  if (role.not_before_bound === 'forbid')
    throw new LockstepError(
      'invalid-input',
      'not_before is not allowed by this role: its not_before_bound is "forbid"',
      { field: 'not_before' },
    );
  if (role.not_before_bound === 'duration' && requested < defaultMs)
    throw new LockstepError(
      'invalid-input',
      `not_before is earlier than this role allows: its not_before_duration is ${role.not_before_duration}s, and its not_before_bound is "duration"`,
      { field: 'not_before' },
    );
  return requested;
}

function checkValidityOrder(validity: Validity): Validity {
  if (validity.notBeforeMs < validity.notAfterMs) return validity;
  throw new LockstepError('invalid-input', 'a certificate must begin (not_before) before it ends', {
    field: 'not_before',
  });
}

interface TtlLimits {
  readonly defaultSeconds: number;
  /** Whether the default TTL comes from the role. If so, the response warns when that TTL is reduced to the maximum. */
  readonly isRoleDefault: boolean;
  readonly maxSeconds: number;
}

/** Computes a root CA's validity. Only the mount limits its TTL. */
export function computeRootValidity(
  call: ValidityContext,
  values: ValidityParams & { readonly not_before_duration: number },
): Validity {
  const limits = { ...getMountDefault(call), maxSeconds: call.mount.maxLeaseTtlSeconds };
  const { not_before: notBefore, not_after: notAfter, ttl } = values;
  const defaultMs = floorToSecond(call.now) - values.not_before_duration * 1000;
  const notBeforeMs = notBefore === undefined || notBefore === '' ? defaultMs : parseTime('not_before', notBefore);
  return checkValidityOrder({ notBeforeMs, decidedMs: call.now, ...computeNotAfter(call, limits, { ttl, notAfter }) });
}

/** Computes an intermediate CA's validity. As in Vault it may outlive its issuer by default, with a warning. */
export function computeIntermediateValidity(
  call: ValidityContext & Pick<Call, 'cluster' | 'caller'>,
  issuer: ParsedIssuer,
  values: ValidityParams & { readonly not_before_duration: number; readonly enforce_leaf_not_after_behavior: boolean },
): Validity {
  const requested = applyAccessGrants(call, computeRootValidity(call, values));
  const behavior = values.enforce_leaf_not_after_behavior ? issuer.record.leafNotAfterBehavior : 'permit';
  const end = applyIssuerExpiry(requested.notAfterMs, issuer, behavior);
  const validity = checkValidityOrder({ ...requested, ...end, warnings: [...requested.warnings, ...end.warnings] });
  const issuerEndMs = issuer.certificate.notAfterMs;
  if (validity.notAfterMs <= issuerEndMs) return validity;
  const warning = `the certificate outlives its issuer, which expires at ${formatIsoTime(issuerEndMs)}`;
  return { ...validity, warnings: [...validity.warnings, warning] };
}

function getMountDefault(call: ValidityContext): Pick<TtlLimits, 'defaultSeconds' | 'isRoleDefault'> {
  return { defaultSeconds: call.mount.defaultLeaseTtlSeconds, isRoleDefault: false };
}

/** Returns the request's `not_after`, or the role's if the request sets neither `not_after` nor `ttl`. */
function getFixedNotAfter(role: Role, requested: RequestedValidity): string | undefined {
  if (requested.notAfter !== undefined && requested.notAfter !== '') return requested.notAfter;
  const hasTtl = requested.ttl !== undefined && requested.ttl !== 0;
  return role.not_after === '' || hasTtl ? undefined : role.not_after;
}

function computeNotAfter(
  call: ValidityContext,
  { defaultSeconds, isRoleDefault: isDefaultChosen, maxSeconds }: TtlLimits,
  { ttl, notAfter }: Omit<RequestedValidity, 'notBefore'>,
): { notAfterMs: number; warnings: readonly string[] } {
  const hasTtl = ttl !== undefined && ttl !== 0;
  if (notAfter !== undefined && notAfter !== '') {
    if (hasTtl)
      throw new LockstepError(
        'invalid-input',
        'Either ttl or not_after should be provided. Both should not be provided in the same request.',
        { field: 'not_after' },
      );
    const notAfterMs = parseTime('not_after', notAfter);
    if (notAfterMs <= call.now)
      throw new LockstepError('invalid-input', `not_after ${notAfter} is in the past`, { field: 'not_after' });
    return { notAfterMs, warnings: [] };
  }
  const seconds = hasTtl ? ttl : defaultSeconds;
  const allowed = Math.min(seconds, maxSeconds);
  const isCapped = (hasTtl || isDefaultChosen) && allowed < seconds;
  return {
    notAfterMs: Math.min(floorToSecond(call.now) + allowed * 1000, latestX509TimestampMs),
    warnings: isCapped
      ? [
          `TTL "${formatGoDuration(seconds)}" is longer than permitted maxTTL "${formatGoDuration(maxSeconds)}", so maxTTL is being used`,
        ]
      : [],
  };
}

/** Checks the requested `not_after` against the role's `not_after_bound`. */
function checkNotAfterBound(
  call: ValidityContext,
  role: Role,
  requested: TtlLimits & { readonly notAfterMs: number },
): void {
  const reject = (limit: string): never => {
    throw new LockstepError('invalid-input', `not_after is later than this role allows: ${limit}`, {
      field: 'not_after',
    });
  };
  switch (role.not_after_bound) {
    case 'permit':
      return;
    case 'forbid':
      throw new LockstepError(
        'invalid-input',
        'not_after is not allowed by this role: its not_after_bound is "forbid"',
        { field: 'not_after' },
      );
    case 'ttl-limited':
      if (requested.notAfterMs > floorToSecond(call.now) + requested.maxSeconds * 1000)
        reject(`its maximum TTL is ${requested.maxSeconds}s, and its not_after_bound is "ttl-limited"`);
      return;
    default:
      if (requested.notAfterMs > parseTime('not_after_bound', role.not_after_bound))
        reject(`its not_after_bound is ${role.not_after_bound}`);
  }
}

function applyIssuerExpiry(
  notAfterMs: number,
  issuer: ParsedIssuer,
  behavior: string,
): { notAfterMs: number; warnings: readonly string[] } {
  const issuerEndMs = issuer.certificate.notAfterMs;
  if (notAfterMs <= issuerEndMs || behavior === 'permit') return { notAfterMs, warnings: [] };
  if (behavior === 'truncate')
    return {
      notAfterMs: issuerEndMs,
      warnings: [`the validity was truncated to the CA's expiry at ${formatIsoTime(issuerEndMs)}`],
    };
  throw new LockstepError(
    'invalid-input',
    `cannot satisfy request, as TTL would result in notAfter of ${formatIsoTime(notAfterMs)} that is beyond the expiration of the CA certificate at ${formatIsoTime(issuerEndMs)}`,
  );
}

const capTtl = (seconds: number, limit: number): number => (seconds === 0 ? limit : Math.min(seconds, limit));
const floorToSecond = (ms: number): number => Math.floor(ms / 1000) * 1000;

/** Parses an RFC 3339 timestamp to Unix milliseconds, dropping fractional seconds. Throws on an invalid date. */
export function parseTime(field: string, text: string): number {
  const found = /^(\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2})(?:\.\d{1,9})?(Z|[+-]\d{2}:\d{2})$/.exec(text);
  const local = found === null ? Number.NaN : Date.parse(`${found[1]}Z`);
  const ms = found === null ? Number.NaN : Date.parse(`${found[1]}${found[2]}`);
  const isValid = !Number.isNaN(ms) && new Date(local).toISOString().slice(0, 19) === found?.[1];
  if (!isValid || ms > latestX509TimestampMs || ms < 0)
    throw fieldError(field, 'must be a time such as 2030-01-31T00:00:00Z');
  return ms;
}
