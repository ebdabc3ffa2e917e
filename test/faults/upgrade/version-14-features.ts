// The features whose facts 0.1.0-rc.2 cannot apply.
import assert from 'node:assert/strict';
import { generateKeyPairSync, sign, X509Certificate } from 'node:crypto';
import type { JsonFields, TestClient } from '../../support/test-client.ts';

const service = { owner: 'shop', runs_on: { hosts: 'new' } };
const mlDsaFile = { from: 'pki/issue/web', common_name: 'a', key_type: 'mldsa-44', format: 'pem' };
const machineKey = generateKeyPairSync('ed25519');

const requests: readonly (readonly [path: string, body: JsonFields])[] = [
  ['sys/services/relayed', { ...service, env: { DATABASE_URL: { relay: 'database/creds/orders' } } }],
  ['sys/services/tuned', { ...service, env: { JAVA_OPTS: { value: '-Xmx1g' } } }],
  ['sys/services/unbuffered', { ...service, env: { PYTHONUNBUFFERED: { value: '1' } } }],
  ['sys/services/post-quantum', { ...service, files: { 'tls.pem': mlDsaFile } }],
  ['ml-dsa/root/generate/internal', { common_name: 'Root', key_type: 'mldsa', ttl: '24h' }],
  ['ml-dsa/keys/generate/internal', { key_type: 'mldsa' }],
  ['ml-dsa/roles/web', { allow_any_name: true, key_type: 'mldsa', ttl: '1h' }],
  ['sys/enrollment-rules/new', { auth_mount: 'jwt', role: 'machines' }],
  ['sys/mounts/public-ca', { type: 'public-ca' }],
  ['sys/users/ann/reset', {}],
];

/** Creates what the features need, after `declareServices`. 0.1.0-rc.2 accepts these requests. */
export async function prepareVersion14Features(root: TestClient): Promise<void> {
  const publicKey = machineKey.publicKey.export({ type: 'spki', format: 'pem' });
  await root.write('sys/mounts/ml-dsa', { type: 'pki' });
  for (const type of ['jwt', 'userpass']) await root.write(`sys/auth/${type}`, { type });
  await root.write('auth/jwt/config', { jwt_validation_pubkeys: [publicKey], jwt_supported_algs: ['EdDSA'] });
  await root.write('auth/jwt/role/machines', { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'lockstep' });
  await root.write('auth/userpass/users/ann', { password: 'forgotten' });
}

export async function useVersion14Features(root: TestClient): Promise<void> {
  for (const [path, body] of requests) await root.write(path, body);
  const anonymous = root.with({ token: '' });

  const certificate = await root.write('ml-dsa/issue/web', { common_name: 'a' }, 'data.certificate');
  assert.match(String(new X509Certificate(certificate).publicKey.asymmetricKeyType), /^ml-dsa/);

  const secret = await root.write('sys/users/ann/reset', {}, 'data.secret');
  await anonymous.write('sys/users/ann/accept', { secret, password: 'correct-horse' });
  await root.obtainToken('auth/userpass/login/ann', { password: 'correct-horse' });

  await anonymous.write('sys/hosts/groups/new/enroll', { login: { jwt: signJwt('machine-1') } });
}

function signJwt(sub: string): string {
  const iat = Math.floor(Date.now() / 1_000);
  const claims = { sub, aud: 'lockstep', iat, exp: iat + 600 };
  const input = [{ alg: 'EdDSA' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${input}.${sign(undefined, Buffer.from(input), machineKey.privateKey).toString('base64url')}`;
}
