// The audience of a JWT is chosen by whoever requests it, so it does not tell the customers of one issuer apart. A role
// for a public issuer must therefore say whose tokens it accepts. A stored role that does not say so keeps working.
import { isDeepStrictEqual } from 'node:util';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import type { UnsafeSettingRule } from '@lockstep/contract/unsafe-setting';
import { rolePrefix } from '../roles/role-name.ts';
import { type JwtConfig, jwtConfigCodec, type JwtRole, jwtRoleCodec } from './facts.generated.ts';
import { configStorageKey } from './keys.ts';
import { findPublicHost, findSharedIssuer, findSharedIssuerByKeys, type SharedIssuer } from './public-issuers.ts';

interface MissingBinding {
  /** Whom the role admits, as a clause. */
  readonly reason: string;
  readonly fix: string;
}

interface BoundClaim {
  readonly name: string;
  readonly values: readonly unknown[];
}

/** Claims that describe a token, a job or a Git reference, and so have the same values for different customers. */
const genericClaims: readonly RegExp[] = [
  /^(?:iss|aud|azp|exp|iat|nbf|jti|typ|ver|acr|amr|scope|scp|email_verified)$/,
  /^(?:ref|ref_\w+|.+[_-]ref|branch|.+[_-]branch)$/,
  /^(?:environment\w*|event_name|pipeline_source|runner_environment|\w+_visibility|workflow)$/,
];

/** Domains at which anyone can have an address. The default service accounts of all Google projects share three. */
const sharedMailDomains =
  /@(?:gmail|googlemail|outlook|hotmail|live|icloud|privaterelay\.appleid|(?:appspot|cloudbuild|developer)\.gserviceaccount)\.com$/i;

/** Throws `invalid-input` if a role that is new, or whose binding changes, would admit outsiders. */
export function requireRoleBinding(state: ReadableState, role: JwtRole, before: JwtRole | undefined): void {
  const missing = findMissingBinding(readConfig(state), role);
  if (missing === undefined || (before !== undefined && isDeepStrictEqual(getBinding(before), getBinding(role))))
    return;
  throw new LockstepError('invalid-input', `role "${role.name}" is refused because ${missing.reason}; ${missing.fix}`, {
    field: 'bound_claims',
  });
}

/** Throws `invalid-input` if `config` names another issuer, with which an existing role would admit outsiders. */
export async function requireBindingsForConfig({ state }: Pick<Call, 'state'>, config: JwtConfig): Promise<void> {
  const before = readConfig(state);
  if (before !== undefined && isDeepStrictEqual(listLocations(before), listLocations(config))) return;
  const roles = ignoreConflicts(state, 'a mount can have more roles than a transaction has expectations');
  for await (const key of scanKeys(roles, rolePrefix)) {
    const role = readRole(roles, key);
    const missing = role && findMissingBinding(config, role);
    if (role === undefined || missing === undefined) continue;
    if (missing.reason !== findMissingBinding(before, role)?.reason)
      throw new LockstepError(
        'invalid-input',
        `change role "${role.name}" first, because with this configuration ${missing.reason}; ${missing.fix}`,
      );
  }
}

export const missingBindingRule: UnsafeSettingRule = {
  prefix: rolePrefix,
  path: 'role/',
  find: (state, name) => {
    const role = readRole(state, rolePrefix + name);
    const missing = role && findMissingBinding(readConfig(state), role);
    return missing === undefined ? [] : [{ field: 'bound_claims', ...missing }];
  },
};

/**
 * A role for a known shared issuer must bind a claim that identifies a customer. That list cannot be complete, so a
 * `jwt` role for any other public host must bind some claim about its clients, if only `sub` to `*`. An `oidc` role is
 * exempt from the second rule, because the operator decides at the provider who may use the OAuth client.
 */
