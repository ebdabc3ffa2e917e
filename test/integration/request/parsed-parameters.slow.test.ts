// Property, over every field of every route: bodies that parse alike get the same decision from the ACL. The only
// exception is a spelling that Vault's literal comparison refuses, because Lockstep must refuse it too.
import { inspect } from 'node:util';
import { LockstepError } from '@lockstep/contract/errors';
import { type Fields, type FieldSpec, isObject, parseFields, resolveEmptyValue } from '@lockstep/contract/fields';
import type { Json, JsonObject } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import { findConstraintViolation } from '@lockstep/policy/constraints';
import type { RuleConstraints } from '@lockstep/policy/rule-constraints';
import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import { beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';

// The test does not know which of these are equivalent, or valid. Each field's parser decides that.
// biome-ignore format: a table, one row for each kind of value
const values: readonly Json[] = [
  null, '', ' ', ',', [], [''], [null], {}, [{}], '{}', '[]',
  true, 'true', 'T', false, 'false', 'F', ['false'],
  0, '0', '-0', '0s', '0m', [0], 1, '1', ' +01', [1], -1, '-1', 3600, '3600', '1h', '60m',
  'web', 'WEB', ' web\n', 'web,', ['web'], [' web', ''], '["web"]', 'web,db', 'web, db', ['web', 'db'], ['web,db'],
  'YQ==', 'YQ', 'YR==', 'YQ==\n', '127.0.0.1', ['127.0.0.1'],
  { a: '1' }, { a: 1 }, [{ a: '1' }], [{ a: '2' }, { a: '1' }], 'a=1', ['a=1'], '{"a":"1"}',
];

/** The ways in which a client might send one object as a batch, or as the value of an object field. */
const listShapes = (item: JsonObject): readonly Json[] => [
  [item],
  item,
  [{}, item],
  [[item]],
  { 0: item },
  JSON.stringify(item),
  JSON.stringify([item]),
];

/** A field of a route, or of the objects in the route's field `parent`. */
interface Parameter {
  readonly path: string;
  readonly fields: Fields;
  readonly name: string;
  readonly spec: FieldSpec<unknown>;
  readonly parent?: string;
}

interface Spelling {
  readonly value: Json;
  readonly body: JsonObject;
}

/** Each parameter with one set of bodies that parse alike. */
let cases: readonly (Parameter & { readonly spellings: readonly Spelling[] })[];

beforeAll(async () => {
  const node = await startTestNode();
  const { mounts, nodeRoutes } = node.runtime.features;
  await node.close();
  const engines = [...registeredEngines, ...mounts.map(({ engine }) => engine)];
  const parameters = [...nodeRoutes.routes, ...engines.flatMap(({ routes }) => routes)].flatMap(listParameters);
  // Routes share most of their declarations.
  const distinct = [...Map.groupBy(parameters, ({ fields, name, parent }) => fields[parent ?? name]).values()].flatMap(
    (group) => [...new Map(group.map((parameter) => [parameter.name, parameter])).values()],
  );
  cases = distinct.flatMap((parameter) => groupSpellings(parameter).map((spellings) => ({ ...parameter, spellings })));
});

function listParameters({ path, fields }: Pick<Parameter, 'path' | 'fields'>): readonly Parameter[] {
  const inPath: readonly string[] = path.match(/(?<=:)\w+/g) ?? [];
  const list = (specs: Fields = {}): readonly Parameter[] =>
    Object.entries(specs)
      .filter(([name, { type }]) => type !== 'body' && !inPath.includes(name))
      .map(([name, spec]) => ({ path, fields, name, spec }));
  return list(fields).flatMap((outer) => [
    outer,
    ...list(outer.spec.itemFields ?? outer.spec.memberFields).map((inner) => ({ ...inner, parent: outer.name })),
  ]);
}

/** Groups the valid bodies that set a parameter by the value that the handler receives. */
function groupSpellings({ fields, name, spec, parent }: Parameter): readonly (readonly Spelling[])[] {
  const given = [...values, ...(spec.oneOf ?? [])].filter((value) => resolveEmptyValue(spec, value) !== undefined);
  const spellings = given.flatMap((value) => {
    const item = { [name]: value };
    const parsed = tryParse({ [name]: spec }, item);
    if (parsed === undefined) return [];
    const key = inspect(parsed instanceof Secret ? parsed.reveal() : parsed, { depth: null });
    if (parent === undefined) return [{ value, body: item, key }];
    return listShapes(item).flatMap((shape) => {
      const body = { [parent]: shape };
      const objects = [tryParse({ [parent]: fields[parent] ?? spec }, body)].flat();
      const isReceived = objects.some((one) => isObject(one) && one[name] !== undefined && one[name] !== spec.initial);
      return isReceived ? [{ value, body, key: `${objects.length} ${key}` }] : [];
    });
  });
  return [...Map.groupBy(spellings, ({ key }) => key).values()];
}

/** Returns the parsed value of the only field, or undefined if it is invalid. */
function tryParse(field: Fields, body: JsonObject): unknown {
  try {
    return Object.values(parseFields(field, body).values)[0];
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

type Rule = Partial<RuleConstraints>;

const unconstrained: RuleConstraints = {
  allowed: new Map(),
  denied: new Map(),
  required: [],
  minWrappingSeconds: 0,
  maxWrappingSeconds: 0,
  eventTypes: [],
};

/** Without `fields`, the ACL compares only literally. */
function allows(rule: Rule, parameters: JsonObject, fields?: Fields): boolean {
  const given = { parameters, wrapSeconds: undefined, ...(fields && { fields }) };
  return findConstraintViolation({ ...unconstrained, ...rule }, { capability: 'update', given }) === undefined;
}

const deny = (name: string, ...listed: readonly Json[]): Rule => ({ denied: new Map([[name, listed]]) });
const allow = (name: string, ...listed: readonly Json[]): Rule => ({ allowed: new Map([[name, listed]]).set('*', []) });

/** Returns the distinct values, except `null`, which HCL does not have. */
const listPolicyValues = (spellings: readonly Spelling[]): readonly Json[] =>
  [...new Set(spellings.map(({ value }) => value))].filter((value) => value !== null);

/** Describes two bodies that get different decisions under a rule, if there are any. */
function findDisagreement({ path, fields }: Parameter, rule: Rule, spellings: readonly Spelling[]): readonly string[] {
  const decisions = new Map(spellings.map(({ body }) => [allows(rule, body, fields), JSON.stringify(body)]));
  if (decisions.size < 2) return [];
  const text = inspect(rule, { depth: null, compact: true, breakLength: Number.POSITIVE_INFINITY });
  return [`${path} with ${text} allows ${decisions.get(true)} but not ${decisions.get(false)}`];
}

test('the cases include several shapes of a batch and of an object', () => {
  const bodies = new Set(cases.flatMap(({ spellings }) => spellings.map(({ body }) => JSON.stringify(body))));
  const expected = [
    { requests: { workload: 'a=1' } },
    { requests: [{ workload: { a: 1 } }] },
    { batch_input: [{ context: 'YQ==' }] },
    { config: [{}, { max_lease_ttl: '1h' }] },
  ];
  expect(expected.filter((body) => !bodies.has(JSON.stringify(body)))).toEqual([]);
});

test('a rule that denies a parameter, or one spelling of a value, decides alike for every spelling', () => {
  const found = cases.flatMap((one) => {
    const rules = [...new Set([one.name, one.spec.aliasOf ?? one.name])].flatMap((name) => [
      deny(name),
      ...listPolicyValues(one.spellings).map((value) => deny(name, value)),
      ...(one.spec.type === 'map' ? [deny(name, 'a=*')] : []),
    ]);
    return rules.flatMap((rule) => findDisagreement(one, rule, one.spellings)).slice(0, 1);
  });
  expect(found).toEqual([]);
});

test("a rule that allows or requires a parameter decides alike for every spelling that passes Vault's check", () => {
  const found = cases.flatMap((one) => {
    const { name, spec, parent = name, spellings } = one;
    const rules: readonly Rule[] = [
      allow(spec.aliasOf ?? name, 'other'),
      allow(spec.aliasOf ?? name, ...listPolicyValues(spellings)),
      { allowed: new Map([[parent, []]]) },
      { required: [name] },
    ];
    return rules.flatMap((rule) =>
      findDisagreement(
        one,
        rule,
        spellings.filter(({ body }) => allows(rule, body)),
      ),
    );
  });
  expect(found).toEqual([]);
});
