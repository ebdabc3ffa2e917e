import type { Operation } from '@lockstep/contract/engine';
import type { FieldSpec, FieldType } from '@lockstep/contract/fields';
import * as engines from '@lockstep/server/engines';
import type { Draw } from './draw.ts';
import { anyObject, anyValue, paths, texts } from './values.ts';

/** A generated request, before it is encoded for HTTP or gRPC. */
export interface Asked {
  readonly operation: Operation;
  readonly path: string;
  readonly data: { readonly [name: string]: unknown };
}

/**
 * Engines that connect to a configured address. Their config routes are excluded, so that fuzzing causes no outbound
 * traffic.
 */
const reachingOut = new Set(['database', 'jwt', 'oidc', 'kubernetes', 'ldap']);

const mounted = Object.values(engines).map(({ class: kind, kind: type, routes }) => ({
  path: kind === 'auth' ? `auth/${type}` : type,
  type,
  routes: routes.filter(({ path }) => !reachingOut.has(type) || !path.startsWith('config')),
}));

/** Setup requests that mount every engine. */
export const mounts: readonly Asked[] = [...new Map(mounted.map((mount) => [mount.path, mount])).values()].map(
  ({ path, type }) => ({
    operation: 'write',
    path: path.startsWith('auth/') ? `sys/${path}` : `sys/mounts/${path}`,
    data: { type, ...(type === 'kv' ? { options: { version: '1' } } : {}) },
  }),
);

/** Generates a request for a random engine route with mostly valid fields, or for a known path with arbitrary data. */
export function anyRequest(draw: Draw): Asked {
  if (draw.chance(0.3))
    return {
      operation: draw.one(['read', 'write', 'write', 'list', 'scan', 'delete']),
      path: draw.one(paths),
      data: anyObject(draw),
    };
  const mount = draw.one(mounted);
  const route = draw.one(mount.routes);
  const path = route.path.replace(/:\w+\*?/g, () => draw.one(names));
  const own = Object.entries(route.fields).filter(
    ([name, { isRequired }]) => name !== 'type' && (isRequired || draw.chance(0.3)),
  );
  const data = Object.fromEntries(own.map(([name, { type }]) => [name, valueOf(draw, type)]));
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

/** Long runs of these make careless parsers and regular expressions backtrack. None forms an address. */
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
export function largeRequest(draw: Draw): Asked {
  const { mount, route, name, spec } = draw.one(writableFields);
  const required = Object.entries(route.fields).filter(([, { isRequired }]) => isRequired);
  const data = Object.fromEntries(required.map(([other, { type }]) => [other, valueOf(draw, type)]));
  const path = `${mount.path}/${route.path.replace(/:\w+\*?/g, 'a')}`;
  return { operation: 'write', path, data: { ...data, [name]: largestValue(draw, spec) } };
}

function largestValue(draw: Draw, spec: FieldSpec<unknown>): unknown {
  const unit = draw.one(repeatedUnits);
  const count = draw.one([1, 64, 128, 1000]);
  for (let length = 512 * 1024; length >= 64; length /= 2) {
    const text = (size: number, at: number): string => `1${unit.repeat(Math.max(0, size - 5) / unit.length)}${at}s`;
    const list = Array.from({ length: count }, (_, at) => text(length / count, at));
    const isMap = ['map', 'object', 'body'].includes(spec.type);
    const value = isMap ? Object.fromEntries(list.entries()) : spec.type === 'list' ? list : text(length, 0);
    try {
      spec.parse('field', value);
      return value;
    } catch {
      // Try half the size.
    }
  }
  return unit;
}

/** A small set of names, so that requests often refer to objects created by earlier ones. */
const names = ['a', 'a', 'web', 'web', 'b/c', 'default'];

function valueOf(draw: Draw, type: FieldType): unknown {
  if (draw.chance(0.15)) return anyValue(draw);
  switch (type) {
    case 'string':
      return draw.chance(0.6) ? draw.one(names) : draw.one(texts);
    case 'integer':
      return draw.one([0, 1, 2, 256, 2048, -1, 10 ** 9]);
    case 'boolean':
      return draw.chance(0.5);
    case 'duration':
      return draw.one(['1h', '0', 60, '-1s', '9999999h']);
    case 'list':
      return draw.some(3, () => draw.one(texts));
    case 'map':
      return { a: draw.one(texts) };
    case 'object':
      return anyObject(draw);
    case 'bytes':
    case 'body':
      return draw.bytes(64).toString('base64');
  }
}