function findMissingBinding(config: JwtConfig | undefined, role: JwtRole): MissingBinding | undefined {
  if (config === undefined) return undefined;
  const claims = listBoundClaims(role);
  const { issuers: configured, keySets } = listLocations(config);
  const boundIssuers = claims.filter(({ name }) => name === 'iss').flatMap(({ values }) => values.map(String));
  const issuers = [...configured, ...boundIssuers];
  // Tokens with another `iss` are refused, whoever signed them.
  const isIssuerFixed = configured.length > 0 || (boundIssuers.length > 0 && !boundIssuers.some(isGlob));
  const shared = [...issuers.map(findSharedIssuer), ...(isIssuerFixed ? [] : keySets.map(findSharedIssuerByKeys))];
  // A token must have every bound claim, so another issuer's tenant claim also excludes the tokens of this one.
  if (shared.some((issuer) => issuer !== undefined && bindsTenant(issuer, role))) return undefined;
  const known = shared.find((issuer) => issuer !== undefined);
  if (known !== undefined)
    return {
      reason: `anyone with an account at ${known.name} could log in`,
      fix: `set bound_subject, or add ${known.example} to bound_claims; a subject or pattern must contain the owner's whole name`,
    };
  const host = [...issuers, ...keySets].map(findPublicHost).find((each) => each !== undefined);
  if (host === undefined || role.kind !== 'jwt' || role.boundSubject !== '' || claims.some(describesClients))
    return undefined;
  return {
    reason: `every client of ${host} could log in`,
    fix: 'set bound_subject, or add a claim that identifies your clients to bound_claims; if the issuer serves only you, set bound_claims_type=glob and bind sub to *',
  };
}

function bindsTenant({ tenantClaims, tenantSubject }: SharedIssuer, role: JwtRole): boolean {
  if (role.boundSubject !== '' && (tenantSubject?.test(role.boundSubject) ?? true)) return true;
  const isOfTenant = (claim: string, value: string): boolean =>
    claim === 'sub' && tenantSubject !== undefined
      ? tenantSubject.test(value)
      : !role.matchesGlobs || namesTenant(claim, value);
  return listBoundClaims(role).some(
    ({ name, values }) => tenantClaims.test(name) && values.every((value) => isOfTenant(name, String(value))),
  );
}

/** Of the patterns that match every value, only that of `sub` counts, as the explicit way to admit all clients. */
function describesClients({ name, values }: BoundClaim): boolean {
  return (
    name === 'sub' ||
    (!genericClaims.some((generic) => generic.test(name)) && values.every((value) => /[^*/:@.]/.test(String(value))))
  );
}

function isGlob(value: string): boolean {
  return value.includes('*');
}

/** Accepts `acme/*`, `repo:acme/*` and `*@acme.com`, but not `*`, `repo:*`, `acme*` or `*acme.com`. */
function namesTenant(claim: string, pattern: string): boolean {
  if (!isGlob(pattern)) return true;
  if (claim === 'email') return /@[^*@]+$/.test(pattern) && !sharedMailDomains.test(pattern);
  if (claim === 'hd') return /^\*\.[^*.]+\.[^*]+$/.test(pattern);
  // A subject starts with a label, such as `repo:` or `organization:`.
  return (claim === 'sub' ? /^\w+:[^*:/@]+[:/@]/ : /^(?:organization:)?(?!organization:)[^*:/@]+[:/@]/).test(pattern);
}

/** Returns the bound claims, without the leading slash of a JSON pointer. */
function listBoundClaims(role: JwtRole): readonly BoundClaim[] {
  return Object.entries(parseBoundClaims(role)).map(([name, allowed]) => ({
    name: name.replace(/^\//, ''),
    values: [allowed].flat(),
  }));
}

function parseBoundClaims({ boundClaims }: JwtRole): JsonObject {
  return boundClaims === '' ? {} : JSON.parse(boundClaims);
}

/** Returns the settings that decide who can log in. */
function getBinding(role: JwtRole): readonly unknown[] {
  const audiences = role.boundAudiences.toSorted();
  return [
    role.kind,
    audiences,
    role.boundSubject,
    parseBoundClaims(role),
    role.boundClaims !== '' && role.matchesGlobs,
  ];
}

function listLocations({ discoveryUrl, boundIssuer, jwksUrl, jwksPairs }: JwtConfig) {
  return {
    issuers: [discoveryUrl, boundIssuer].filter((issuer) => issuer !== ''),
    keySets: [jwksUrl, ...jwksPairs.map(({ url }) => url)].filter((url) => url !== ''),
  };
}

function readConfig(state: ReadableState): JwtConfig | undefined {
  const stored = state.get(configStorageKey);
  return stored === undefined ? undefined : jwtConfigCodec.decode(stored);
}

function readRole(state: ReadableState, key: string): JwtRole | undefined {
  const stored = state.get(key);
  return stored === undefined ? undefined : jwtRoleCodec.decode(stored);
}
