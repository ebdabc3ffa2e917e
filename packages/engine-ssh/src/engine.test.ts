import { randomBytes } from 'node:crypto';
import type { Operation } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { buildSlowDsaPrivateKey } from '@lockstep/x509/hostile-keys.fixture';
import { expect, it, test } from 'vitest';
import { ssh } from './engine.ts';
import { issuersPerMountMax } from './issuers.ts';
import { principalsPerCertificateMax, certificateOptionsMax } from './sign-key.ts';

type Body = { readonly [name: string]: unknown };
const ed25519 = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIMbp2KYxhKy7vcGEsFzukco7hIFy2cjHcfr6316Yyy0E ada@example.com';
const users = { key_type: 'ca', allow_user_certificates: true, allowed_users: 'ada,grace', default_user: 'ada' };

async function mount(role: Body = {}): Promise<EngineHarness> {
  const engine = tryEngine(ssh, { random: randomBytes });
  await engine.request('write', 'config/ca', { key_type: 'ed25519' });
  await engine.request('write', 'roles/people', { ...users, ...role });
  await engine.request('write', 'roles/hosts', {
    key_type: 'otp',
    default_user: 'ada',
    cidr_list: '10.0.0.0/8,fd00::/8',
  });
  return engine;
}

const names = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `n${at}`);

it.each<[Operation, string, Body, string]>([
  ['write', 'config/ca', { key_type: 'dsa' }, 'unknown ssh key pair algorithm: dsa'],
  ['write', 'config/ca', { key_type: 'rsa', key_bits: 1024 }, 'refusing to generate weak rsa key'],
  ['write', 'config/ca', { key_type: 'rsa', key_bits: 2500 }, 'key_bits must be one of 2048, 3072, 4096'],
  ['write', 'config/ca', { private_key: 'x' }, 'only one of public_key and private_key set'],
  ['write', 'config/ca', { generate_signing_key: false }, 'missing public_key'],
  ['write', 'config/ca', { private_key: 'x', public_key: ed25519 }, 'private_key must be a private key in PEM'],
  [
    'write',
    'config/ca',
    {
      private_key: '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEA\n-----END OPENSSH PRIVATE KEY-----',
      public_key: ed25519,
    },
    'private_key is truncated',
  ],
  ['write', 'issuers/import/default', { key_type: 'ed25519' }, "reserved keyword 'default'"],
  ['read', 'issuer/none', {}, 'unable to find issuer for reference: none'],
  ['write', 'roles/new', {}, 'missing key type'],
  ['write', 'roles/new', { key_type: 'dynamic' }, 'no longer supported'],
  ['write', 'roles/new', { key_type: 'ca' }, "Either 'allow_user_certificates' or"],
  ['write', 'roles/new', { key_type: 'otp' }, 'missing default user'],
  [
    'write',
    'roles/new',
    { ...users, allowed_users: '{{me}}', allowed_users_template: true },
    'which is not an identity attribute',
  ],
  ['write', 'roles/new', { ...users, algorithm_signer: 'x' }, 'unknown algorithm signer "x"'],
  ['write', 'roles/new', { ...users, ttl: '2h', max_ttl: '1h' }, '"ttl" value must be less than "max_ttl"'],
  ['write', 'roles/new', { ...users, cidr_list: '10.0.0.0/33' }, 'invalid CIDR address: 10.0.0.0/33'],
  ['write', 'roles/new', { ...users, allowed_user_key_lengths: { rsa: 'x' } }, 'allowed_user_key_lengths.rsa must be'],
  ['write', 'sign/none', { public_key: ed25519 }, 'Unknown role: none'],
  ['write', 'sign/people', {}, 'missing public_key'],
  ['write', 'sign/people', { public_key: 'ssh-ed25519 !' }, 'failed to parse public_key as SSH key'],
  ['write', 'sign/people', { public_key: ed25519.replace('ssh-ed25519', 'ssh-rsa') }, 'algorithm name does not match'],
  ['write', 'sign/people', { public_key: `ssh-ed25519 ${'AAAAC3NzaC1lZDI1NTE5AAAA'}` }, 'public_key is truncated'],
  ['write', 'sign/people', { public_key: ed25519, cert_type: 'x' }, "cert_type must be either 'user' or 'host'"],
  ['write', 'sign/people', { public_key: ed25519, cert_type: 'host' }, "cert_type 'host' is not allowed by role"],
  ['write', 'sign/people', { public_key: ed25519, valid_principals: 'root' }, 'root is not a valid value'],
  ['write', 'sign/people', { public_key: ed25519, valid_principals: '' }, 'refusing to issue unsafe'],
  [
    'write',
    'sign/people',
    { public_key: ed25519, valid_principals: names(principalsPerCertificateMax + 1).join(',') },
    `valid_principals must have at most ${principalsPerCertificateMax}`,
  ],
  ['write', 'sign/people', { public_key: ed25519, ttl: '9000h' }, 'ttl is larger than maximum allowed 2764800'],
  ['write', 'sign/people', { public_key: ed25519, key_id: 'x' }, 'setting key_id is not allowed by role'],
  ['write', 'sign/people', { public_key: ed25519, extensions: { 'permit-x': '' } }, 'are not on allowed list'],
  [
    'write',
    'sign/people',
    {
      public_key: ed25519,
      critical_options: Object.fromEntries(names(certificateOptionsMax + 1).map((name) => [name, ''])),
    },
    `there may be at most ${certificateOptionsMax}`,
  ],
  ['write', 'issue/people', { key_type: 'dsa' }, 'unknown ssh key pair algorithm: dsa'],
  ['write', 'creds/hosts', {}, 'Missing ip'],
  ['write', 'creds/hosts', { ip: 'a' }, 'Invalid IP "a"'],
  ['write', 'creds/hosts', { ip: '11.1.1.1' }, 'IP does not belong to role'],
  ['write', 'creds/hosts', { ip: '10.1.1.1', username: 'root' }, 'Username is not present'],
  ['write', 'creds/people', { ip: '10.1.1.1' }, 'IP does not belong to role'],
  ['write', 'verify', { otp: 'x' }, 'OTP not found'],
  ['write', 'config/zeroaddress', { roles: ['people'] }, 'does not exist for OTP'],
])('rejects %s %s %j without changing state: %s', async (operation, path, body, expectedMessage) => {
  const engine = await mount();
  const before = engine.state.entries();
  const refused = { code: 'invalid-input', message: expect.stringContaining(expectedMessage) };
  await expect(engine.request(operation, path, body)).rejects.toMatchObject(refused);
  expect(engine.state.entries()).toEqual(before);
});

