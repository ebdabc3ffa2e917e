import { parseDuration } from '@lockstep/contract/duration';
import type { Capability } from '@lockstep/contract/engine';
import { isListOperation } from '@lockstep/contract/operation';
import type { Json, JsonObject } from '@lockstep/contract/json';
import { compilePolicy } from './compile.ts';
import { explainAccess, type NamedPolicy } from './explain.ts';
import { hclToJson, requireHclList, requireHclString } from './hcl-values.ts';
import {
  type HclBlock,
  type HclEntry,
  parseHcl,
  quoteTruncated,
  createPolicySyntaxError,
  type HclValue,
} from './hcl.ts';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import { parseTestIdentity } from './read-identity.ts';
import { capabilityByName, capabilityNames } from './rule-body.ts';

/** A parsed policy test file, which states the access that policies should allow and deny. */
export interface PolicyTestFile {
  /** Paths of the policy files under test, as written in the test file. */
  readonly files: readonly string[];
  readonly expected: readonly PolicyTestCase[];
}

interface PolicyTestCase {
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
export interface PolicyTestResult {
  readonly line: number;
  readonly path: string;
  readonly capability: Capability;
  readonly expected: 'can' | 'cannot';
  readonly passed: boolean;
  /** Explanation of why access was allowed or denied. */
  readonly reason: string;
}

/**
 * Parses a policy test file in HCL or JSON: `policies = ["web.hcl"]`, followed by blocks such as `expect "<path>" { can
 * = ["read"] cannot = ["delete"] }`.
 *
 * @throws {LockstepError} `invalid-input` for unknown keys or values, so that no test is silently skipped.
 */
export function parsePolicyTestFile(text: string): PolicyTestFile {
  const document = parseHcl(text);
  let files: readonly string[] = [];
  let identity: TemplateIdentity = { entity: undefined, groups: [] };
  for (const { key, value, at } of document.entries) {
    if (key === 'policies') files = requireStrings(text, value, key);
    else if (key === 'identity') identity = parseTestIdentity(text, value);
    else if (key !== 'expect')
      throw createPolicySyntaxError(
        text,
        at,
        `unknown key ${quoteTruncated(key)} (policies, identity and expect are known)`,
      );
  }
  const expected = document.entries
    .filter(({ key }) => key === 'expect')
    .flatMap((entry) => extractExpectBlocks(text, entry))
    .map((entry) => parseTestCase(text, entry, identity));
  if (expected.length === 0)
    throw createPolicySyntaxError(text, 0, 'no expect block found; add one such as expect "<path>" { can = ["read"] }');
  return { files, expected };
}

/** Returns the `expect` blocks in an entry. Accepts the HCL form, `expect "x" { … }`, and its JSON equivalents. */
function extractExpectBlocks(text: string, entry: HclEntry): readonly HclEntry[] {
  const [label] = entry.labels;
  if (label !== undefined) return [{ ...entry, key: label }];
  const containers = entry.value.kind === 'list' ? entry.value.items : [entry.value];
  return containers.flatMap((container) => requireBlock(text, container).entries);
}

function requireBlock(text: string, value: HclValue): HclBlock {
  if (value.kind === 'block') return value;
  throw createPolicySyntaxError(text, value.at, 'expected a block: expect "<path>" { can = ["read"] }');
}

function parseTestCase(text: string, entry: HclEntry, identity: TemplateIdentity): PolicyTestCase {
  let expected: PolicyTestCase = {
    path: entry.key.replace(/^\/+/, ''),
    can: [],
    cannot: [],
    policies: undefined,
    parameters: {},
    wrapSeconds: undefined,
    identity,
    line: text.slice(0, entry.at).split('\n').length,
  };
  for (const inner of requireBlock(text, entry.value).entries) expected = { ...expected, ...readMember(text, inner) };
  if (expected.can.length + expected.cannot.length === 0)
    throw createPolicySyntaxError(
      text,
      entry.at,
      `empty expect block for ${quoteTruncated(entry.key)}: can or cannot must name a capability`,
    );
  return expected;
}

function readMember(text: string, { key, value, at }: HclEntry): Partial<PolicyTestCase> {
  switch (key) {
    case 'can':
    case 'cannot':
      return { [key]: requireHclList(text, value, key).map((item) => parseCapability(text, item)) };
    case 'policies':
      return { policies: requireStrings(text, value, key) };
    case 'parameters':
      return { parameters: requireObject(text, value) };
    case 'wrap_ttl':
      return { wrapSeconds: parseDuration(key, requireHclString(text, value, key)) };
    case 'identity':
      return { identity: parseTestIdentity(text, value) };
    default:
      throw createPolicySyntaxError(
        text,
        at,
        `unknown key ${quoteTruncated(key)} (can, cannot, policies, parameters, wrap_ttl and identity are known)`,
      );
  }
}

function parseCapability(text: string, value: HclValue): Capability {
  const name = requireHclString(text, value, 'a capability');
  const known = capabilityByName.get(name);
  if (known !== undefined) return known;
  throw createPolicySyntaxError(
    text,
    value.at,
    `unknown capability ${quoteTruncated(name)} (${capabilityNames.join(', ')})`,
  );
}

function requireStrings(text: string, value: HclValue, name: string): readonly string[] {
  return requireHclList(text, value, name).map((item) => requireHclString(text, item, `an element of ${name}`));
}

function requireObject(text: string, value: HclValue): JsonObject {
  const json: Json = hclToJson(value);
  if (value.kind === 'block' && typeof json === 'object' && json !== null && !Array.isArray(json))
    return json as JsonObject;
  throw createPolicySyntaxError(text, value.at, 'parameters must be a block of values');
}

/** A policy's name and text. */
export interface PolicySource {
  readonly name: string;
  readonly text: string;
}

/**
 * Runs test cases against policies and returns one result per capability. Throws `invalid-input` for an invalid policy.
 */
export function runPolicyTests(
  expected: PolicyTestFile['expected'],
  sources: readonly PolicySource[],
): readonly PolicyTestResult[] {
  const policies = sources.map(({ name, text }): NamedPolicy => ({ name, policy: compilePolicy(text) }));
  return expected.flatMap((testCase) => {
    const chosen = policies.filter(({ name }) => testCase.policies?.includes(name) ?? true);
    return [
      ...testCase.can.map((capability) => runTestCase(testCase, { capability, expected: 'can', policies: chosen })),
      ...testCase.cannot.map((capability) =>
        runTestCase(testCase, { capability, expected: 'cannot', policies: chosen }),
      ),
    ];
  });
}

function runTestCase(
  { path, parameters, wrapSeconds, identity, line }: PolicyTestCase,
  options: {
    readonly capability: Capability;
    readonly expected: PolicyTestResult['expected'];
    readonly policies: readonly NamedPolicy[];
  },
): PolicyTestResult {
  const { capability, expected, policies } = options;
  const isSudo = capability === 'sudo';
  // Add a trailing slash to list paths, as the server does before it checks policies.
  const requestPath = isListOperation(capability) && !path.endsWith('/') ? `${path}/` : path;
  const explanation = explainAccess(
    { path: requestPath, anyOf: isSudo ? [] : [capability], needsSudo: isSudo, given: { parameters, wrapSeconds } },
    { policies, identity },
  );
  const effective = explanation.matched.find(({ decides }) => decides);
  const reason =
    explanation.isAllowed && effective !== undefined
      ? `the rule for "${effective.path}" (in ${effective.policy}) allows it`
      : explanation.reason;
  return { line, path, capability, expected, passed: explanation.isAllowed === (expected === 'can'), reason };
}
