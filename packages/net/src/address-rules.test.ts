import { expect, it } from 'vitest';
import { type AddressRules, isEndpointAllowed, parseAddressRule } from './address-rules.ts';

function parseRules(allowed: readonly string[], denied: readonly string[] = []): AddressRules {
  const parse = (texts: readonly string[]) => texts.map((text) => parseAddressRule(text) ?? expect.unreachable(text));
  return { allowed: parse(allowed), denied: parse(denied) };
}

const everything = ['0.0.0.0/0', '::/0'];
const members = ['10.0.0.7', 'fd12::7', 'fe80::7%eth0'];

// biome-ignore format: one row for each group
it.each([
  '127.0.0.1', '127.255.0.9', '::1', '0:0:0:0:0:0:0:1', '0.0.0.0', '0.1.2.3', '::',
  '::ffff:127.0.0.1', '::ffff:7f00:1', '::127.0.0.1', '::ffff:0:7f00:1', '::ffff:0.0.0.0',
  '64:ff9b::7f00:1', '64:ff9b::169.254.169.254', '64:ff9b:1::1', '2002:7f00:1::', '2001:0:1::1',
  '169.254.169.254', '169.254.170.23', 'fe80::1', 'fe80::1%eth0', 'fd00:ec2::254', '168.63.129.16', '100.100.100.200',
  '224.0.0.1', '255.255.255.255', 'ff02::1',
  '10.0.0.7', '::ffff:10.0.0.7', '64:ff9b::a00:7', 'FD12:0::7',
  'localhost', '127.1', '0x7f000001', '',
])('does not allow "%s" by default', (host) => {
  expect(isEndpointAllowed(parseRules(everything), { host, port: 443 }, members)).toBe(false);
});

it.each(['10.0.0.8', '192.0.2.1', '::ffff:192.0.2.1', '64:ff9b::c000:201', '2001:db8::1', 'fd12::8'])(
  'allows %s by default',
  (host) => {
    expect(isEndpointAllowed(parseRules(everything), { host, port: 443 }, members)).toBe(true);
  },
);

it.each<[string[], string[], string, boolean]>([
  [[], [], '192.0.2.1', false],
  [['::/0'], [], '192.0.2.1', false],
  [['0.0.0.0/0'], [], '2001:db8::1', false],
  [['10.0.0.0/8'], [], '10.0.0.7', false],
  [['10.0.0.7'], [], '10.0.0.7', true],
  [['127.0.0.0/8'], [], '127.0.0.2', true],
  [['126.0.0.0/7'], [], '127.0.0.2', false],
  [['127.0.0.1:443'], [], '127.0.0.1', true],
  [['127.0.0.1:5432'], [], '127.0.0.1', false],
  [['[::1]:443'], [], '::1', true],
  [['[fd12::/16]:443'], [], 'fd12::8', true],
  [['127.0.0.1'], ['127.0.0.0/8'], '127.0.0.1', false],
  [everything, ['10.0.0.0/8'], '64:ff9b::a01:1', false],
  [everything, ['64:ff9b::/96'], '64:ff9b::a01:1', false],
  [everything, ['0.0.0.0/0:22'], '192.0.2.1', true],
  [everything, ['0.0.0.0/0:443'], '192.0.2.1', false],
])('with allowed %j and denied %j, %s on port 443 is allowed: %s', (allowed, denied, host, expected) => {
  expect(isEndpointAllowed(parseRules(allowed, denied), { host, port: 443 }, members)).toBe(expected);
});

// biome-ignore format: one row for each group
it.each([
  '', 'db.example.com', 'db.example.com:5432', '/run/postgresql', '127.1', 'fe80::1%eth0', '[::1]',
  '10.0.0.0/33', '::/129', '10.0.0.0/', '10.0.0.0/8/8', '10.0.0.1:0', '10.0.0.1:65536',
])('rejects the rule "%s"', (text) => {
  expect(parseAddressRule(text)).toBeUndefined();
});
