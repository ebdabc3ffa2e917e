import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { defineHttp, post } from '../http-operation.ts';
import { getText, type MeasuredServer, policyName } from '../measured-server.ts';
import type { Operation } from '../operation.ts';
import { mountCa } from './pki.ts';

const role = { token_policies: [policyName], token_ttl: '1h' };
const password = 'the password of a user';
const expect = '"client_token"';

export const loginOperations: readonly Operation[] = [
  defineHttp({
    name: 'login-approle',
    count: 250,
    setUp: mountAppRole,
    request: (_, ids) => post('auth/approle/login', ids, ''),
    expect,
  }),
  defineHttp({
    name: 'login-approle-secret-id',
    count: 250,
    setUp: mountAppRole,
    request: () => post('auth/approle/role/app/secret-id'),
    expect: '"secret_id"',
  }),
  defineHttp({
    name: 'login-userpass',
    count: 10,
    setUp: mountUserpass,
    request: () => post('auth/userpass/login/user', { password }, ''),
    expect,
  }),
  defineHttp({
    name: 'login-jwt',
    count: 250,
    setUp: mountJwt,
    request: (n, jwts) => post('auth/jwt/login', { role: 'app', jwt: jwts[n] ?? '' }, ''),
    expect,
  }),
  defineHttp({
    name: 'login-cert',
    count: 250,
    setUp: mountCert,
    getClientCertificate: (certificate) => certificate,
    request: () => post('auth/cert/login', { name: 'app' }, ''),
    expect,
  }),
];

async function mountAppRole(server: MeasuredServer): Promise<{ readonly role_id: string; readonly secret_id: string }> {
  await server.write('sys/auth/approle', { type: 'approle' });
  await server.write('auth/approle/role/app', role);
  return {
    role_id: getText(await server.request('GET', 'auth/approle/role/app/role-id'), 'role_id'),
    secret_id: getText(await server.write('auth/approle/role/app/secret-id'), 'secret_id'),
  };
}

async function mountUserpass(server: MeasuredServer): Promise<void> {
  await server.write('sys/auth/userpass', { type: 'userpass' });
  await server.write('auth/userpass/users/user', { ...role, password });
}

/** Returns a different RS256 token for each login. */
async function mountJwt(server: MeasuredServer, total: number): Promise<readonly string[]> {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  await server.write('sys/auth/jwt', { type: 'jwt' });
  await server.write('auth/jwt/config', {
    jwt_validation_pubkeys: [publicKey.export({ type: 'spki', format: 'pem' }).toString()],
  });
  await server.write('auth/jwt/role/app', {
    ...role,
    role_type: 'jwt',
    user_claim: 'sub',
    bound_subject: 'app',
    bound_audiences: ['operations'],
  });
  const iat = Math.floor(Date.now() / 1_000);
  return Array.from({ length: total }, (_, n) =>
    signJwt({ sub: 'app', aud: 'operations', jti: String(n), iat, exp: iat + 3_600 }, privateKey),
  );
}

function signJwt(claims: object, key: KeyObject): string {
  const signed = [{ alg: 'RS256', typ: 'JWT' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${signed}.${sign('sha256', Buffer.from(signed), key).toString('base64url')}`;
}

async function mountCert(server: MeasuredServer): Promise<{ readonly cert: string; readonly key: string }> {
  await mountCa(server, 'pki-clients');
  const issued = await server.write('pki-clients/issue/leaf', { common_name: 'app.example.com' });
  await server.write('sys/auth/cert', { type: 'cert' });
  await server.write('auth/cert/certs/app', { ...role, certificate: getText(issued, 'issuing_ca') });
  return { cert: getText(issued, 'certificate'), key: getText(issued, 'private_key') };
}
