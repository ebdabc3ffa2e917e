import { parseDuration } from '@lockstep/contract/duration';
import type { Capability } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { mergeParameterValues } from './constraints.ts';
import type { RuleConstraints, ParameterValues } from './rule-constraints.ts';
import { hclToJson, requireHclList, requireHclString } from './hcl-values.ts';
import { type HclBlock, type HclEntry, quoteTruncated, createPolicySyntaxError, type HclValue } from './hcl.ts';
import { denyPermissions, type Permissions } from './rule.ts';
import { mergeAll } from './merge-all.ts';

export const capabilityNames: readonly Capability[] = [
  'create',
  'read',
  'update',
  'patch',
  'delete',
  'list',
  'scan',
  'subscribe',
  'sudo',
];
export const capabilityByName: ReadonlyMap<string, Capability> = new Map(capabilityNames.map((name) => [name, name]));

type Granted = Capability | 'deny';

/** Capabilities for each value of Vault's legacy `policy = "…"` shorthand. */
const shorthands: ReadonlyMap<string, readonly Granted[]> = new Map([
  ['deny', ['deny']],
  ['read', ['read', 'list']],
  ['write', ['create', 'read', 'update', 'delete', 'list']],
  ['sudo', ['create', 'read', 'update', 'delete', 'list', 'sudo']],
]);

/**
 * Vault and OpenBao rule keys that are not supported. They are rejected, because ignoring a restriction would grant
 * access.
 */
const unsupportedKeys: ReadonlySet<string> = new Set([
  'control_group',
  'mfa_methods',
  'expiration',
  'pagination_limit',
  'list_scan_response_keys_filter_path',
]);

interface Body {
  granted: readonly Granted[];
  readonly allowedBlocks: ParameterValues[];
  readonly deniedBlocks: ParameterValues[];
  readonly constraints: { -readonly [K in keyof RuleConstraints]: RuleConstraints[K] };
}

/**
 * Parses the body of a path rule. A rule without capabilities grants nothing, and still overrides less specific rules.
 */
export function parsePermissions(text: string, block: HclBlock): Permissions {
  const body: Body = {
    granted: [],
    allowedBlocks: [],
    deniedBlocks: [],
    constraints: {
      allowed: new Map(),
      denied: new Map(),
      required: [],
      minWrappingSeconds: 0,
      maxWrappingSeconds: 0,
      eventTypes: [],
    },
  };
  const seen = new Set<string>();
  for (const entry of block.entries) {
    const isRepeatable = entry.key === 'allowed_parameters' || entry.key === 'denied_parameters';
    if (seen.has(entry.key) && !isRepeatable)
      throw createPolicySyntaxError(text, entry.at, `${quoteTruncated(entry.key)} is given twice`);
    seen.add(entry.key);
    readEntry(text, entry, body);
  }
  const { granted, constraints } = body;
  constraints.allowed = mergeAll(body.allowedBlocks, mergeParameterValues) ?? constraints.allowed;
  constraints.denied = mergeAll(body.deniedBlocks, mergeParameterValues) ?? constraints.denied;
  const { minWrappingSeconds: min, maxWrappingSeconds: max } = constraints;
  if (max > 0 && max < min)
    throw createPolicySyntaxError(text, block.at, 'max_wrapping_ttl cannot be less than min_wrapping_ttl');
  if (granted.includes('deny')) return denyPermissions;
  const capabilities = new Set(granted.filter((name) => name !== 'deny'));
  return { isDeny: false, capabilities, constraints: omitEmptyConstraints(constraints) };
}

/** Returns undefined if no constraint is set, so that most rules skip constraint checks. */
function omitEmptyConstraints(constraints: RuleConstraints): RuleConstraints | undefined {
  const {
    allowed,
    denied: deniedParameters,
    required,
    minWrappingSeconds,
    maxWrappingSeconds,
    eventTypes,
  } = constraints;
  const listed = allowed.size + deniedParameters.size + required.length + eventTypes.length;
  const count = listed + minWrappingSeconds + maxWrappingSeconds;
  return count === 0 ? undefined : constraints;
}

