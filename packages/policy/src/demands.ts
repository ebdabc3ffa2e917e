import type { Capability } from '@lockstep/contract/engine';
import { isListing } from '@lockstep/contract/operation';
import type { Json } from '@lockstep/contract/json';
import type { Fields } from '@lockstep/contract/fields';
import { findCanonicalViolation } from './canonical-parameters.ts';
import { isSame } from './match-value.ts';

/** Values by a parameter's name in small letters; none stands for all values, the name `*` for all parameters. */
export type ParameterValues = ReadonlyMap<string, readonly Json[]>;

/** What a rule demands of a request besides the capability. */
export interface Demands {
  readonly allowed: ParameterValues;
  readonly denied: ParameterValues;
  readonly required: readonly string[];
  /** Of the wrapped answer's life, in seconds; 0 sets no bound. Either bound demands that the answer is wrapped. */
  readonly minWrappingSeconds: number;
  readonly maxWrappingSeconds: number;
  /** Of events that may be subscribed to, where `subscribe` is granted: `*` stands for any text. Without one, none. */
  readonly eventTypes: readonly string[];
}

/** What a request brings that rules may be about. */
export interface Given {
  readonly parameters: { readonly [name: string]: unknown };
  /** The route's fields. Without them, as in an offline policy test, values are compared only literally. */
  readonly fields?: Fields;
  readonly pathParameters?: { readonly [name: string]: string };
  /** Undefined where the answer is not to be wrapped. */
  readonly wrapSeconds: number | undefined;
}

/** The first demand that a request does not meet, in words; undefined where it meets all. */
export function brokenDemand(
  demands: Demands,
  { capability, given }: { readonly capability: Capability; readonly given: Given },
): string | undefined {
  const broken = brokenWrapping(demands, given.wrapSeconds);
  if (broken !== undefined) return broken;
  if (isListing(capability) || capability === 'delete') return undefined;
  const { allowed, denied, required } = demands;
  const missing = required.find((name) => !Object.hasOwn(given.parameters, name));
  if (missing !== undefined) return `the parameter "${missing}" is required`;
  for (const [name, value] of Object.entries(given.parameters)) {
    const key = name.toLowerCase();
    const refused = denied.has('*') ? [] : denied.get(key);
    if (refused !== undefined && isAmongDenied(value, refused)) return `the parameter "${name}" is denied`;
    if (allowed.size === 0) continue;
    const taken = allowed.get(key);
    if (taken === undefined && !allowed.has('*')) return `the parameter "${name}" is not among the allowed`;
    if (taken !== undefined && !isAmong(value, taken)) return `the value of the parameter "${name}" is not allowed`;
  }
  return given.fields === undefined ? undefined : findCanonicalViolation(demands, given, given.fields);
}

function brokenWrapping(
  { minWrappingSeconds: min, maxWrappingSeconds: max }: Demands,
  seconds: number | undefined,
): string | undefined {
  if (min === 0 && max === 0) return undefined;
  if (seconds === undefined) return 'the answer must be wrapped';
  if (seconds < min) return `the answer must be wrapped for at least ${min} seconds`;
  return max > 0 && seconds > max ? `the answer must be wrapped for at most ${max} seconds` : undefined;
}

function isAmong(value: unknown, listed: readonly Json[]): boolean {
  return listed.length === 0 || listed.some((one) => isSame(value, one));
}

/** Stricter than Vault, where `["x"]` and `a,x` pass by a denied `x`: fields that hold lists take all of these. */
function isAmongDenied(value: unknown, listed: readonly Json[]): boolean {
  if (isAmong(value, listed)) return true;
  if (Array.isArray(value)) return value.some((part) => isAmongDenied(part, listed));
  return typeof value === 'string' && value.includes(',')
    ? value.split(',').some((part) => isAmong(part.trim(), listed))
    : false;
}

/**
 * Both rules' demands, as Vault joins them: values add up, a parameter without values stands for all, and of two bounds the
 * smaller holds.
 */
export function joinDemands(a: Demands | undefined, b: Demands | undefined): Demands | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return {
    allowed: joinValues(a.allowed, b.allowed),
    denied: joinValues(a.denied, b.denied),
    required: [...new Set([...a.required, ...b.required])],
    minWrappingSeconds: smallerBound(a.minWrappingSeconds, b.minWrappingSeconds),
    maxWrappingSeconds: smallerBound(a.maxWrappingSeconds, b.maxWrappingSeconds),
    eventTypes: [...new Set([...a.eventTypes, ...b.eventTypes])],
  };
}

export function joinValues(a: ParameterValues, b: ParameterValues): ParameterValues {
  const joined = new Map(a);
  for (const [name, values] of b) {
    const others = joined.get(name);
    joined.set(name, others?.length === 0 || values.length === 0 ? [] : [...(others ?? []), ...values]);
  }
  return joined;
}

function smallerBound(a: number, b: number): number {
  return a === 0 || b === 0 ? a + b : Math.min(a, b);
}
