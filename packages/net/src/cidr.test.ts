import { expect, it } from 'vitest';
import { requireCidr } from '@lockstep/contract/cidr';
import { isSubnet, isAddressInCidrs } from './cidr.ts';

it.each([
  [['10.0.0.0/8'], '10.1.2.3', true],
  [['10.0.0.0/8'], '::ffff:10.1.2.3', true],
  [['10.0.0.0/8'], '11.1.2.3', false],
  [['192.0.2.7'], '192.0.2.7', true],
  [['192.0.2.7'], '192.0.2.8', false],
  [['2001:db8::/32'], '2001:db8::1', true],
  [['2001:db8::/32'], '10.1.2.3', false],
  [['0.0.0.0/0'], '10.1.2.3', true],
  [['0.0.0.0/0'], '2001:db8::1', false],
  [['::/0'], '2001:db8::1', true],
  [['::/0'], '10.1.2.3', false],
  [['::/0'], '::ffff:10.1.2.3', false],
  [['::ffff:10.1.2.3/64'], '10.1.2.3', false],
  [['::ffff:0:0/96'], '10.1.2.3', true],
  [['0.0.0.0/0'], 'a name', false],
  [[], '10.1.2.3', false],
])('%j contains %s: %s', (cidrs, address, within) => {
  expect(isAddressInCidrs(cidrs, address)).toBe(within);
});

it.each(['', '10.0.0.0/33', '10.0.0.0/', '10.0.0/8', '::/129', 'web', '10.0.0.0/8/8', '10.0.0.0/-1'])(
  'rejects "%s"',
  (given) => {
    expect(() => requireCidr('bound', given)).toThrow('not an IP address or CIDR block');
  },
);

it.each([
  ['10.1.0.0/16', ['10.0.0.0/8'], true],
  ['10.0.0.0/8', ['10.0.0.0/8'], true],
  ['10.0.0.0/7', ['10.0.0.0/8'], false],
  ['11.0.0.0/16', ['10.0.0.0/8', '12.0.0.0/8'], false],
  ['10.1.2.3', ['10.0.0.0/8'], true],
  ['10.0.0.0/8', ['10.0.0.0'], false],
  ['2001:db8::/48', ['10.0.0.0/8', '2001:db8::/32'], true],
  ['::ffff:10.0.0.0/96', ['10.0.0.0/8'], false],
])('%s is a subnet of %j: %s', (cidr, parents, within) => {
  expect(isSubnet(cidr, parents)).toBe(within);
});
