import type { Capability } from '@lockstep/contract/engine';
import { isListOperation } from '@lockstep/contract/operation';
import type { Json } from '@lockstep/contract/json';
import type { Fields } from '@lockstep/contract/fields';
import { findViolationInNormalizedParameters, parseNestedObjects } from './canonical-parameters.ts';
import { matchesAnyPair, matchesParameterValue } from './match-value.ts';
import type { AclRequestInput } from './acl-request.ts';
import type { RuleConstraints, ParameterValues } from './rule-constraints.ts';

/** Describes the first constraint that a request violates. Returns undefined if it violates none. */
export function findConstraintViolation(
  constraints: RuleConstraints,
  { capability, given }: { readonly capability: Capability; readonly given: AclRequestInput },
): string | undefined {
  const violation = findWrappingViolation(constraints, given.wrapSeconds);
  if (violation !== undefined) return violation;
  if (isListOperation(capability) || capability === 'delete') return undefined;
  if (given.hasUnknownParameters === true && constraints.allowed.size + constraints.denied.size > 0)
    return 'this operation needs a rule without constraints';
  const { parameters, fields = {} } = given;
  const [batchName = '', batch] = Object.entries(fields).find(([, spec]) => spec.itemFields !== undefined) ?? [];
  // A request that consists of a batch is judged by its items, so that a rule for single requests fits it too.
  const isOnlyBatch = batch?.isRequired === true && !constraints.denied.has(batchName);
  const isInItems = (name: string): boolean => isOnlyBatch && Object.hasOwn(batch.itemFields ?? {}, name);
  const missing = constraints.required.find((name) => !Object.hasOwn(parameters, name) && !isInItems(name));
  if (missing !== undefined) return `the parameter "${missing}" is required`;
  const own = Object.entries(parameters).filter(([name]) => !isOnlyBatch || name !== batchName);
  const items = batch === undefined ? [] : parseNestedObjects(batch, parameters[batchName]);
  return (
    findViolationInLiteralParameters(constraints, [
      ...replaceNulls(own, fields),
      ...replaceNulls(items.flatMap(Object.entries), batch?.itemFields ?? {}),
    ]) ??
    (given.fields === undefined ? undefined : findViolationInNormalizedParameters(constraints, given, given.fields))
  );
}

type Parameter = readonly [name: string, value: unknown];

/** Replaces each `null` with the empty value that the handler receives for it. */
function replaceNulls(parameters: readonly Parameter[], fields: Fields): readonly Parameter[] {
  return parameters.map(([name, value]) => [name, value ?? fields[name]?.emptyValue ?? value]);
}

function findViolationInLiteralParameters(
  { allowed, denied }: RuleConstraints,
  parameters: readonly Parameter[],
): string | undefined {
  for (const [name, value] of parameters) {
    const key = name.toLowerCase();
    const deniedValues = denied.has('*') ? [] : denied.get(key);
    if (deniedValues !== undefined && matchesDenied(value, deniedValues)) return `the parameter "${name}" is denied`;
    if (allowed.size === 0) continue;
    const allowedValues = allowed.get(key);
    if (allowedValues === undefined && !allowed.has('*')) return `the parameter "${name}" is not allowed`;
    if (allowedValues !== undefined && !matchesAny(value, allowedValues))
      return `the value of the parameter "${name}" is not allowed`;
  }
  return undefined;
}

function findWrappingViolation(
  { minWrappingSeconds: min, maxWrappingSeconds: max }: RuleConstraints,
  seconds: number | undefined,
): string | undefined {
  if (min === 0 && max === 0) return undefined;
  if (seconds === undefined) return 'the response must be wrapped';
  if (seconds < min) return `the response must be wrapped for at least ${min} seconds`;
  return max > 0 && seconds > max ? `the response must be wrapped for at most ${max} seconds` : undefined;
}

function matchesAny(value: unknown, listed: readonly Json[]): boolean {
  return listed.length === 0 || listed.some((one) => matchesParameterValue(value, one));
}

/**
 * Reports whether a value is denied. Unlike Vault, it also checks each element of an array or comma-separated string.
 * Otherwise a client could send the denied value `x` as `["x"]` or `a,x`.
 */
function matchesDenied(value: unknown, listed: readonly Json[]): boolean {
  return listed.length === 0 || matchesAnyPair(collectParts(value, []), listed);
}

/** Appends a value and its elements, at every depth, to `parts`. */
function collectParts(value: unknown, parts: unknown[]): readonly unknown[] {
  parts.push(value);
  if (Array.isArray(value)) for (const element of value) collectParts(element, parts);
  if (typeof value === 'string' && value.includes(',')) for (const part of value.split(',')) parts.push(part.trim());
  return parts;
}

/**
 * Merges two rules' constraints as Vault does: value lists are unioned, an empty list means any value, and the smaller
 * TTL limit wins.
 */
export function mergeConstraints(
  a: RuleConstraints | undefined,
  b: RuleConstraints | undefined,
): RuleConstraints | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return {
    allowed: mergeParameterValues(a.allowed, b.allowed),
    denied: mergeParameterValues(a.denied, b.denied),
    required: [...new Set([...a.required, ...b.required])],
    minWrappingSeconds: smallerBound(a.minWrappingSeconds, b.minWrappingSeconds),
    maxWrappingSeconds: smallerBound(a.maxWrappingSeconds, b.maxWrappingSeconds),
    eventTypes: [...new Set([...a.eventTypes, ...b.eventTypes])],
  };
}

export function mergeParameterValues(a: ParameterValues, b: ParameterValues): ParameterValues {
  const merged = new Map(a);
  for (const [name, values] of b) {
    const others = merged.get(name);
    merged.set(name, others?.length === 0 || values.length === 0 ? [] : [...(others ?? []), ...values]);
  }
  return merged;
}

function smallerBound(a: number, b: number): number {
  return a === 0 || b === 0 ? a + b : Math.min(a, b);
}
