import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { expect, it } from 'vitest';
import { jwksCacheTtlMs } from '../signed-token/limits.ts';
import { jwt } from './engine.ts';

const url = 'https://issuer.test';
const [first, second] = [await generateKeyPair('ES256'), await generateKeyPair('ES256')];

/** Creates a JWT mount and a fake issuer. Logs in once, so that the mount caches the issuer's first signing key. */
async function setUp(config: { readonly [field: string]: string }) {
  const published = { issuer: url, jwks_uri: `${url}/keys`, keys: [await exportJWK(first.publicKey)] };
  const mount = tryEngine(jwt, { random: randomBytes, fetch: () => Promise.resolve(Response.json(published)) });
  await mount.request('write', 'config', config);
  await mount.request('write', 'role/a', { role_type: 'jwt', user_claim: 'sub', bound_subject: 'ann' });
  const logIn = async ({ privateKey } = first) => {
    const token = new SignJWT({ sub: 'ann', iss: published.issuer, iat: mount.nowMs() / 1000 });
    return await mount.logIn('login', {
      role: 'a',
      jwt: await token.setProtectedHeader({ alg: 'ES256' }).sign(privateKey),
    });
  };
  await logIn();
  return { mount, published, logIn };
}

it.each(['jwks_url', 'oidc_discovery_url'])('rewriting the same %s discards cached keys', async (field) => {
  const { mount, published, logIn } = await setUp({ [field]: url });
  published.keys = [await exportJWK(second.publicKey)];
  await logIn(first);
  await mount.request('write', 'config', { [field]: url });
  await expect(logIn(first)).rejects.toThrow('no known key');
  await logIn(second);
});

it('an empty key set withdraws all keys', async () => {
  const { mount, published, logIn } = await setUp({ jwks_url: url });
  published.keys = [];
  mount.advance(jwksCacheTtlMs);
  await expect(logIn()).rejects.toThrow('no known key');
});

it('rejects a provider whose issuer changes', async () => {
  const { mount, published, logIn } = await setUp({ oidc_discovery_url: url });
  published.issuer = 'https://other.test';
  mount.advance(jwksCacheTtlMs);
  await expect(logIn()).rejects.toThrow('reports a different issuer: https://other.test');
});
