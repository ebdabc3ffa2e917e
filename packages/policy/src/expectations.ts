import { parseDuration } from '@lockstep/contract/duration';
import type { Capability } from '@lockstep/contract/engine';
import { isListing } from '@lockstep/contract/operation';
import type { Json, JsonObject } from '@lockstep/contract/json';
import { compilePolicy } from './compile.ts';
import { explain, type NamedPolicy } from './explain.ts';
import { jsonOf, listOf, textOf } from './hcl-values.ts';
import { type Block, type Entry, parseHcl, quoted, refusalAt, type Value } from './hcl.ts';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import { readIdentity } from './read-identity.ts';
import { capabilityByName, capabilityNames } from './rule-body.ts';

/** A parsed policy test file, which states the access that policies should allow and deny. */
export interface Expectations {
  /** Paths of the policy files under test, as written in the test file. */
  readonly files: readonly string[];
  readonly expected: readonly Expected[];
}

interface Expected {
  readonly path: string;
  readonly can: readonly Capability[];
  readonly cannot: readonly Capability[];
  /** Names of the policies to test. Undefined selects all policies in the test file. */
  readonly policies: readonly string[] | undefined;
  readonly parameters: JsonObject;
  readonly wrapSeconds: number | undefined;
  readonly identity: TemplateIdentity;
  /** One-based line number of the `expect` block. */
  readonly line: number;
}

/** The result of testing one capability on one path. */
export interface Outcome {
  readonly line: number;
  readonly path: string;
  readonly capability: Capability;
  readonly expected: 'can' | 'cannot';
  readonly holds: boolean;
  /** Explanation of why access was allowed or denied. */
  readonly reason: string;
}

/**
 * Parses a policy test file in HCL or JSON: `policies = ["web.hcl"]`, followed by blocks such as `expect "<path>" { can
 * = ["read"] cannot = ["delete"] }`.
 *
 * @throws {LockstepError} `invalid-input` for unknown keys or values, so that no test is silently skipped.
 */
export function readExpectations(text: string): Expectations {
  const document = parseHcl(text);
  let files: readonly string[] = [];
  let identity: TemplateIdentity = { entity: undefined, groups: [] };
  for (const { key, value, at } of document.entries) {
    if (key === 'policies') files = textsOf(text, value, key);
    else if (key === 'identity') identity = readIdentity(text, value);
    else if (key !== 'expect')
      throw refusalAt(text, at, `unknown key ${quoted(key)} (policies, identity and expect are known)`);
  }
  const expected = document.entries
    .filter(({ key }) => key === 'expect')
    .flatMap((entry) => expectBlocks(text, entry))
    .map((entry) => readExpected(text, entry, identity));
  if (expected.length === 0) throw refusalAt(text, 0, 'no expect block found; add one such as expect "<path>" { can = ["read"] }');
  return { files, expected };
}

/** HCL: `expect "x" { … }`. JSON: {"expect": {"x": { … }}}, or a list of such objects. */
function expectBlocks(text: string, entry: Entry): readonly Entry[] {
  const [label] = entry.labels;
  if (label !== undefined) return [{ ...entry, key: label }];
  const holders = entry.value.kind === 'list' ? entry.value.items : [entry.value];
  return holders.flatMap((holder) => blockOf(text, holder).entries);
}

function blockOf(text: string, value: Value): Block {
  if (value.kind === 'block') return value;
  throw refusalAt(text, value.at, 'expected a block: expect "<path>" { can = ["read"] }');
}

function readExpected(text: string, entry: Entry, identity: TemplateIdentity): Expected {
  let expected: Expected = {
    path: entry.key.replace(/^\/+/, ''),
    can: [],
    cannot: [],
    policies: undefined,
    parameters: {},
    wrapSeconds: undefined,
    identity,
    line: text.slice(0, entry.at).split('\n').length,
  };
  for (const inner of blockOf(text, entry.value).entries) expected = { ...expected, ...readMember(text, inner) };
  if (expected.can.length + expected.cannot.length === 0)
    throw refusalAt(
      text,
      entry.at,
      `empty expect block for ${quoted(entry.key)}: can or cannot must name a capability`,
    );
  return expected;
}

function readMember(text: string, { key, value, at }: Entry): Partial<Expected> {
  switch (key) {
    case 'can':
    case 'cannot':
      return { [key]: listOf(text, value, key).map((item) => capabilityOf(text, item)) };
    case 'policies':
      return { policies: textsOf(text, value, key) };
    case 'parameters':
      return { parameters: objectOf(text, value) };
    case 'wrap_ttl':
      return { wrapSeconds: parseDuration(key, textOf(text, value, key)) };
    case 'identity':
      return { identity: readIdentity(text, value) };
    default:
      throw refusalAt(
        text,
        at,
        `unknown key ${quoted(key)} (can, cannot, policies, parameters, wrap_ttl and identity are known)`,
      );
  }
}

function capabilityOf(text: string, value: Value): Capability {
  const name = textOf(text, value, 'a capability');
  const known = capabilityByName.get(name);
  if (known !== undefined) return known;
  throw refusalAt(text, value.at, `unknown capability ${quoted(name)} (${capabilityNames.join(', ')})`);
}

function textsOf(text: string, value: Value, name: string): readonly string[] {
  return listOf(text, value, name).map((item) => textOf(text, item, `an element of ${name}`));
}

function objectOf(text: string, value: Value): JsonObject {
  const json: Json = jsonOf(value);
  if (value.kind === 'block' && typeof json === 'object' && json !== null && !Array.isArray(json))
    return json as JsonObject;
  throw refusalAt(text, value.at, 'parameters must be a block of values');
}

/** A policy's name and text. */
export interface PolicySource {
  readonly name: string;
  readonly text: string;
}

/**
 * Runs test cases against policies and returns one result per capability. Throws `invalid-input` for an invalid policy.
 */
export function testPolicies(expected: Expectations['expected'], sources: readonly PolicySource[]): readonly Outcome[] {
  const policies = sources.map(({ name, text }): NamedPolicy => ({ name, policy: compilePolicy(text) }));
  return expected.flatMap((one) => {
    const chosen = policies.filter(({ name }) => one.policies?.includes(name) ?? true);
    return [
      ...one.can.map((capability) => outcomeOf(one, { capability, expected: 'can', policies: chosen })),
      ...one.cannot.map((capability) => outcomeOf(one, { capability, expected: 'cannot', policies: chosen })),
    ];
  });
}

function outcomeOf(
  { path, parameters, wrapSeconds, identity, line }: Expected,
  of: {
    readonly capability: Capability;
    readonly expected: Outcome['expected'];
    readonly policies: readonly NamedPolicy[];
  },
): Outcome {
  const { capability, expected, policies } = of;
  const isSudo = capability === 'sudo';
  // Add the trailing slash that a node adds to list paths.
  const asked = isListing(capability) && !path.endsWith('/') ? `${path}/` : path;
  const found = explain(
    { path: asked, anyOf: isSudo ? [] : [capability], needsSudo: isSudo, given: { parameters, wrapSeconds } },
    { policies, identity },
  );
  const deciding = found.matched.find(({ decides }) => decides);
  const reason =
    found.isAllowed && deciding !== undefined
      ? `the rule for "${deciding.path}" (in ${deciding.policy}) allows it`
      : found.reason;
  return { line, path, capability, expected, holds: found.isAllowed === (expected === 'can'), reason };
}
