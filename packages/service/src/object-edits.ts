// Finds what an administrator has changed in a derived object, and applies the restrictions among those changes.
import { hash } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { getObjectField, isJsonObject, type Json, type JsonObject } from '@lockstep/contract/json';
import { type Acl, buildAcl } from '@lockstep/policy/acl';
import { type CompiledPolicy, compilePolicy } from '@lockstep/policy/compile';
import { type DerivedObject, getCompleteData, isEmpty, listDifferentFields } from './derived-object.ts';

export interface ObjectEdits {
  /** The edits that can only reduce access. `policy` has only the appended text, and `bound_claims` the added claims. */
  readonly restrictions: JsonObject;
  /** The names of the other edited fields. They may widen access or reduce it. */
  readonly otherFields: readonly string[];
  /** Set if an administrator has deleted the object. */
  readonly isDeleted?: true;
}

export const noEdits: ObjectEdits = { restrictions: {}, otherFields: [] };
export const deletion: ObjectEdits = { ...noEdits, isDeleted: true };

/** Fields that restrict if they are set. */
const conditions = new Set([
  'bound_subject',
  'secret_id_bound_cidrs',
  'token_bound_cidrs',
  'token_no_default_policy',
  'token_strictly_bind_ip',
  'use_jti_claim',
]);
/** Fields that restrict if they are lowered. 0 is no limit. */
const limits = new Set([
  'max_ttl',
  'secret_id_num_uses',
  'secret_id_ttl',
  'token_explicit_max_ttl',
  'token_max_ttl',
  'token_num_uses',
  'token_ttl',
]);
/** Fields that restrict if they are lowered or turned off. 0 selects a default, which may be lower than any value. */
const allowances = new Set(['client_flag', 'jwt_ttl', 'server_flag', 'token_period', 'ttl']);

/** Returns the JSON with which {@link findEdits} later compares the stored object. It has only a digest of a policy. */
export function formatBaseline(object: DerivedObject): string {
  const { policy } = object.data;
  if (typeof policy !== 'string') return JSON.stringify(getCompleteData(object));
  return JSON.stringify({ length: policy.trimEnd().length, sha256: hash('sha256', policy.trimEnd()) });
}

/**
 * Compares the response of a read with what was last derived.
 *
 * @param baselineJson - From {@link formatBaseline}.
 */
export function findEdits(baselineJson: string, stored: JsonObject): ObjectEdits {
  const baseline: JsonObject = JSON.parse(baselineJson);
  if (typeof stored['policy'] === 'string') return findPolicyEdits(baseline, stored['policy']);
  const claims = Object.entries(getObjectField(stored, 'bound_claims') ?? {}).filter(
    ([name]) => !listClaims(baseline).includes(name),
  );
  const restrictions = {
    ...Object.fromEntries(Object.entries(stored).filter(([name, value]) => isStricter(name, value, baseline[name]))),
    ...(claims.length === 0 ? {} : { bound_claims: Object.fromEntries(claims) }),
  };
  return { restrictions, otherFields: listDifferentFields(restrictData(baseline, restrictions), stored) };
}

function findPolicyEdits({ length, sha256 }: JsonObject, text: string): ObjectEdits {
  const [start, appended] = [text.slice(0, Number(length)), text.slice(Number(length))];
  if (hash('sha256', start) !== sha256 || !onlyDenies(appended)) return { restrictions: {}, otherFields: ['policy'] };
  return appended.trim() === '' ? noEdits : { restrictions: { policy: appended }, otherFields: [] };
}

function onlyDenies(text: string): boolean {
  if (text.trim() === '') return true;
  try {
    const { rules, templates } = compilePolicy(text);
    return [...rules, ...templates].every(({ isDeny }) => isDeny);
  } catch (error) {
    if (error instanceof LockstepError) return false;
    throw error;
  }
}

/**
 * Returns a path on which a derived policy would grant more, although a `deny` rule with a wildcard matches it. The exact rule
 * would take precedence. A template matches any value.
 *
 * @param attached - The other policies that an administrator has given to the policy's holder.
 */
