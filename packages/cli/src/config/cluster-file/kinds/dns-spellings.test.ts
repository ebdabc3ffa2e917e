import { expect, test } from 'vitest';
import { normalizeDnsFields } from './dns-spellings.ts';

test.each([
  [{ tsig_name: 'Acme.test.', server: 'NS.test' }, { tsig_secret_set: true }, { tsig_name: 'acme.test' }],
  [{ allowed_domains: ['Shop.test.'] }, { allowed_cname_domains: [] }, { allowed_domains: ['shop.test'] }],
  [{ names: 'A.test., B.test.' }, { pending_revocations: [] }, { names: 'a.test,b.test' }],
  // A PKI role keeps its spelling.
  [{ allowed_domains: ['Shop.test.'] }, { allowed_domains: [] }, {}],
])('compares %j with %j as %j', (declared, current, expected) => {
  expect(normalizeDnsFields(declared, current)).toEqual(expected);
});
