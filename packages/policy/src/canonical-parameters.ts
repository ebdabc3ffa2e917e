// Checks a policy's parameter constraints against normalized request values, so that `"1h"` and `3600` count as the
// same duration. The literal comparison in constraints.ts runs first, so these checks can only deny more requests.
// Only a field's own parser interprets a request's value. A second interpretation here could differ from the handler's.
import { LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type Fields,
  type FieldSpec,
  isObject,
  resolveEmptyValue,
} from '@lockstep/contract/fields';
import type { Json } from '@lockstep/contract/json';
import { isEmptyValue } from '@lockstep/contract/unsupported-field';
import { chargeWorkBudget } from '@lockstep/contract/work-budget';
import type { RuleConstraints } from './rule-constraints.ts';
import type { AclRequestInput } from './acl-request.ts';
import { matchesParameterValue, isScalar } from './match-value.ts';

const activity = "checking the policy's parameter constraints";

type Spec = FieldSpec<unknown>;
type Parameters = AclRequestInput['parameters'];

interface ParameterSet {
  readonly specs: Fields;
  readonly values: Parameters;
}

/** All values that a request supplies for one field, including values sent under an alias or in batch items. */
interface SuppliedValues {
  /** The field's spec, or undefined if the route does not declare it. */
  readonly spec: Spec | undefined;
  readonly values: { readonly name: string; readonly raw: unknown; readonly isInPath: boolean }[];
}

/** Field types to try when a parameter's type is unknown, for example on a mount that is proxied to another server. */
const possibleTypes = [undefined, booleanField({ description: '' }), durationField({ description: '' })];

/**
 * Checks the normalized request values against a rule's parameter constraints. Returns a description of the first
 * violation, or undefined.
 */
export function findViolationInNormalizedParameters(
  constraints: RuleConstraints,
  given: AclRequestInput,
  fields: Fields,
): string | undefined {
  const { allowed, denied, required } = constraints;
  const sets = listParameterSets(given.parameters, fields);
  for (const name of required) {
    const isMissing = sets.some(({ specs, values }) => {
      const spec = findSpec(specs, name);
      return spec !== undefined && resolveEmptyValue(spec, values[name]) === undefined;
    });
    if (isMissing) return `the parameter "${name}" is required`;
  }
  const supplied = collectValues(sets, given, fields);
  for (const [name, listed] of denied) {
    const found = supplied.get(getPrimaryName(fields, name));
    if (found !== undefined && isDenied(found, listed)) return `the parameter "${name}" is denied`;
  }
  for (const [name, listed] of allowed) {
    const found = supplied.get(getPrimaryName(fields, name));
    if (found === undefined || listed.length === 0) continue;
    // Skip values that were sent under a field alias with its own entry in `allowed_parameters`. They are checked
    // against that entry in another iteration of this loop.
    const values = found.values.filter((value) => value.name === name || !allowed.has(value.name));
    if (!isAllowed({ ...found, values }, listed)) return `the value of the parameter "${name}" is not allowed`;
  }
  return findReplacedParameter(constraints, given.parameters, fields);
}

/** Describes a constrained parameter that the request would set through a field with `replacesOthers`. */
function findReplacedParameter(
  { allowed, denied }: RuleConstraints,
  parameters: Parameters,
  fields: Fields,
): string | undefined {
  const isConstrained = (name: string): boolean => denied.has(name) || (allowed.get(name)?.length ?? 0) > 0;
  for (const [name, spec] of Object.entries(fields)) {
    if (spec.replacesOthers !== true || allowed.has(name) || (parameters[name] ?? '') === '') continue;
    const other = Object.keys(fields).find((one) => fields[one]?.replacesOthers !== true && isConstrained(one));
    if (other !== undefined) return `the parameter "${name}" would replace the constrained parameter "${other}"`;
  }
  return undefined;
}

/** Returns the items of a batch, or the one value of an object field, as the handler receives them. */
export function parseNestedObjects(spec: Spec, raw: unknown): readonly Parameters[] {
  return [parseIfValid(spec, raw)].flat().filter(isObject);
}

/** Returns the request's own parameters, those of each batch item, and the members of each declared object. */
function listParameterSets(parameters: Parameters, fields: Fields): readonly ParameterSet[] {
  const nested = Object.entries(fields).flatMap(([name, spec]): readonly ParameterSet[] => {
    const { itemFields, memberFields } = spec;
    if (itemFields !== undefined)
      return parseNestedObjects(spec, parameters[name]).map((values) => ({ specs: itemFields, values }));
    if (memberFields === undefined) return [];
    // Go clients send every member, with a zero value for those that the user did not set.
    const members = parseNestedObjects(spec, parameters[name])
      .flatMap(Object.entries)
      .filter(([member, raw]) => !isEmptyValue(parseIfValid(findSpec(memberFields, member), raw)));
    return [{ specs: memberFields, values: Object.fromEntries(members) }];
  });
  return [...nested, { specs: fields, values: parameters }];
}

function findSpec(fields: Fields, name: string): Spec | undefined {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}

