import type { Operation } from '@lockstep/contract/engine';
import type { FieldSpec, FieldType } from '@lockstep/contract/fields';
import * as engines from '@lockstep/server/engines';
import type { FuzzGenerator } from './fuzz-generator.ts';
import { generateObject, generateValue, fuzzPaths, fuzzStrings } from './values.ts';

/** A generated request, before it is encoded for HTTP or gRPC. */
export interface FuzzRequest {
  readonly operation: Operation;
  readonly path: string;
  readonly data: { readonly [name: string]: unknown };
}

/**
 * Engines whose config routes are fuzzed. Those of any other engine are excluded, because they may name an address to
 * connect to.
 */
const configuredEngines = new Set(['cert', 'kv', 'pki', 'ssh', 'transit']);

const mounted = Object.values(engines).map(({ class: kind, kind: type, routes }) => ({
  path: kind === 'auth' ? `auth/${type}` : type,
  type,
  routes: routes.filter(({ path }) => configuredEngines.has(type) || !path.startsWith('config')),
}));

/** Setup requests that mount every engine. */
export const engineMountRequests: readonly FuzzRequest[] = [
  ...new Map(mounted.map((mount) => [mount.path, mount])).values(),
].map(({ path, type }) => ({
  operation: 'write',
  path: path.startsWith('auth/') ? `sys/${path}` : `sys/mounts/${path}`,
  data: { type, ...(type === 'kv' ? { options: { version: '1' } } : {}) },
}));

/** Generates a request for a random engine route with mostly valid fields, or for a known path with arbitrary data. */
export function generateRequest(generator: FuzzGenerator): FuzzRequest {
  if (generator.chance(0.3))
    return {
      operation: generator.pick(['read', 'write', 'write', 'list', 'scan', 'delete']),
      path: generator.pick(fuzzPaths),
      data: generateObject(generator),
    };
  const mount = generator.pick(mounted);
  const route = generator.pick(mount.routes);
  const path = route.path.replace(/:\w+\*?/g, () => generator.pick(names));
  const fields = Object.entries(route.fields).filter(
    ([name, { isRequired }]) => name !== 'type' && (isRequired || generator.chance(0.3)),
  );
  const data = Object.fromEntries(fields.map(([name, { type }]) => [name, generateFieldValue(generator, type)]));
  return { operation: route.operation, path: `${mount.path}/${path}`, data };
}

const writableFields = mounted.flatMap((mount) =>
  mount.routes
    .filter(({ operation }) => operation === 'write')
    .flatMap((route) =>
      Object.entries(route.fields)
        .filter(([name, { type }]) => !['boolean', 'integer'].includes(type) && !route.path.includes(`:${name}`))
        .map(([name, spec]) => ({ mount, route, name, spec })),
    ),
);

/**
 * Strings that, when repeated, make naive parsers and regular expressions backtrack. They form no network address, so
 * they cannot trigger outbound connections.
 */
const repeatedUnits = [
  'a',
  ' ',
  '/',
  '=',
  '0',
  '1.',
  '1s',
  'a,',
  '*a',
  '{{',
  '(',
  '"',
  '\\',
  '\n',
  'é',
  '-----BEGIN A-----',
];

/** Generates a write to a random engine route, with one field close to its maximum accepted size. */
export function generateLargeRequest(generator: FuzzGenerator): FuzzRequest {
  const { mount, route, name, spec } = generator.pick(writableFields);
  const required = Object.entries(route.fields).filter(([, { isRequired }]) => isRequired);
  const data = Object.fromEntries(required.map(([other, { type }]) => [other, generateFieldValue(generator, type)]));
  const path = `${mount.path}/${route.path.replace(/:\w+\*?/g, 'a')}`;
  return { operation: 'write', path, data: { ...data, [name]: generateLargestValue(generator, spec) } };
}

function generateLargestValue(generator: FuzzGenerator, spec: FieldSpec<unknown>): unknown {
  const unit = generator.pick(repeatedUnits);
  const count = generator.pick([1, 64, 128, 1000]);
  for (let length = 512 * 1024; length >= 64; length /= 2) {
    const text = (size: number, at: number): string => `1${unit.repeat(Math.max(0, size - 5) / unit.length)}${at}s`;
    const list = Array.from({ length: count }, (_, at) => text(length / count, at));
    const isMap = ['map', 'object', 'body'].includes(spec.type);
    const value = isMap ? Object.fromEntries(list.entries()) : spec.type === 'list' ? list : text(length, 0);
    try {
      spec.parse('field', value);
      return value;
    } catch {
      // The field rejected the value, so retry with half the size.
    }
  }
  return unit;
}

/** A small set of names, so that requests often refer to objects created by earlier ones. */
const names = ['a', 'a', 'web', 'web', 'b/c', 'default'];

function generateFieldValue(generator: FuzzGenerator, type: FieldType): unknown {
  if (generator.chance(0.15)) return generateValue(generator);
  switch (type) {
    case 'string':
      return generator.chance(0.6) ? generator.pick(names) : generator.pick(fuzzStrings);
    case 'integer':
      return generator.pick([0, 1, 2, 256, 2048, -1, 10 ** 9]);
    case 'boolean':
      return generator.chance(0.5);
    case 'duration':
      return generator.pick(['1h', '0', 60, '-1s', '9999999h']);
    case 'list':
      return generator.arrayUpTo(3, () => generator.pick(fuzzStrings));
    case 'map':
      return { a: generator.pick(fuzzStrings) };
    case 'object':
      return generateObject(generator);
    case 'bytes':
    case 'body':
      return generator.bytes(64).toString('base64');
  }
}
