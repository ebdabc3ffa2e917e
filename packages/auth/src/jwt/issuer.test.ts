import { randomBytes } from 'node:crypto';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import type { OutboundRequest } from '@lockstep/contract/outbound-request';
import { tryEngine } from '@lockstep/contract/try-engine';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { describe, expect, it } from 'vitest';
import { jwksCacheTtlMs } from '../signed-token/limits.ts';
import { certificate } from '../signed-token/tls-server.fixture.ts';
import { jwt } from './engine.ts';

const url = 'https://issuer.test';
const first = await generateKeyPair('ES256');
const second = await generateKeyPair('ES256');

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

it('a rewind does not extend the cache of keys', async () => {
  const { mount, published, logIn } = await setUp({ jwks_url: url });
  published.keys = [];
  mount.rewind(jwksCacheTtlMs);
  mount.advance(jwksCacheTtlMs);
  await expect(logIn()).rejects.toThrow('no known key');
});

it('rejects a provider whose issuer changes', async () => {
  const { mount, published, logIn } = await setUp({ oidc_discovery_url: url });
  published.issuer = 'https://other.test';
  mount.advance(jwksCacheTtlMs);
  await expect(logIn()).rejects.toThrow('reports a different issuer: https://other.test');
});

describe('jwks_pairs', () => {
  const jwks_pairs = [{ jwks_url: `${url}/first` }, { jwks_url: `${url}/second`, jwks_ca_pem: certificate }];

  async function setUpPairs(config: object = {}) {
    const down = new Set<string>();
    const fetch = async (target: string, init?: OutboundRequest): Promise<Response> => {
      const isSecond = target.endsWith('second');
      if (down.has(target) || (init?.ca === certificate) !== isSecond) return new Response(null, { status: 500 });
      return Response.json({ keys: [await exportJWK((isSecond ? second : first).publicKey)] });
    };
    const mount = tryEngine(jwt, { random: randomBytes, fetch });
    await mount.request('write', 'config', { jwks_pairs, ...config });
    await mount.request('write', 'role/a', {
      role_type: 'jwt',
      user_claim: 'sub',
      bound_subject: 'ann',
      groups_claim: 'groups',
    });
    const logIn = async ({ privateKey } = first) => {
      const token = new SignJWT({ sub: 'ann', groups: 'a b,c', iat: mount.nowMs() / 1000 });
      return await mount.logIn('login', {
        role: 'a',
        jwt: await token.setProtectedHeader({ alg: 'ES256' }).sign(privateKey),
      });
    };
    return { mount, down, logIn };
  }

  it('accepts a key of any set and no other, and reads back as written', async () => {
    const { mount, logIn } = await setUpPairs();
    expect((await mount.request('read', 'config')).data?.['jwks_pairs']).toEqual(jwks_pairs);
    for (const key of [first, second]) expect((await logIn(key)).displayName).toBe('ann');
    await expect(logIn(await generateKeyPair('ES256'))).rejects.toThrow('no known key');
  });

  it('serves the other issuers while one is down', async () => {
    const { down, logIn } = await setUpPairs();
    down.add(`${url}/first`);
    expect((await logIn(second)).displayName).toBe('ann');
    await expect(logIn(first)).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('accepts one object as a list', async () => {
    await (await setUpPairs({ jwks_pairs: jwks_pairs[0] })).logIn(first);
  });

  it.each([
    [{ jwks_url: url }, 'exactly one of'],
    [{ bound_issuer: url }, 'bound_issuer cannot be combined'],
    [{ jwks_ca_pem: certificate }, 'must be set in each object'],
    [{ jwks_pairs: [{}] }, 'jwks_url is required'],
    [{ jwks_pairs: [{ jwks_url: url, jwks_ca_pem: 'none' }] }, 'must be certificates in PEM'],
    [{ jwks_pairs: [{ jwks_url: `${url}/second` }] }, 'status 500'],
  ])('is refused with invalid settings (%#)', async (config, message) => {
    await expect(setUpPairs(config)).rejects.toThrow(message);
  });

  it.each([
    ['', ['a b,c']],
    ['ibmisam', ['a', 'b,c']],
    ['secureauth', ['a b', 'c']],
  ])('splits a groups claim as the provider "%s" joins it', async (provider, groups) => {
    const { logIn } = await setUpPairs({ provider_config: { provider } });
    expect((await logIn()).groups).toEqual(groups);
  });
});

it('rejects a discovery document with a long issuer, without quoting it', async () => {
  const { mount, published } = await setUp({ oidc_discovery_url: url });
  published.issuer = `${'/'.repeat(60_000)}a`;
  const startMs = readOwnThreadCpuMs();
  const error = await mount.request('write', 'config', { oidc_discovery_url: url }).catch(String);
  expect(readOwnThreadCpuMs() - startMs).toBeLessThan(500);
  expect(error).toContain('did not return the expected document');
});
