import { createHash, createPrivateKey } from 'node:crypto';
import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readPlaintextFromDisk } from '../../support/plaintext-on-disk.fixture.ts';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

// A generated private key is returned once. An idempotency key must not cause it to be stored in the log or the state.
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/pki', { body: { type: 'pki' } });
  await node.call('POST', 'pki/root/generate/internal', { body: { common_name: 'Root', key_type: 'ec', ttl: '100h' } });
  const role = { allow_any_name: true, key_type: 'ec', ttl: '1h' };
  await node.call('POST', 'pki/roles/web', { body: role });
  await node.call('POST', 'pki/roles/fleeting', { body: { ...role, no_store: true } });
});
afterAll(() => node.close());

type Data = { readonly [name: string]: string };

async function postWithKey(
  key: string,
  path: string,
  body: object,
): Promise<{ status: number; data: Data; text: string }> {
  const response = await node.call('POST', path, { body: { ...body }, headers: { 'Idempotency-Key': key } });
  return { status: response.status, data: (response.body['data'] ?? {}) as Data, text: response.text };
}

/** Returns the encodings in which a private key could leak: PEM, PKCS #8 and the raw EC scalar. */
function listKeyEncodings(pem: string): readonly (string | Buffer)[] {
  const key = createPrivateKey(pem);
  const { d } = key.export({ format: 'jwk' });
  if (d === undefined) throw new Error('the JWK has no private scalar');
  return [pem.trim(), d, Buffer.from(d, 'base64url'), key.export({ type: 'pkcs8', format: 'der' })];
}

test('rejects an idempotency key when issuing or signing with no_store', async () => {
  const csr = buildCsrPem({ key: await generateTestKeyPair({ type: 'ec', bits: 256 }), commonName: 'a.example.com' });
  for (const [path, body] of [
    ['pki/issue/fleeting', {}],
    ['pki/sign/fleeting', { csr }],
  ] as const) {
    const refused = await postWithKey('leaf-1', path, { common_name: 'a.example.com', ...body });
    expect([path, refused.status, refused.text]).toEqual([path, 400, expect.stringContaining('leave the key out')]);
  }
});

test('a request body cannot be guessed from the stored idempotency hash', async () => {
  const body = { data: { password: 'hunter2' } };
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  expect((await postWithKey('known', 'secret/data/a', body)).status).toBe(200);
  const { body: self } = await node.call('GET', 'auth/token/lookup-self');
  expect(self['data']).toBeDefined();
  await node.stop();
  const { state } = await readPlaintextFromDisk(node.config);
  const tokenIds = [...state.toString('latin1').matchAll(/token token\/([\w-]{43})/g)].map(([, id = '']) => id);
  expect(tokenIds).not.toEqual([]);
  const guesses = tokenIds.map((id) => {
    const hash = createHash('sha256');
    for (const part of ['known', id, 'write secret/data/a', JSON.stringify(body)])
      hash.update(`${Buffer.byteLength(part)}:`).update(part);
    return hash.digest('base64url');
  });
  expect(state.includes('host once/')).toBe(true);
  for (const guess of guesses) expect(state.includes(guess)).toBe(false);
  await node.start();
});

test('stores no returned private key, except one copy of a CA’s signing key', async () => {
  const leaf = await postWithKey('leaf-2', 'pki/issue/web', { common_name: 'b.example.com' });
  const root = await postWithKey('root-1', 'pki/root/generate/exported', {
    common_name: 'Exported',
    key_type: 'ec',
    ttl: '10h',
  });
  expect([leaf.status, root.status]).toEqual([200, 200]);
  const again = await postWithKey('leaf-2', 'pki/issue/web', { common_name: 'b.example.com' });
  expect(again.data['serial_number']).not.toBe(leaf.data['serial_number']);
  const refused = await postWithKey('root-1', 'pki/root/generate/exported', {
    common_name: 'Exported',
    key_type: 'ec',
    ttl: '10h',
  });
  expect([refused.status, refused.text]).toEqual([
    400,
    expect.stringContaining('contained a secret that is not stored'),
  ]);
  await node.stop();
  const disk = await readPlaintextFromDisk(node.config);
  expect(disk.state.includes('once/')).toBe(true);
  for (const { data } of [leaf, again])
    for (const form of listKeyEncodings(data['private_key'] ?? ''))
      expect([disk.state.includes(form), disk.log.includes(form)]).toEqual([false, false]);
  const [text = '', d = '', , pkcs8 = ''] = listKeyEncodings(root.data['private_key'] ?? '');
  for (const contents of [disk.state, disk.log]) {
    expect([contents.includes(text), contents.includes(d)]).toEqual([false, false]);
    expect(countOccurrences(contents, pkcs8)).toBe(1);
  }
});

function countOccurrences(contents: Buffer, needle: string | Buffer): number {
  let times = 0;
  for (let at = contents.indexOf(needle); at >= 0; at = contents.indexOf(needle, at + 1)) times++;
  return times;
}