function readEntry(text: string, { key, labels, value, at }: HclEntry, body: Body): void {
  if (unsupportedKeys.has(key))
    throw createPolicySyntaxError(text, at, `${key} is not supported, so this policy can't be enforced as written`);
  if (labels.length > 0)
    throw createPolicySyntaxError(text, at, `${quoteTruncated(key)} must not have a label inside a path rule`);
  switch (key) {
    case 'capabilities':
      body.granted = [
        ...body.granted,
        ...requireHclList(text, value, 'capabilities').map((item) => parseCapability(text, item)),
      ];
      return;
    case 'policy':
      body.granted = [...body.granted, ...parseShorthand(text, value)];
      return;
    case 'allowed_parameters':
      body.allowedBlocks.push(parseParameters(text, value, key));
      return;
    case 'denied_parameters':
      body.deniedBlocks.push(parseParameters(text, value, key));
      return;
    case 'required_parameters':
      body.constraints.required = requireHclList(text, value, key).map((item) =>
        requireHclString(text, item, 'a parameter').toLowerCase(),
      );
      return;
    case 'min_wrapping_ttl':
      body.constraints.minWrappingSeconds = parseSeconds(text, value, key);
      return;
    case 'max_wrapping_ttl':
      body.constraints.maxWrappingSeconds = parseSeconds(text, value, key);
      return;
    case 'subscribe_event_types':
      body.constraints.eventTypes = requireHclList(text, value, key).map((item) =>
        requireHclString(text, item, 'an event type'),
      );
      return;
    case 'comment':
      return;
    default:
      throw createPolicySyntaxError(text, at, `unknown key ${quoteTruncated(key)} in a path rule`);
  }
}

function parseCapability(text: string, value: HclValue): Granted {
  const name = requireHclString(text, value, 'a capability');
  const known = name === 'deny' ? name : capabilityByName.get(name);
  if (known === undefined)
    throw createPolicySyntaxError(
      text,
      value.at,
      `unknown capability ${quoteTruncated(name)} (${capabilityNames.join(', ')}, deny)`,
    );
  return known;
}

function parseShorthand(text: string, value: HclValue): readonly Granted[] {
  const name = requireHclString(text, value, 'policy');
  const granted = shorthands.get(name);
  if (granted === undefined)
    throw createPolicySyntaxError(
      text,
      value.at,
      `unknown policy ${quoteTruncated(name)} (${[...shorthands.keys()].join(', ')})`,
    );
  return granted;
}

function parseSeconds(text: string, value: HclValue, name: string): number {
  if (value.kind !== 'text' && value.kind !== 'number')
    throw createPolicySyntaxError(text, value.at, `${name} must be a duration such as "90s"`);
  try {
    // Round a sub-second TTL limit up to 1, because 0 means no limit.
    return Math.max(parseDuration(name, value.text), /[1-9]/.test(value.text) ? 1 : 0);
  } catch (error) {
    if (error instanceof LockstepError) throw createPolicySyntaxError(text, value.at, error.message);
    throw error;
  }
}

function parseParameters(text: string, value: HclValue, name: string): ParameterValues {
  if (value.kind !== 'block')
    throw createPolicySyntaxError(text, value.at, `${name} must be a block of lists, by parameter`);
  const values = value.entries.map((entry) => {
    const listed = requireHclList(text, entry.value, `the values of ${quoteTruncated(entry.key)}`);
    return [entry.key.toLowerCase(), listed.map(hclToJson)] as const;
  });
  // Merge the value lists of any parameter that appears more than once.
  return (
    mergeAll(
      values.map((one): ParameterValues => new Map([one])),
      mergeParameterValues,
    ) ?? new Map()
  );
}
