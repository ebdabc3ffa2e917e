import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { testCertificate } from '../test-certificate.fixture.ts';
import { type ForwardedForConfig, type RequestOrigin, resolveRequestOrigin } from './forwarded-headers.ts';

const defaults: ForwardedForConfig = {
  authorizedCidrs: [],
  hopSkips: 0,
  rejectsUnauthorized: false,
  rejectsMissing: false,
  certificateHeader: 'client-cert',
  certificateDecoders: ['BASE64'],
};
const pem = testCertificate.cert;
const der = new X509Certificate(pem).raw;
const base64 = der.toString('base64');

function resolve(
  config: Partial<ForwardedForConfig>,
  hops: string[],
  certificates: string[] = [],
  isTrustedProxy = true,
): RequestOrigin {
  return resolveRequestOrigin({ ...defaults, ...config }, { address: '127.0.0.1', isTrustedProxy }, (name) =>
    name === 'client-cert' ? certificates : hops,
  );
}

test.each([
  [['forged, 127.0.0.6', '127.0.0.7'], 0, '127.0.0.7'],
  [['forged, 127.0.0.6', '127.0.0.7'], 1, '127.0.0.6'],
  [['127.0.0.7:80'], 0, '127.0.0.7'],
  [['[2001:DB8:0::1]:80'], 0, '2001:db8::1'],
  [['::ffff:7f00:7'], 0, '127.0.0.7'],
])("selects the client from %j with %i skips, and discards the proxy's certificate", (hops, hopSkips, address) => {
  expect(resolve({ hopSkips }, hops)).toEqual({ address, forwardedChain: [] });
});

test('ignores the headers of an untrusted source, and a certificate without X-Forwarded-For', () => {
  expect(resolve({}, ['127.0.0.7'], [base64], false)).toEqual({ address: '127.0.0.1' });
  expect(resolve({}, [], [base64])).toEqual({ address: '127.0.0.1' });
});

test.each([
  [['RFC9440'], `:${base64}:`, [der]],
  [['URL', 'BASE64'], encodeURIComponent(base64), [der]],
  [['URL', 'DER'], encodeURI(pem + pem), [der, der]],
  [['URL', 'DER'], new URLSearchParams({ '': pem }).toString().slice(1), [der]],
  [['BASE64', 'DER'], btoa(pem), [der]],
] as const)('decodes a certificate with %j', (certificateDecoders, value, chain) => {
  expect(resolve({ certificateDecoders }, ['::1'], [value]).forwardedChain).toEqual(chain);
});

test.each<[string, ...Parameters<typeof resolve>]>([
  ['missing x-forwarded-for', { rejectsMissing: true }, []],
  ['not authorized', { rejectsUnauthorized: true }, ['::1'], [], false],
  ['x_forwarded_for_hop_skips', { hopSkips: 1 }, ['::1']],
  ['must be an IP address', {}, ['127.0.0.7,']],
  ['must be an IP address', {}, ['unknown']],
  ['must have one value', {}, ['::1'], [base64, '']],
  ['cannot be decoded with BASE64', {}, ['::1'], ['(null)']],
  ['cannot be decoded with DER', { certificateDecoders: ['URL', 'DER'] }, ['::1'], ['%zz']],
])('rejects a request: %s', (message, ...args) => {
  expect(resolve(...args).error?.message).toContain(message);
});
