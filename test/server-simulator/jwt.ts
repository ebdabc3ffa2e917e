// Signs and verifies JWTs (RFC 7519) without the server's libraries.
import { createPublicKey, generateKeyPairSync, type KeyObject, sign, verify } from 'node:crypto';
import type { Response } from './client.ts';
import { anonymous, type World } from './world.ts';

export interface JwtLogin {
  readonly accessor: string;
  /** `claims` replace those of a valid JWT. The token lasts for a day. */
  readonly logIn: (sub: string, claims?: object, key?: KeyObject) => Promise<Response>;
}

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
const decode = (part = '') => JSON.parse(Buffer.from(part, 'base64url').toString());

/** Enables a JWT mount whose tokens have the policy with the mount's name. */
export async function createJwtLogin(world: World, mount: string): Promise<JwtLogin> {
  const { call, read, write } = world;
  const issuer = createJwtIssuer(world);
  await write(`sys/auth/${mount}`, { type: 'jwt' });
  await write(`auth/${mount}/config`, issuer.config);
  await write(`auth/${mount}/role/web`, { ...issuer.role, token_policies: mount, token_ttl: '24h' });
  return {
    accessor: (await read<{ accessor: string }>(`sys/auth/${mount}`)).data.accessor,
    logIn: (...args) => call('write', `auth/${mount}/login`, { role: 'web', jwt: issuer.sign(...args) }, anonymous),
  };
}

type JwtIssuer = Record<'config' | 'role', object> & { sign: (...args: Parameters<JwtLogin['logIn']>) => string };

/** Returns a function that signs JWTs, with the settings of a mount and a role that accept them. */
export function createJwtIssuer({ cluster }: World, alg: 'EdDSA' | 'ES256' = 'EdDSA'): JwtIssuer {
  const { publicKey, privateKey } =
    alg === 'EdDSA' ? generateKeyPairSync('ed25519') : generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pem = publicKey.export({ type: 'spki', format: 'pem' });
  const bound_claims = { team: 'web', ref: 'main' };
  return {
    config: { jwt_validation_pubkeys: [pem], jwt_supported_algs: alg, bound_issuer: 'issuer' },
    role: { role_type: 'jwt', user_claim: 'sub', groups_claim: 'groups', bound_audiences: 'api', bound_claims },
    sign: (sub, claims, key = privateKey) => {
      const iat = Math.floor(cluster.wallMs / 1_000) - 600;
      const valid = { sub, iat, exp: iat + 1e6, iss: 'issuer', aud: 'api', ...bound_claims, groups: [] };
      const signed = `${encode({ alg })}.${encode({ ...valid, ...claims })}`;
      return `${signed}.${sign(null, Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
    },
  };
}

/** Reports a JWT that the JWKS does not verify, or that lacks a claim of `expected`. The claim `ttl` is `exp - iat`. */
export function checkJwt({ fail }: World, jwt: string, jwks: Response, expected: object): void {
  const [header, payload, signature = ''] = jwt.split('.');
  const { kid, alg } = decode(header);
  const claims = decode(payload);
  const keys: readonly { kid: string; alg: string; d?: string }[] = JSON.parse(jwks.body.toString()).keys;
  if (keys.some(({ d }) => d !== undefined)) fail('jwt/private-key-published');
  const jwk = keys.find((one) => one.kid === kid && one.alg === alg);
  if (jwk === undefined) return fail('jwt/key-not-published', `${alg} ${kid}`);
  const key = { key: createPublicKey({ key: jwk, format: 'jwk' }), dsaEncoding: 'ieee-p1363' } as const;
  const digest = alg === 'EdDSA' ? null : `sha${alg.slice(2)}`;
  if (!verify(digest, Buffer.from(`${header}.${payload}`), key, Buffer.from(signature, 'base64url')))
    fail('jwt/signature');
  for (const [name, value] of Object.entries(expected))
    if ({ ...claims, ttl: claims.exp - claims.iat }[name] !== value) fail(`jwt/${name}`, JSON.stringify(claims));
}