function getPrimaryName(fields: Fields, name: string): string {
  return findSpec(fields, name)?.aliasOf ?? name;
}

/**
 * Groups a request's values by field name, resolving aliases. Skips user-defined keys, such as those in a secret's
 * data.
 */
function collectValues(
  sets: readonly ParameterSet[],
  { pathParameters = {} }: AclRequestInput,
  fields: Fields,
): ReadonlyMap<string, SuppliedValues> {
  const supplied = new Map<string, SuppliedValues>();
  const isFreeForm = Object.values(fields).some(({ type }) => type === 'body');
  const add = (specs: Fields, values: Parameters, isInPath = false): void => {
    for (const [name, raw] of Object.entries(values)) {
      const spec = findSpec(specs, name) ?? findSpec(fields, name);
      if (isFreeForm && (spec === undefined || spec.type === 'body' || Object.hasOwn(pathParameters, name))) continue;
      if (spec?.aliasOf === undefined ? isInPath : resolveEmptyValue(spec, raw) === undefined) continue;
      const entry: SuppliedValues = supplied.get(spec?.aliasOf ?? name) ?? { spec, values: [] };
      supplied.set(spec?.aliasOf ?? name, entry);
      entry.values.push({ name, raw, isInPath });
    }
  };
  for (const { specs, values } of sets) add(specs, values);
  add(fields, pathParameters, true);
  return supplied;
}

/**
 * Reports whether a request value matches an entry of `denied_parameters`, ignoring case. If the entry is itself a
 * list, the value must contain all of its elements.
 */
function isDenied({ spec, values }: SuppliedValues, listed: readonly Json[]): boolean {
  // An empty list in `denied_parameters` forbids every value in the request body. Values in the URL are exempt, because
  // path rules control them.
  if (listed.length === 0) return values.some(({ isInPath }) => !isInPath);
  if (spec?.type === 'map' && values.some(({ raw }) => hasListedPair(parseIfValid(spec, raw), listed))) return true;
  return (spec === undefined ? possibleTypes : [spec]).some((type) => {
    const fold = (raw: unknown): readonly unknown[] =>
      toCanonicalElements(type, raw).map((one) => (typeof one === 'string' ? one.trim().toLowerCase() : one));
    const entries = listed.map(fold);
    return values.some(({ raw }) => {
      const elements = fold(raw);
      chargeWorkBudget(activity, 20 * entries.length);
      const isPresent = (pattern: unknown): boolean =>
        elements.some((element) => matchesParameterValue(element, pattern));
      return entries.some((patterns) => (patterns.length === 0 ? elements.length === 0 : patterns.every(isPresent)));
    });
  });
}

/** Reports whether an entry of a map matches a pattern of the form `key=value`, in which clients can also send it. */
function hasListedPair(map: unknown, listed: readonly Json[]): boolean {
  return Object.entries(isObject(map) ? map : {}).some(
    ([key, value]) => isScalar(value) && listed.some((pattern) => matchesParameterValue(`${key}=${value}`, pattern)),
  );
}

/** Reports whether every element of a list value is allowed. For example, `web-*` must not allow `web-a,admin`. */
function isAllowed({ spec, values }: SuppliedValues, listed: readonly Json[]): boolean {
  const entries = listed.map((one) => toCanonicalElements(spec, one));
  const patterns = [...entries.flat(), ...listed];
  const isListed = (element: unknown): boolean => patterns.some((pattern) => matchesParameterValue(element, pattern));
  return values.every(({ raw }) => {
    if (spec?.type !== 'list' && spec?.isCommaSeparated !== true && isListed(raw)) return true;
    const elements = toCanonicalElements(spec, raw);
    chargeWorkBudget(activity, 20 * entries.length);
    return elements.length === 0 ? entries.some(({ length }) => length === 0) : elements.every(isListed);
  });
}

/** Returns a list's elements, or a single value, in canonical form. Scalars become strings. */
function toCanonicalElements(spec: Spec | undefined, raw: unknown): readonly unknown[] {
  const value = parseIfValid(spec, raw);
  const isSplit = typeof value === 'string' && spec?.isCommaSeparated === true;
  const elements = isSplit ? value.split(',').flatMap((part) => part.trim() || []) : [value].flat();
  chargeWorkBudget(activity, 1_000 + 300 * elements.length);
  return elements.map((one) => (isScalar(one) ? (spec?.canonical?.(String(one)) ?? String(one)) : one));
}

/**
 * Parses a value as its field's type, or returns it unchanged if parsing fails. Failure is expected for glob patterns
 * in policies. Invalid request values are rejected later, by field validation.
 */
function parseIfValid(spec: Spec | undefined, raw: unknown): unknown {
  const given = spec && resolveEmptyValue(spec, raw);
  // Another server may read `null` as any empty value.
  if (spec === undefined || given === undefined) return raw ?? '';
  try {
    return spec.parse('value', given) ?? given ?? {};
  } catch (error) {
    // Count additional CPU time for a parse error, because capturing its stack trace costs more than parsing.
    chargeWorkBudget(activity, 10_000);
    if (error instanceof LockstepError) return raw;
    throw error;
  }
}
