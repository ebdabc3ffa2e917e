import { randomBytes } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { verifyCsr } from '@lockstep/x509/verify-csr';
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { transit } from './engine.ts';

const mount = (): EngineHarness => tryEngine(transit, { random: randomBytes });
const exportableOptions = { exportable: true, allow_plaintext_backup: true };
const input = 'aGk=';
const asString = (member: unknown): string => (typeof member === 'string' ? member : '');

async function publicKey(engine: EngineHarness, name: string): Promise<string> {
  const { data } = await engine.request('read', `export/public-key/${name}/v1`, { format: 'pem' });
  return asString(Object.values(data?.['keys'] ?? {})[0]);
}

test.each(['mldsa-44', 'mldsa-65', 'mldsa-87'])('a %s key signs, and can be restored or imported', async (type) => {
  const engine = mount();
  await engine.request('write', 'keys/a', { type, ...exportableOptions });
  const { data: signed } = await engine.request('write', 'sign/a', { input });
  const { data: backup } = await engine.request('read', 'backup/a');
  const transfers = [
    ['b', 'restore/b', backup],
    ['c', 'keys/c/import', { type, public_key: await publicKey(engine, 'a') }],
  ] as const;
  for (const [name, path, body] of transfers) {
    await engine.request('write', path, body);
    expect((await engine.request('write', `verify/${name}`, { ...signed, input })).data).toEqual({ valid: true });
    expect((await engine.request('write', `verify/${name}`, { ...signed, input: '' })).data).toEqual({
      valid: false,
    });
  }
});

test('two parties derive the same key, and derivation never overwrites a key', async () => {
  const engine = mount();
  for (const name of ['a', 'b']) await engine.request('write', `keys/${name}`, { type: 'ecdsa-p256' });
  await engine.request('write', 'keys/c', { type: 'ecdsa-p384' });
  const derive = async (own: string, peer: string): Promise<unknown> =>
    await engine.request('write', `derive-key/${own}${peer}`, {
      base_key_name: own,
      peer_public_key: await publicKey(engine, peer),
    });
  await derive('a', 'b');
  await derive('b', 'a');
  const { data } = await engine.request('write', 'encrypt/ab', { plaintext: input });
  expect((await engine.request('write', 'decrypt/ba', data)).data).toEqual({ plaintext: input });
  await expect(derive('a', 'b')).rejects.toThrow('already exists');
  await expect(derive('a', 'c')).rejects.toThrow('not of type ecdsa-p256');
});

test("a key signs its certificate request, and refuses another key's certificate", async () => {
  const engine = mount();
  await engine.request('write', 'keys/a', { type: 'ecdsa-p384' });
  const { data } = await engine.request('write', 'keys/a/csr');
  expect(verifyCsr(asString(data?.['csr'])).publicKey).toMatchObject({ type: 'ec', bits: 384 });
  await expect(
    engine.request('write', 'keys/a/set-certificate', { certificate_chain: rootCertificates[0] }),
  ).rejects.toThrow('not for this version');
});

test('a batch is refused when its key is replaced by one of another type', async () => {
  const replacing = (call: Call): Call => ({
    ...call,
    offload: async (work) => {
      await engine.request('write', 'restore/a', { ...(await engine.request('read', 'backup/b')).data, force: true });
      return await call.offload(work);
    },
  });
  const routes = transit.routes.map((route): typeof route =>
    route.path.startsWith('sign/')
      ? { ...route, handle: (call, request) => route.handle(replacing(call), request) }
      : route,
  );
  const engine = tryEngine({ ...transit, routes }, { random: randomBytes });
  await engine.request('write', 'keys/a', { type: 'slh-dsa-sha2-128f' });
  await engine.request('write', 'keys/b', exportableOptions);
  await expect(engine.request('write', 'sign/a', { batch_input: [{ input }, { input }] })).rejects.toMatchObject({
    code: 'contended',
  });
});
