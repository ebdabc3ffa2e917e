import { expect, test } from 'vitest';
import { getServiceDefaults } from './service-defaults.ts';

const job = { github: { repository: 'acme/shop', branch: 'main' } };

test.for([
  [undefined, { hosts: 'shop-dev' }],
  [[job, { hosts: ['web', 'shop-dev'] }], { hosts: 'shop-dev' }],
  [[job], job],
  [[{ kubernetes: 'shop/*', mount: 'eu' }], { kubernetes: 'shop/shop-dev-api', mount: 'eu' }],
  [[{ kubernetes: 'shop-*' }], undefined],
  [[{ hosts: ['web', 'edge'] }], undefined],
  [[job, { hosts: 'web' }], undefined],
  [[], undefined],
] as const)('gives a service in an environment with the places %j the place %j', ([places, expected]) => {
  expect(getServiceDefaults('shop-dev-api', 'shop-dev', places)).toEqual({ owner: 'shop-dev', runs_on: expected });
});
