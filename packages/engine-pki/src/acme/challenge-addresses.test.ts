import { expect, test } from 'vitest';
import { type AcmeConfig, acmeConfigCodec } from '../facts.generated.ts';
import { isAllowedAddress } from './challenge-addresses.ts';

test.each<[Partial<AcmeConfig>, string, boolean]>([
  [{}, '127.0.0.1', false],
  [{ permittedRanges: ['127.0.0.1'] }, '127.0.0.1', true],
  [{ permittedRanges: ['127.0.0.1'] }, '192.0.2.1', false],
  [{ permittedRanges: ['127.1.0.1/16'] }, '127.1.2.3', true],
  [{ permittedRanges: ['127.0.0.0/8'], excludedRanges: ['127.0.0.2'] }, '127.0.0.2', false],
  [{ permittedRanges: ['127.0.0.0/8'], challengeNetworks: ['127.1.0.0/16'] }, '127.0.0.1', false],
  [{ permittedRanges: ['127.1.0.0/16'], challengeNetworks: ['127.0.0.0/8'] }, '127.0.0.1', false],
  [{ excludedRanges: ['192.0.2.0/24'] }, '::ffff:192.0.2.1', false],
  [{ excludedRanges: ['192.0.2.0/24'] }, '198.51.100.1', true],
  [{ excludedRanges: ['192.0.2.0/24'] }, '127.0.0.1', false],
])('with %j, a challenge may connect to %s: %s', (config, address, isAllowed) => {
  expect(isAllowedAddress(address, { ...acmeConfigCodec.initial, ...config })).toBe(isAllowed);
});
