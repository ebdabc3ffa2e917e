import { parseDuration } from '@lockstep/contract/duration';
import type { Capability } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type Demands, joinValues, type ParameterValues } from './demands.ts';
import { jsonOf, listOf, textOf } from './hcl-values.ts';
import { type Block, type Entry, quoted, refusalAt, type Value } from './hcl.ts';
import { denied, type Permissions } from './rule.ts';
import { joinAll } from './join-all.ts';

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
const notOffered: ReadonlySet<string> = new Set([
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
  readonly demands: { -readonly [K in keyof Demands]: Demands[K] };
}

/** Parses the body of a path rule. A rule without capabilities grants nothing, and shadows less specific rules. */
export function readPermissions(text: string, block: Block): Permissions {
  const body: Body = {
    granted: [],
    allowedBlocks: [],
    deniedBlocks: [],
    demands: {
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
    if (seen.has(entry.key) && !isRepeatable) throw refusalAt(text, entry.at, `${quoted(entry.key)} is given twice`);
    seen.add(entry.key);
    readEntry(text, entry, body);
  }
  const { granted, demands } = body;
  demands.allowed = joinAll(body.allowedBlocks, joinValues) ?? demands.allowed;
  demands.denied = joinAll(body.deniedBlocks, joinValues) ?? demands.denied;
  const { minWrappingSeconds: min, maxWrappingSeconds: max } = demands;
  if (max > 0 && max < min) throw refusalAt(text, block.at, 'max_wrapping_ttl cannot be less than min_wrapping_ttl');
  if (granted.includes('deny')) return denied;
  const capabilities = new Set(granted.filter((name) => name !== 'deny'));
  return { isDeny: false, capabilities, demands: demandsOf(demands) };
}

/** Returns undefined if no constraint is set, so that most rules skip constraint checks. */
function demandsOf(demands: Demands): Demands | undefined {
  const { allowed, denied: refused, required, minWrappingSeconds, maxWrappingSeconds, eventTypes } = demands;
  const listed = allowed.size + refused.size + required.length + eventTypes.length;
  const count = listed + minWrappingSeconds + maxWrappingSeconds;
  return count === 0 ? undefined : demands;
}

function readEntry(text: string, { key, labels, value, at }: Entry, body: Body): void {
  if (notOffered.has(key))
    throw refusalAt(text, at, `${key} is not supported, so this policy can't be enforced as written`);
  if (labels.length > 0) throw refusalAt(text, at, `${quoted(key)} must not have a label inside a path rule`);
  switch (key) {
    case 'capabilities':
      body.granted = [...body.granted, ...listOf(text, value, 'capabilities').map((item) => capabilityOf(text, item))];
      return;
    case 'policy':
      body.granted = [...body.granted, ...shorthandOf(text, value)];
      return;
    case 'allowed_parameters':
      body.allowedBlocks.push(parametersOf(text, value, key));
      return;
    case 'denied_parameters':
      body.deniedBlocks.push(parametersOf(text, value, key));
      return;
    case 'required_parameters':
      body.demands.required = listOf(text, value, key).map((item) => textOf(text, item, 'a parameter').toLowerCase());
      return;
    case 'min_wrapping_ttl':
      body.demands.minWrappingSeconds = secondsOf(text, value, key);
      return;
    case 'max_wrapping_ttl':
      body.demands.maxWrappingSeconds = secondsOf(text, value, key);
      return;
    case 'subscribe_event_types':
      body.demands.eventTypes = listOf(text, value, key).map((item) => textOf(text, item, 'an event type'));
      return;
    case 'comment':
      return;
    default:
      throw refusalAt(text, at, `unknown key ${quoted(key)} in a path rule`);
  }
}

function capabilityOf(text: string, value: Value): Granted {
  const name = textOf(text, value, 'a capability');
  const known = name === 'deny' ? name : capabilityByName.get(name);
  if (known === undefined)
    throw refusalAt(text, value.at, `unknown capability ${quoted(name)} (${capabilityNames.join(', ')}, deny)`);
  return known;
}

function shorthandOf(text: string, value: Value): readonly Granted[] {
  const name = textOf(text, value, 'policy');
  const granted = shorthands.get(name);
  if (granted === undefined)
    throw refusalAt(text, value.at, `unknown policy ${quoted(name)} (${[...shorthands.keys()].join(', ')})`);
  return granted;
}

function secondsOf(text: string, value: Value, name: string): number {
  if (value.kind !== 'text' && value.kind !== 'number')
    throw refusalAt(text, value.at, `${name} must be a duration such as "90s"`);
  try {
    // A bound below one second must not become 0, which means no bound.
    return Math.max(parseDuration(name, value.text), /[1-9]/.test(value.text) ? 1 : 0);
  } catch (error) {
    if (error instanceof LockstepError) throw refusalAt(text, value.at, error.message);
    throw error;
  }
}

function parametersOf(text: string, value: Value, name: string): ParameterValues {
  if (value.kind !== 'block') throw refusalAt(text, value.at, `${name} must be a block of lists, by parameter`);
  const values = value.entries.map((entry) => {
    const listed = listOf(text, entry.value, `the values of ${quoted(entry.key)}`);
    return [entry.key.toLowerCase(), listed.map(jsonOf)] as const;
  });
  // A parameter may be listed twice.
  return (
    joinAll(
      values.map((one): ParameterValues => new Map([one])),
      joinValues,
    ) ?? new Map()
  );
}
