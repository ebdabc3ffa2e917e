import type { Json, JsonObject } from '@lockstep/contract/json';
import type { LoginSource } from '@lockstep/contract/login-source';
import { parseStoredTokenSettings } from '@lockstep/contract/token-settings';
import { rolePrefix } from '../roles/role-name.ts';
import { getClaim, listBoundClaims, selectMatches } from './claims.ts';
import { findConfig } from './config.ts';
import { type JwtConfig, type JwtLogin, jwtLoginCodec, type JwtRole } from './facts.generated.ts';
import { hashPublicKey, isDiscoveredIssuer, listConfiguredKeys } from './issuer.ts';
import { configStorageKey } from './keys.ts';
import { jwtRoles } from './roles.ts';

/** Maximum values of one bound claim that a login records. A claim can list thousands of groups that a glob matches. */
const recordedClaimValuesMax = 16;

type RecordedClaims = ReadonlyMap<string, readonly Json[]>;

/**
 * A login lasts while the mount trusts its issuer and the role admits its claims. A login records only the claims that
 * its role binds, so the binding of another claim ends it.
 */
export const loginSource: LoginSource = {
  keyPrefixes: [rolePrefix, configStorageKey],
  check: ({ state }, { role: name, payload, policies }) => {
    const role = jwtRoles.find(state, name);
    const config = findConfig({ state });
    if (role === undefined || config === undefined) return undefined;
    const login = jwtLoginCodec.decode(payload);
    if (login.claims !== '') {
      const claims: RecordedClaims = new Map(Object.entries(JSON.parse(login.claims)));
      if (!trustsIssuer(config, login, claims) || !admits(role, claims)) return undefined;
    } else if (role.wasNarrowed) return undefined;
    const settings = parseStoredTokenSettings(role.tokenSettings);
    if (!role.usesPolicyTemplates) return settings;
    // A template cannot be rendered again, but one without a placeholder is its own result.
    const removed = login.policyTemplates.filter((template) => !settings.policies.includes(template));
    if (removed.some(isTemplate)) return undefined;
    const rendered = payload.length === 0 ? policies : login.policies.filter((one) => !removed.includes(one));
    return { ...settings, policies: [...rendered, ...settings.policies.filter((one) => !isTemplate(one))] };
  },
  reducePayload: (payload) =>
    jwtLoginCodec.encode({ ...jwtLoginCodec.decode(payload), user: '', subject: '', groups: [], metadata: [] }),
};

/** Returns `JwtLogin.claims`. */
export function recordClaims(role: JwtRole, claims: JsonObject): string {
  const standard = ['iss', 'sub', 'aud'].map((name) => [name, [claims[name] ?? []].flat()]);
  const bound = listBoundClaims(role)
    .filter(([name]) => name !== 'aud')
    .map(([name, allowed]) => {
      const matches = selectMatches(role, name, { claimed: getClaim(claims, name), allowed });
      return [name, matches.slice(0, recordedClaimValuesMax)];
    });
  return JSON.stringify(Object.fromEntries([...standard, ...bound]));
}

const isTemplate = (name: string): boolean => name.includes('{{');

function trustsIssuer(config: JwtConfig, { keyHash }: JwtLogin, claims: RecordedClaims): boolean {
  const [issuer] = claims.get('iss') ?? [];
  if (config.boundIssuer !== '' && issuer !== config.boundIssuer) return false;
  if (config.discoveryUrl !== '') return typeof issuer === 'string' && isDiscoveredIssuer(config, issuer);
  if (keyHash === '' || config.publicKeys.length === 0) return true;
  return listConfiguredKeys(config).some(({ key }) => hashPublicKey(key) === keyHash);
}

function admits(role: JwtRole, claims: RecordedClaims): boolean {
  const has = (name: string, value: string): boolean => claims.get(name)?.includes(value) === true;
  if (role.boundSubject !== '' && !has('sub', role.boundSubject)) return false;
  if (role.boundAudiences.length > 0 && !role.boundAudiences.some((audience) => has('aud', audience))) return false;
  return listBoundClaims(role).every(
    ([name, allowed]) => selectMatches(role, name, { claimed: claims.get(name) ?? [], allowed }).length > 0,
  );
}
