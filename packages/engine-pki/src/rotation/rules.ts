// The rules that roles, URLs and successors must follow while a CA rotates.
import { formatGoDuration } from '@lockstep/contract/duration';
import type { Call } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { mapYielding } from '@lockstep/contract/work-budget';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { findWidenedConstraint } from '@lockstep/x509/path/widened-constraint';
import { computeLeafTtlSecondsMax } from '@lockstep/x509/rotation-schedule';
import { type Issuer, type Role, roleCodec, type StoredUrls } from '../facts.generated.ts';
import { findIssuer } from '../issuers/load-issuer.ts';
import { rolePrefix } from '../keys.ts';
import { readRotationConfig, readRotationState } from './records.ts';

/**
 * Maximum number of roles that are checked against the rotation's TTL. Longer certificates are shortened in any case.
 */
const rolesCheckedForRotationMax = 10_000;
/** Maximum number of role names in a message. */
const rolesPerMessageMax = 10;

type RoleContext = Pick<Call, 'state' | 'mount'>;

/** Throws if a role allows a TTL that the mount's rotation cannot cover. Returns the warnings for the role. */
export function checkRoleForRotation(call: RoleContext, name: string, role: Role): readonly string[] {
  if (!readRotationConfig(call.state).isEnabled) return [];
  if (role.issuer_ref !== 'default') return [describePinnedRoles([name])];
  requireCoveredMaxTtl(call.state, getMaxTtlSeconds(call, role));
  return [];
}

/** Throws if the mount rotates, and the `max_ttl` of a role or delegation is longer than it can cover. */
export function requireCoveredMaxTtl(state: ReadableState, maxTtlSeconds: number): void {
  const { isEnabled, ttlSeconds } = readRotationConfig(state);
  const limit = computeLeafTtlSecondsMax(ttlSeconds);
  if (isEnabled && maxTtlSeconds > limit)
    throw fieldError(
      'max_ttl',
      `must be set to at most ${formatGoDuration(limit)}, a third of the ttl in config/rotation`,
    );
}

/**
 * Returns the mount's roles that a CA with the lifetime `ttlSeconds` cannot cover, and those that rotation does not
 * affect.
 */
export async function findUnfitRoles(
  call: RoleContext,
  ttlSeconds: number,
): Promise<{ readonly tooLong: readonly string[]; readonly pinned: readonly string[] }> {
  const state = ignoreConflicts(call.state, 'a certificate that would outlive the CA is shortened');
  const keys = await state.keys({ prefix: rolePrefix, limit: rolesCheckedForRotationMax });
  const tooLong: string[] = [];
  const pinned: string[] = [];
  await mapYielding(keys, (key) => {
    const stored = state.get(key);
    if (stored === undefined) return;
    const role = roleCodec.decode(stored);
    const name = key.slice(rolePrefix.length);
    if (role.issuer_ref !== 'default') pinned.push(name);
    else if (getMaxTtlSeconds(call, role) > computeLeafTtlSecondsMax(ttlSeconds)) tooLong.push(name);
  });
  return { tooLong, pinned };
}

const getMaxTtlSeconds = ({ mount }: RoleContext, role: Role): number =>
  Math.min(role.max_ttl || Infinity, mount.maxLeaseTtlSeconds);

export const describePinnedRoles = (names: readonly string[]): string =>
  `these roles name an issuer, and fail when it expires: ${formatNames(names)}; set issuer_ref=default to follow the rotation`;

export function formatNames(names: readonly string[]): string {
  const more = names.length - rolesPerMessageMax;
  return names.slice(0, rolesPerMessageMax).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/**
 * Returns a field with a URL that is the same for all issuers.
 * After a rotation, it would be wrong for old certificates.
 */
export function findSharedUrlField(urls: StoredUrls): string | undefined {
  const lists = {
    crl_distribution_points: urls.crlDistributionPoints,
    delta_crl_distribution_points: urls.deltaCrlDistributionPoints,
    issuing_certificates: urls.issuingCertificates,
  };
  const isShared = (url: string): boolean => !urls.isTemplated || !/\{\{\s*issuer_id\s*\}\}/.test(url);
  return Object.entries(lists).find(([, list]) => list.some(isShared))?.[0];
}

export function requireIssuerSpecificUrls(urls: StoredUrls): void {
  const field = findSharedUrlField(urls);
  if (field === undefined) return;
  throw new LockstepError(
    'invalid-input',
    `rotation needs {{issuer_id}} in each of the ${field} of config/urls, and enable_templating=true; otherwise old certificates would point to the new issuer`,
  );
}

/** Throws if a successor with these DER extensions could sign something that `current` cannot. */
export function requireKeptConstraints(
  current: ParsedCertificate,
  extensions: readonly Uint8Array[],
  source: string,
): void {
  const widened = findWidenedConstraint(listExtensions(current), extensions);
  if (widened === undefined) return;
  throw new LockstepError(
    'invalid-input',
    `${source} would widen the ${widened} of the current CA, and rotation never widens a constraint; make it at least as strict`,
  );
}

export const listExtensions = ({ extensions }: ParsedCertificate): readonly Uint8Array[] =>
  extensions.map(({ der }) => der);

/** Checks an imported certificate, if it is the one that rotation awaits from an external CA. */
export function checkSuccessorImport(state: ReadableState, imported: Issuer): void {
  if (!readRotationConfig(state).isEnabled || readRotationState(state).next?.keyId !== imported.keyId) return;
  const current = findIssuer(state, 'default')?.issuer.certificate;
  const extensions = listExtensions(parseCertificate(imported.certificate, 'certificate'));
  if (current !== undefined) requireKeptConstraints(current, extensions, 'the certificate');
}
