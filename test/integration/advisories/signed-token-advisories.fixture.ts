import { createHmac, generateKeyPairSync, sign } from 'node:crypto';
import type { Advisory, Place } from './place.fixture.ts';

const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();

const part = (value: unknown): string =>
  Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)).toString('base64url');

function signed(header: object, claims: unknown): string {
  const said = `${part({ alg: 'ES256', ...header })}.${part(claims)}`;
  return `${said}.${sign('sha256', Buffer.from(said), { key: privateKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}

const seconds = Math.floor(Date.now() / 1_000);
const claims = { sub: 'ann', aud: 'lockstep', iat: seconds, exp: seconds + 3_600 };
const good = signed({}, claims);
const [goodHeader = '', goodClaims = '', goodSignature = ''] = good.split('.');
const sharedSecret = `${part({ alg: 'HS256' })}.${goodClaims}`;

async function mountWith(place: Place, role: object): Promise<(jwt: string) => Promise<number>> {
  const mount = place.fresh('signed');
  await place.must('POST', `sys/auth/${mount}`, { type: 'jwt' });
  await place.must('POST', `auth/${mount}/config`, { jwt_validation_pubkeys: pem });
  const usual = { role_type: 'jwt', user_claim: 'sub', bound_subject: 'ann' };
  await place.must('POST', `auth/${mount}/role/web`, { ...usual, ...role });
  return async (jwt) => await place.status('POST', `auth/${mount}/login`, { token: '', body: { role: 'web', jwt } });
}

/** Advisories for JWT login. */
export const signedTokenAdvisories: readonly Advisory[] = [
  {
    name: 'rejects forged and malformed JWTs (CVE-2020-16250, B67)',
    outcome: async (place) => {
      const logIn = await mountWith(place, { bound_audiences: 'lockstep' });
      const tokens = [
        `${part({ alg: 'none' })}.${goodClaims}.`,
        `${sharedSecret}.${createHmac('sha256', pem).update(sharedSecret).digest('base64url')}`,
        `${goodHeader}.${goodClaims}.${Buffer.alloc(64).toString('base64url')}`,
        signed({ crit: ['exp'] }, claims),
        signed({ b64: false, crit: ['b64'] }, claims),
        `${good}.x.y`,
        `${goodHeader}.${goodClaims}.${goodSignature}=\n`,
        signed({}, { ...claims, more: 'x'.repeat(100_000) }),
        `${part({ alg: 'ES256', jwk: publicKey.export({ format: 'jwk' }) })}.${part({ ...claims, sub: 'bob' })}.${goodSignature}`,
      ];
      const statuses = await Promise.all(tokens.map(logIn));
      return [statuses.filter((status) => status < 400 || status >= 500), await logIn(good)];
    },
    expected: [[], 200],
  },
  {
    name: 'rejects duplicate claims and claim names in the wrong case (CVE-2026-19194)',
    outcome: async (place) => {
      const logIn = await mountWith(place, { bound_audiences: 'lockstep' });
      const twice = `{"sub":"bob",${JSON.stringify(claims).slice(1)}`;
      const { sub, ...others } = claims;
      return [await logIn(signed({}, twice)), await logIn(signed({}, { ...others, SUB: sub }))];
    },
    expected: [400, 400],
  },
  {
    name: 'requires an audience that is bound to the role (CVE-2024-5798)',
    outcome: async (place) => {
      const [bound, unbound] = [await mountWith(place, { bound_audiences: 'lockstep' }), await mountWith(place, {})];
      const audiences = ['lockstep', ['lockstep'], ['other', 'lockstep'], ['other'], [], { lockstep: 1 }, 'lock'];
      const isIn = async (logIn: typeof bound, aud: unknown): Promise<boolean> =>
        (await logIn(signed({}, { ...claims, aud }))) === 200;
      return [
        await Promise.all(audiences.map((aud) => isIn(bound, aud))),
        await Promise.all(audiences.slice(0, 2).map((aud) => isIn(unbound, aud))),
      ];
    },
    expected: [
      [true, true, true, false, false, false, false],
      [false, false],
    ],
  },
];
