import { generateKeyPairSync, hash, privateEncrypt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { findMotoServerCommand, startMoto } from '@lockstep/seal/aws-kms/moto.fixture';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { startOpenBaoIfInstalled } from '../../../support/reference-server.ts';
import { configs, expectToSign, mountWithKey, readError, readSignError } from './signing.fixture.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

const aws = { plugin: 'awskms', region: 'eu-central-1', access_key: 'test', secret_key: 'canary-secret-key' };

test('signs with AWS KMS', async (context) => {
  const program = findMotoServerCommand();
  if (program === undefined) return context.skip('moto_server is not installed');
  const moto = await startMoto(program);
  onTestFinished(moto.close);
  await node.data('POST', `${configs}/aws`, { ...aws, endpoint: moto.endpoint });
  const createKey = async (KeySpec: string, KeyUsage = 'SIGN_VERIFY') => ({
    kms_key_id: Object((await moto.request('CreateKey', { KeySpec, KeyUsage }))['KeyMetadata']).KeyId,
  });
  for (const spec of ['ECC_NIST_P256', 'ECC_NIST_P384', 'RSA_2048']) {
    await mountWithKey(node, spec, `aws:${spec}`, await createKey(spec));
    await expectToSign(node, spec, `aws:${spec}`);
  }
  const write = async (key: object) => await readError(node, 'POST', `${configs}/aws/keys/bad`, { ...key });
  expect(await write(await createKey('RSA_2048', 'ENCRYPT_DECRYPT'))).toMatch(/^400 .*has the wrong type/);
  expect(await write({ kms_key_id: '00000000-0000-0000-0000-000000000000' })).toMatch(/^400 .*NotFoundException/);
  await moto.close();
  expect(await readSignError(node, 'RSA_2048', 'aws:RSA_2048')).toMatch(/^503 .*no answer/);
  expect(node.audited + node.logged).not.toContain(aws.secret_key);
});

// moto hashes a digest again, so this server follows the API reference of Sign instead.
test('sends AWS KMS only the digest of a message above 4 KB, and treats throttling as an outage', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const types: string[] = [];
  let isThrottling = false;
  const respond = ({ Message = '', MessageType = '', SigningAlgorithm = '' }): readonly [number, object] => {
    const PublicKey = publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
    if (Message === '') return [200, { PublicKey, KeyUsage: 'SIGN_VERIFY', SigningAlgorithms: ['RSASSA_PSS_SHA_256'] }];
    const message = Buffer.from(Message, 'base64');
    if (isThrottling) return [400, { __type: 'ThrottlingException' }];
    if (message.length > 4096 || SigningAlgorithm !== 'RSASSA_PKCS1_V1_5_SHA_256')
      return [400, { __type: 'ValidationException' }];
    types.push(MessageType);
    const digest = MessageType === 'DIGEST' ? message : hash('sha256', message, 'buffer');
    const digestInfo = Buffer.concat([Buffer.from('3031300d060960864801650304020105000420', 'hex'), digest]);
    return [200, { Signature: privateEncrypt(privateKey, digestInfo).toString('base64') }];
  };
  await using server = createServer((request, response) => {
    void json(request).then((body) => {
      const [status, content] = respond(Object(body));
      return response.writeHead(status, { connection: 'close' }).end(JSON.stringify(content));
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  await node.data('POST', `${configs}/large`, {
    ...aws,
    endpoint: `http://127.0.0.1:${Object(server.address()).port}`,
  });
  await mountWithKey(node, 'large', 'large:root', { kms_key_id: 'root' });
  const names = Array.from({ length: 90 }, (_, at) => `${'a'.repeat(50)}${at}.example.com`);
  await expectToSign(node, 'large', 'large:root', { alt_names: names.join(',') });
  expect(new Set(types)).toEqual(new Set(['RAW', 'DIGEST']));
  isThrottling = true;
  expect(await readSignError(node, 'large', 'large:root')).toMatch(/^503 .*ThrottlingException/);
});

test("signs with OpenBao's transit engine, and renews its token", async (context) => {
  const bao = await startOpenBaoIfInstalled();
  if (bao === undefined) return context.skip('bao is not installed');
  onTestFinished(bao.close);
  const policy = 'path "keys/keys/*" { capabilities = ["read"] }\npath "keys/sign/*" { capabilities = ["update"] }';
  await bao.call('POST', 'sys/mounts/keys', { type: 'transit' });
  await bao.call('POST', 'sys/policies/acl/sign', { policy });
  const token = Object(
    (await bao.call('POST', 'auth/token/create', { policies: ['sign'], period: '1h' }))['auth'],
  ).client_token;
  await node.data('POST', `${configs}/bao`, { plugin: 'transit', address: bao.address, token, mount_path: 'keys/' });
  for (const type of ['ecdsa-p256', 'ed25519', 'rsa-2048']) {
    await bao.call('POST', `keys/keys/${type}`, { type });
    await mountWithKey(node, type, `bao:${type}`, { name: type, version: 1 });
    await expectToSign(node, type, `bao:${type}`);
  }
  await expectToSign(node, 'rsa-2048', 'bao:rsa-2048', { use_pss: true });
  expect((await bao.call('POST', 'auth/token/lookup', { token }))['data']).toHaveProperty('last_renewal');
});
