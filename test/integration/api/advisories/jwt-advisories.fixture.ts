import { createHmac, generateKeyPairSync, sign } from 'node:crypto';
import type { TestClient } from '../../../support/test-client.ts';
import { type AdvisoryTestCase, generateUniqueName } from './advisory-case.fixture.ts';

const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();

const encodeSegment = (value: unknown): string =>
  Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)).toString('base64url');

function signJwt(header: object, claims: unknown): string {
  const signingInput = `${encodeSegment({ alg: 'ES256', ...header })}.${encodeSegment(claims)}`;
  return `${signingInput}.${sign('sha256', Buffer.from(signingInput), { key: privateKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}

const seconds = Math.floor(Date.now() / 1_000);
const claims = { sub: 'ann', aud: 'lockstep', iat: seconds, exp: seconds + 3_600 };
const validJwt = signJwt({}, claims);
const [goodHeader = '', goodClaims = '', goodSignature = ''] = validJwt.split('.');
const hs256SigningInput = `${encodeSegment({ alg: 'HS256' })}.${goodClaims}`;

async function mountJwtAuth(target: TestClient, role: object): Promise<(jwt: string) => Promise<number>> {
  const mount = generateUniqueName('signed');
  await target.write(`sys/auth/${mount}`, { type: 'jwt' });
  await target.write(`auth/${mount}/config`, { jwt_validation_pubkeys: pem });
  const defaults = { role_type: 'jwt', user_claim: 'sub', bound_subject: 'ann' };
  await target.write(`auth/${mount}/role/web`, { ...defaults, ...role });
  return async (jwt) => await target.status('POST', `auth/${mount}/login`, { token: '', body: { role: 'web', jwt } });
}

/** Regression tests for published vulnerabilities in JWT login. */
export const jwtAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'rejects forged and malformed JWTs (CVE-2020-16250, B67)',
    run: async (target) => {
      const logIn = await mountJwtAuth(target, { bound_audiences: 'lockstep' });
      const tokens = [
        `${encodeSegment({ alg: 'none' })}.${goodClaims}.`,
        `${hs256SigningInput}.${createHmac('sha256', pem).update(hs256SigningInput).digest('base64url')}`,
        `${goodHeader}.${goodClaims}.${Buffer.alloc(64).toString('base64url')}`,
        signJwt({ crit: ['exp'] }, claims),
        signJwt({ b64: false, crit: ['b64'] }, claims),
        `${validJwt}.x.y`,
        `${goodHeader}.${goodClaims}.${goodSignature}=\n`,
        signJwt({}, { ...claims, more: 'x'.repeat(100_000) }),
        `${encodeSegment({ alg: 'ES256', jwk: publicKey.export({ format: 'jwk' }) })}.${encodeSegment({ ...claims, sub: 'bob' })}.${goodSignature}`,
      ];
      const statuses = await Promise.all(tokens.map(logIn));
      return [statuses.filter((status) => status < 400 || status >= 500), await logIn(validJwt)];
    },
    expected: [[], 200],
  },
  {
    name: 'rejects duplicate claims and claim names in the wrong case (CVE-2026-19194)',
    run: async (target) => {
      const logIn = await mountJwtAuth(target, { bound_audiences: 'lockstep' });
      const duplicateClaims = `{"sub":"bob",${JSON.stringify(claims).slice(1)}`;
      const { sub, ...others } = claims;
      return [await logIn(signJwt({}, duplicateClaims)), await logIn(signJwt({}, { ...others, SUB: sub }))];
    },
    expected: [400, 400],
  },
  {
    name: 'requires an audience that is bound to the role (CVE-2024-5798)',
    run: async (target) => {
      const bound = await mountJwtAuth(target, { bound_audiences: 'lockstep' });
      const unbound = await mountJwtAuth(target, {});
      const audiences = ['lockstep', ['lockstep'], ['other', 'lockstep'], ['other'], [], { lockstep: 1 }, 'lock'];
      const canLogIn = async (logIn: typeof bound, aud: unknown): Promise<boolean> =>
        (await logIn(signJwt({}, { ...claims, aud }))) === 200;
      return [
        await Promise.all(audiences.map((aud) => canLogIn(bound, aud))),
        await Promise.all(audiences.slice(0, 2).map((aud) => canLogIn(unbound, aud))),
      ];
    },
    expected: [
      [true, true, true, false, false, false, false],
      [false, false],
    ],
  },
];