export function findOverriddenDenial(
  { kind, data }: DerivedObject,
  restrictions: JsonObject,
  stored: JsonObject | undefined,
  attached?: Acl,
): string | undefined {
  if (kind !== 'policy' || (attached === undefined && !('policy' in restrictions))) return undefined;
  const compile = ({ policy }: JsonObject = {}): readonly CompiledPolicy[] =>
    typeof policy === 'string' ? [compilePolicy(policy)] : [];
  const listGrants = (object: JsonObject | undefined): readonly (readonly [path: string, capability: string])[] =>
    compile(object)
      .flatMap(({ rules }) => rules.filter(({ isDeny }) => !isDeny))
      .flatMap(({ pattern, capabilities }) => [...capabilities].map((name) => [pattern.text, name] as const));
  const known = new Set(listGrants(stored).map(String));
  const acls = [buildAcl(compile(restrictions)), attached].flatMap(
    (acl) => acl?.forIdentity({ entity: undefined, groups: [], isPartial: true }).inLowerCase() ?? [],
  );
  const isOverridden = (path: string): boolean =>
    acls.map((acl) => acl.findEffectiveRule(path)).some((rule) => rule?.isDeny === true && rule.pattern.text !== path);
  return listGrants(data).find((grant) => !known.has(String(grant)) && isOverridden(grant[0].toLowerCase()))?.[0];
}

/** Returns the restrictions that a PKI role does not show, because the role that it copies is at least as strict. */
export function selectHiddenRestrictions({ kind, data }: DerivedObject, restrictions: JsonObject): JsonObject {
  if (kind !== 'pki-role') return {};
  return Object.fromEntries(
    Object.entries(restrictions).filter(([name, value]) => !isStricter(name, value, data[name])),
  );
}

function isStricter(name: string, value: Json | undefined, derived: Json | undefined): boolean {
  if (conditions.has(name)) return !isEmpty(value) && isEmpty(derived);
  if (limits.has(name) && isEmpty(derived)) return !isEmpty(value);
  return (limits.has(name) || allowances.has(name)) && value !== 0 && Number(value) < Number(derived);
}

const listClaims = (role: JsonObject): readonly string[] => Object.keys(getObjectField(role, 'bound_claims') ?? {});

/**
 * Returns the restrictions that an object cannot keep: those of a login role of another kind, and the claims that the
 * place now binds, such as `environment`. The team could otherwise change or remove such a claim.
 */
export function listForeignRestrictions({ kind, data }: DerivedObject, restrictions: JsonObject): readonly string[] {
  if (kind !== 'jwt-role') return Object.keys(restrictions).filter((name) => name.startsWith('bound_'));
  return listClaims(restrictions).flatMap((name) => (listClaims(data).includes(name) ? `bound_claims.${name}` : []));
}

/** Returns an object with each restriction that it can have. */
export function restrictObject(object: DerivedObject, restrictions: JsonObject): DerivedObject {
  const foreign = listForeignRestrictions(object, restrictions);
  const own = Object.fromEntries(Object.entries(restrictions).filter(([name]) => !foreign.includes(name)));
  return { ...object, data: restrictData(object.data, own) };
}

function restrictData(data: JsonObject, restrictions: JsonObject): JsonObject {
  const entries = Object.entries(restrictions).map(([name, value]) => {
    const derived = data[name];
    if (name === 'policy' && typeof derived === 'string' && typeof value === 'string')
      return [name, derived.trimEnd() + value];
    if (isJsonObject(derived) && isJsonObject(value)) return [name, { ...value, ...derived }];
    return [name, isStricter(name, derived, value) ? derived : value];
  });
  const restricted: JsonObject = { ...data, ...Object.fromEntries(entries) };
  const { ttl, max_ttl: max } = restricted;
  return Number(max) > 0 && Number(ttl) > Number(max) ? { ...restricted, ttl: max } : restricted;
}
