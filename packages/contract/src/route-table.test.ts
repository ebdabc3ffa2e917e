import { describe, expect, it } from 'vitest';
import { type Operation, createRouteFactory } from './engine.ts';
import { RouteTable } from './route-table.ts';

const route = createRouteFactory<never>();
const createRoute = (operation: Operation, path: string) =>
  route({ operation, path, summary: `${operation} ${path}`, fields: {}, handle: () => ({ reply: {} }) });

const table = new RouteTable([
  createRoute('read', ''),
  createRoute('list', 'roles'),
  createRoute('read', 'roles/:name'),
  createRoute('write', 'roles/:name'),
  createRoute('read', 'issuer/:issuer/crl'),
  createRoute('read', 'issuer/default/crl'),
  createRoute('read', 'data/:path*'),
  createRoute('list', 'data/:path*'),
  createRoute('read', 'data/fixed'),
  createRoute('delete', 'mounts/:path*'),
  createRoute('write', 'mounts/:path*/tune'),
]);

function describeMatch(operation: Operation, path: string): string {
  const lookup = table.find(operation, path);
  if (lookup.kind !== 'found') return lookup.kind;
  const parameters = Object.entries(lookup.match.parameters).map(([name, value]) => `${name}=${value}`);
  return [lookup.match.route.path, ...parameters].join(' ');
}

describe('RouteTable', () => {
  it.each([
    ['read', 'unknown', 'none'],
    ['read', 'roles/a/b', 'none'],
    ['read', 'issuer/default', 'none'],
    ['delete', 'roles/a', 'other-operations'],
    ['read', 'roles', 'other-operations'],
    ['patch', 'data/a', 'other-operations'],
    ['list', 'data/fixed', 'other-operations'],
    ['delete', 'mounts/a/tune', 'other-operations'],
  ] as const)('finds no route for %s %s: %s', (operation, path, kind) => {
    expect(describeMatch(operation, path)).toBe(kind);
  });

  it.each([
    ['read', '', ''],
    ['list', 'roles', 'roles'],
    ['list', 'roles/', 'roles'],
    ['read', 'roles/web', 'roles/:name name=web'],
    ['write', 'roles/web', 'roles/:name name=web'],
    ['read', 'roles/__proto__', 'roles/:name name=__proto__'],
    ['read', 'issuer/a/crl', 'issuer/:issuer/crl issuer=a'],
    ['read', 'data/a/b/c', 'data/:path* path=a/b/c'],
    ['write', 'mounts/a/b/tune', 'mounts/:path*/tune path=a/b'],
    ['delete', 'mounts/tune', 'mounts/:path* path=tune'],
    ['list', 'data/a/', 'data/:path* path=a'],
    ['list', 'data/', 'data/:path* path='],
    ['list', 'data', 'data/:path* path='],
  ] as const)('resolves %s %s to %s', (operation, path, expected) => {
    expect(describeMatch(operation, path)).toBe(expected.trim());
  });

  it('prefers the route with more literal segments, regardless of order', () => {
    expect(describeMatch('read', 'issuer/default/crl')).toBe('issuer/default/crl');
    expect(describeMatch('read', 'data/fixed')).toBe('data/fixed');
  });

  it('prefers the earlier of two equally specific routes', () => {
    const twice = new RouteTable([createRoute('read', ':first/x'), createRoute('read', 'x/:second')]);
    const lookup = twice.find('read', 'x/x');
    expect(lookup.kind === 'found' && lookup.match.route.path).toBe(':first/x');
  });
});
