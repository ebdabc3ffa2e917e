import { defineRoutes, noFacts } from '@lockstep/contract/built-in-route';
import { policyEngine } from '@lockstep/policy/engine';
import { expect, expectTypeOf, test } from 'vitest';
import { serviceEngine } from '../apply/services/engine.ts';
import type { Feature, RouteSet } from '../features/feature.ts';
import { requireRecordRules } from './open-features.ts';

const rules = {
  mount: 'service',
  afterRestore: 'reverted',
  afterPromotion: 'lost',
  afterNamespaceDeletion: 'deleted',
} as const;
type Rules = typeof rules;
const readOnly = defineRoutes({ kind: 'reports', description: 'reports', facts: noFacts, routes: [] });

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
  const check = (mount: 'token' | 'service') => requireRecordRules({ records: [rules] }, [{ mount, engine: readOnly }]);
  expect(check('service')).toHaveLength(1);
  expect(() => check('token')).toThrow('needs record rules for the mount "token"');
});

test("refuses routes whose facts the mount's engine does not apply", () => {
  const check = (set: RouteSet) => () => requireRecordRules({ records: [rules] }, [set]);
  expect(check({ mount: 'service', engine: serviceEngine })).not.toThrow();
  expect(check({ engine: readOnly })).not.toThrow();
  expect(check({ mount: 'service', engine: policyEngine })).toThrow('needs the mount whose engine applies its facts');
  expect(check({ engine: serviceEngine })).toThrow('needs the mount whose engine applies its facts');
});
