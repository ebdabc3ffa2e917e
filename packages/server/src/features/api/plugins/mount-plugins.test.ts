import { expect, it } from 'vitest';
import { requireRoomForPluginMount } from './mount-plugins.ts';

const repeat = (tenant: string | undefined, count: number): readonly (string | undefined)[] =>
  Array.from({ length: count }, () => tenant);

it('leaves plugin mounts to other tenants and to the root namespace', () => {
  const tenants = ['a', 'b', 'c'].flatMap((tenant) => repeat(tenant, 30));
  expect(() => requireRoomForPluginMount(repeat('a', 30), 'a')).toThrow('at most 30');
  expect(() => requireRoomForPluginMount(repeat('a', 30), 'b')).not.toThrow();
  expect(() => requireRoomForPluginMount(tenants, 'd')).toThrow('at most 90');
  expect(() => requireRoomForPluginMount(tenants, undefined)).not.toThrow();
  expect(() => requireRoomForPluginMount(repeat(undefined, 100), undefined)).toThrow('at most 100');
});
