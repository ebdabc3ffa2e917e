import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob, requireGlobCostWithinLimit } from '@lockstep/contract/glob';
import { isObject } from '@lockstep/contract/fields';
import type { Json, JsonObject } from '@lockstep/contract/json';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import type { JwtRole, MetadataPair } from './facts.generated.ts';
import { nameLengthMax } from './limits.ts';

/** Maximum groups in a JWT's groups claim. Entra ID returns at most this many. */
const groupsPerJwtMax = 11_000;

/** Returns a claim by name, or by JSON pointer (RFC 6901) if `name` starts with a slash. */
export function getClaim(claims: JsonObject, name: string): Json | undefined {
  return name.startsWith('/') ? resolvePointer(claims, name) : getOwnValue(claims, name);
}

function resolvePointer(claims: JsonObject, pointer: string): Json | undefined {
  const steps = pointer.slice(1).split('/');
  return steps.reduce<Json | undefined>(
    (value, step) => getOwnValue(value, step.replaceAll('~1', '/').replaceAll('~0', '~')),
    claims,
  );
}

/** Treats null as a missing claim, as Vault does. */
function getOwnValue(value: unknown, name: string): Json | undefined {
  if (Array.isArray(value)) return /^(0|[1-9]\d*)$/.test(name) ? (value[Number(name)] ?? undefined) : undefined;
  return isObject(value) && Object.hasOwn(value, name) ? ((value[name] as Json) ?? undefined) : undefined;
}

/** Throws `invalid-input` unless the claims satisfy the role's `bound_claims`. */
export function requireBoundClaims(role: JwtRole, claims: JsonObject): void {
  for (const [name, allowed] of listBoundClaims(role)) {
    const claimed = getClaim(claims, name);
    if (claimed === undefined) throw invalidClaimsError(`claim "${name}" is missing`);
    if (selectMatches(role, name, { claimed, allowed }).length === 0)
      throw explainMismatch(invalidClaimsError(`claim "${name}" does not match any associated bound claim values`), {
        name,
        claimed,
        allowed,
      });
  }
}

/** Returns the names in a role's `bound_claims`, each with its allowed value or values. */
export function listBoundClaims(role: JwtRole): readonly (readonly [string, Json | undefined])[] {
  const bound: JsonObject = role.boundClaims === '' ? {} : JSON.parse(role.boundClaims);
  return Object.entries(bound);
}

/**
 * Returns those values of a claim that a role allows. Throws if matching globs would be too expensive, since both lists
 * can have thousands of entries.
 */
export function selectMatches(
  { matchesGlobs }: JwtRole,
  name: string,
  { claimed, allowed }: { readonly claimed: Json | undefined; readonly allowed: Json | undefined },
): readonly (Json | undefined)[] {
  if (!matchesGlobs) {
    const known = new Set(toList(allowed).map((one) => JSON.stringify(one)));
    return toList(claimed).filter((value) => known.has(JSON.stringify(value)));
  }
  const patterns = toList(allowed).filter((pattern) => typeof pattern === 'string');
  const texts = toList(claimed).filter((value) => typeof value === 'string');
  requireGlobCostWithinLimit(name, { patterns, texts });
  return texts.filter((text) => patterns.some((pattern) => matchesGlob(pattern, text)));
}

/**
 * Adds both values of a verified claim to an error. Operators and a service's owner see them, and the client does not.
 */
export function explainMismatch(
  { code, message }: LockstepError,
  { name, claimed, allowed }: { readonly name: string; readonly claimed: unknown; readonly allowed: unknown },
  holder = 'the role',
): LockstepError {
  const reason = `claim "${name}" is ${JSON.stringify(claimed) ?? 'missing'}, and ${holder} allows ${JSON.stringify(allowed)}`;
  return new LoginFailedError(code, message, reason);
}

function invalidClaimsError(reason: string): LockstepError {
  return new LockstepError('invalid-input', `error validating claims: ${reason}`);
}

function toList(value: Json | undefined): readonly (Json | undefined)[] {
  return Array.isArray(value) ? value : [value];
}

/** Returns the value of the role's `user_claim`. Throws `invalid-input` if it is missing or not a valid string. */
export function requireUserClaim(role: JwtRole, claims: JsonObject): string {
  const { userClaim } = role;
  const user = role.isUserClaimPointer ? getClaim(claims, userClaim) : getOwnValue(claims, userClaim);
  if (user === undefined) throw new LockstepError('invalid-input', `claim "${userClaim}" not found in token`);
  if (typeof user !== 'string' || user === '' || user.length > nameLengthMax)
    throw new LockstepError('invalid-input', `claim "${userClaim}" could not be converted to string`);
  return user;
}

/** The providers that join a user's groups into one string, with their separators. */
export const groupSeparators: ReadonlyMap<string, string> = new Map([
  ['ibmisam', ' '],
  ['secureauth', ','],
]);

/** Returns the groups in the role's `groups_claim`. `provider` selects one of the {@link groupSeparators}. */
export function requireGroupsClaim(role: JwtRole, claims: JsonObject, provider = ''): readonly string[] {
  const { groupsClaim } = role;
  if (groupsClaim === '') return [];
  const claimed = getClaim(claims, groupsClaim);
  if (claimed === undefined)
    throw new LockstepError('invalid-input', `failed to fetch groups: "${groupsClaim}" claim not found in token`);
  const separator = groupSeparators.get(provider);
  const listed = typeof claimed === 'string' && separator !== undefined ? claimed.split(separator) : toList(claimed);
  const groups = listed.filter((group) => typeof group === 'string');
  const isValid = groups.length === listed.length && groups.every((group) => group.length <= nameLengthMax);
  if (!isValid || groups.length > groupsPerJwtMax)
    throw new LockstepError(
      'invalid-input',
      `"${groupsClaim}" claim must be a list of at most ${groupsPerJwtMax} strings`,
    );
  return [...new Set(groups)];
}

/** Converts claims to token metadata using the role's `claim_mappings`. Missing claims are skipped. */
export function mapClaimsToMetadata(role: JwtRole, claims: JsonObject): readonly MetadataPair[] {
  return role.claimMappings.flatMap(({ claim, key }) => {
    const value = getClaim(claims, claim);
    if (value === undefined) return [];
    if (typeof value !== 'string')
      throw new LockstepError('invalid-input', `error converting claim '${claim}' to string`);
    if (value.length > nameLengthMax)
      throw new LockstepError(
        'invalid-input',
        `claim '${claim}' is longer than ${nameLengthMax} characters; remove it from claim_mappings`,
      );
    return [{ key, value }];
  });
}