test('rejects a key type that is not in allowed_user_key_lengths', async () => {
  const engine = await mount({ allowed_user_key_lengths: { rsa: [3072, 4096], ec: 0 } });
  await expect(engine.request('write', 'sign/people', { public_key: ed25519 })).rejects.toThrow(
    'key of type ed25519 is not allowed',
  );
});

test('accepts a one-time password only once and invalidates it when its lease is revoked', async () => {
  const engine = await mount();
  const { data } = await engine.request('write', 'creds/hosts', { ip: 'fd00::1' });
  expect(
    JSON.stringify(engine.state.entries().map(([key, value]) => [key, Buffer.from(value).toString()])),
  ).not.toContain(data?.['key']);
  const use = { otp: data?.['key'] };
  expect((await engine.request('write', 'verify', use)).data).toEqual({
    ip: 'fd00::1',
    role_name: 'hosts',
    username: 'ada',
  });
  await expect(engine.request('write', 'verify', use)).rejects.toThrow('OTP not found');
  const unused = await engine.request('write', 'creds/hosts', { ip: '10.1.1.1' });
  for (const lease of engine.leases()) await engine.revoke(lease);
  await expect(engine.request('write', 'verify', { otp: unused.data?.['key'] })).rejects.toThrow('OTP not found');
});

test('looks up roles by IP address, including zero-address roles', async () => {
  const engine = await mount();
  const roles = async (ip: string): Promise<unknown> =>
    (await engine.request('write', 'lookup', { ip })).data?.['roles'];
  expect(await roles('10.1.1.1')).toEqual(['hosts']);
  expect(await roles('192.168.1.1')).toBeNull();
  await engine.request('write', 'config/zeroaddress', { roles: 'hosts' });
  expect(await roles('192.168.1.1')).toEqual(['hosts']);
  await engine.request('delete', 'config/zeroaddress');
  expect(await roles('192.168.1.1')).toBeNull();
});

test('manages named and default issuers and enforces the issuer limit', async () => {
  const engine = await mount();
  const write = async (path: string, body: Body): Promise<JsonObject> =>
    (await engine.request('write', path, body)).data ?? {};
  const { issuer_id: second } = await write('issuers/import/second', { key_type: 'ed25519' });
  await expect(write('issuers/import/second', { key_type: 'ed25519' })).rejects.toThrow('issuer name already in use');
  const { issuer_id: first } = (await engine.request('read', 'issuer/default')).data ?? {};
  expect(first).not.toBe(second);
  await engine.request('write', 'roles/people', { ...users, issuer_ref: 'second' });
  expect(await write('sign/people', { public_key: ed25519 })).toMatchObject({ issuer_id: second });
  await write('config/issuers', { default: 'second' });
  expect((await engine.request('read', 'config/issuers')).data).toEqual({ default: second });
  for (let count = 2; count < issuersPerMountMax; count++) await write('issuers/import', { key_type: 'ed25519' });
  await expect(write('issuers/import', { key_type: 'ed25519' })).rejects.toThrow(
    `at most ${issuersPerMountMax} issuers`,
  );
  await engine.request('delete', 'issuer/second');
  await expect(engine.request('read', 'config/ca')).rejects.toThrow('no default issuer currently configured');
});

test('rejects a DSA private key before parsing it', async () => {
  const body = { private_key: buildSlowDsaPrivateKey(1500), public_key: ed25519 };
  await expect(tryEngine(ssh, { random: randomBytes }).request('write', 'config/ca', body)).rejects.toThrow(
    'unsupported algorithm',
  );
});
