import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { pki } from './engine.ts';
import { issue } from './pki-mount.fixture.ts';

async function createMount(auto_rebuild: boolean) {
  const from = { address: '127.0.0.1', certificate: undefined, modifiedSinceMs: 0 };
  const mount = tryEngine(pki, { random: randomBytes, from });
  await mount.request('write', 'config/crl', { auto_rebuild });
  for (const name of ['first', 'second'])
    await mount.request('write', 'root/generate/internal', { common_name: name, issuer_name: name, key_type: 'ec' });
  await mount.request('write', 'roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  /** Reads like a client that repeats the last `Last-Modified`, and returns the status. */
  const poll = async (path: string): Promise<number | undefined> => {
    const { http } = await mount.request('read', path);
    from.modifiedSinceMs = Date.parse(http?.headers['Last-Modified'] ?? '');
    return http?.status;
  };
  return { mount, poll };
}

test.each(['crl', 'crl/pem', 'crl/delta', 'cert/crl', 'issuer/default/crl', 'ca', 'cert/ca', 'issuer/default/json'])(
  '%s returns 304 until the default issuer changes',
  async (path) => {
    const { mount, poll } = await createMount(true);
    mount.advance(2000);
    expect([await poll(path), await poll(path)]).toEqual([200, 304]);
    await mount.request('write', 'config/issuers', { default: 'second' });
    expect(await poll(path)).toBe(200);
  },
);

test('the CRL is sent again after each revocation within one second', async () => {
  const { mount, poll } = await createMount(false);
  mount.advance(2000);
  await poll('crl');
  for (const _ of [1, 2]) {
    const { serial_number } = await issue(mount, { common_name: 'a.example.com' });
    await mount.request('write', 'revoke', { serial_number });
    expect(await poll('crl')).toBe(200);
  }
});

test.each(['crl', 'ca', 'trust-bundle/pem'])('%s does not accept a date from before a rewind', async (path) => {
  for (const pauseMs of [2000, 3602_000]) {
    const { mount, poll } = await createMount(true);
    mount.jump(3600_000);
    await mount.request('read', 'crl/rotate');
    mount.advance(2000);
    await poll(path);
    mount.rewind(3600_000);
    await mount.request('write', 'config/issuers', { default: 'second' });
    mount.advance(pauseMs);
    expect([await poll(path), await poll(path)]).toEqual([200, 304]);
  }
});
