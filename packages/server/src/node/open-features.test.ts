import { toolsEngine } from '@lockstep/engine-transit/tools-engine';
import { expect, expectTypeOf, test } from 'vitest';
import type { Feature } from '../features/feature.ts';
import { requireRecordRules } from './open-features.ts';

const rules = {
  mount: 'service',
  afterRestore: 'reverted',
  afterPromotion: 'lost',
  afterNamespaceDeletion: 'deleted',
} as const;
type Rules = typeof rules;

test('a feature does not compile without all three answers', () => {
  expectTypeOf<{ records: [Rules] }>().toExtend<Feature>();
  expectTypeOf<{ nodeRoutes: [] }>().not.toExtend<Feature>();
  expectTypeOf<{ records: [Omit<Rules, 'afterRestore'>] }>().not.toExtend<Feature>();
  expectTypeOf<{ records: [Omit<Rules, 'afterPromotion'>] }>().not.toExtend<Feature>();
  expectTypeOf<{ records: [Omit<Rules, 'afterNamespaceDeletion'>] }>().not.toExtend<Feature>();
});

test('a feature cannot claim that a shared mount is deleted with a namespace', () => {
  expectTypeOf<{ records: [Omit<Rules, 'mount'> & { mount: 'token' }] }>().not.toExtend<Feature>();
});

test('refuses routes on a mount without record rules', () => {
  const check = (mount: 'token' | 'service') =>
    requireRecordRules({ records: [rules] }, [{ mount, engine: toolsEngine }]);
  expect(check('service')).toHaveLength(1);
  expect(() => check('token')).toThrow('needs record rules for the mount "token"');
});
