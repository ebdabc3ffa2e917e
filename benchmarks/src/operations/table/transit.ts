import { randomBytes } from 'node:crypto';
import { defineHttp, type OperationRequest, post } from '../http-operation.ts';
import { getText, type MeasuredServer } from '../measured-server.ts';
import type { Operation } from '../operation.ts';

const input = randomBytes(256).toString('base64');
/** A megabyte with its encoding. */
const largeInput = randomBytes(750_000).toString('base64');
const batch = Array.from({ length: 400 }, () => ({ plaintext: input }));
const keyTypes = { aes: 'aes256-gcm96', p256: 'ecdsa-p256', ed25519: 'ed25519', rsa2048: 'rsa-2048' };

export const encrypt = (): OperationRequest => post('transit/encrypt/aes', { plaintext: input });

export const transitOperations: readonly Operation[] = [
  defineHttp({ name: 'transit-encrypt', count: 1_000, setUp: mountTransit, request: encrypt, expect: 'vault:v1:' }),
  defineHttp({
    name: 'transit-decrypt',
    count: 1_000,
    setUp: async (server) => {
      await server.provide(mountTransit);
      return getText(await server.write('transit/encrypt/aes', { plaintext: input }), 'ciphertext');
    },
    request: (_, ciphertext) => post('transit/decrypt/aes', { ciphertext }),
    expect: input,
  }),
  defineHttp({
    name: 'transit-encrypt-400-items',
    count: 30,
    setUp: mountTransit,
    request: () => post('transit/encrypt/aes', { batch_input: batch }),
    expect: 'vault:v1:',
  }),
  defineHttp({
    name: 'transit-encrypt-1mb',
    count: 12,
    setUp: mountTransit,
    request: () => post('transit/encrypt/aes', { plaintext: largeInput }),
    expect: 'vault:v1:',
  }),
  defineHttp({
    name: 'transit-datakey',
    count: 800,
    setUp: mountTransit,
    request: () => post('transit/datakey/plaintext/aes'),
    expect: 'vault:v1:',
  }),
  defineHttp({
    name: 'transit-hmac',
    count: 800,
    setUp: mountTransit,
    request: () => post('transit/hmac/aes', { input }),
    expect: 'vault:v1:',
  }),
  ...['p256', 'ed25519', 'rsa2048'].flatMap((key) => [
    defineHttp({
      name: `transit-sign-${key}`,
      count: 400,
      setUp: mountTransit,
      request: () => post(`transit/sign/${key}`, { input }),
      expect: 'vault:v1:',
    }),
    defineHttp({
      name: `transit-verify-${key}`,
      count: 500,
      setUp: async (server) => {
        await server.provide(mountTransit);
        return getText(await server.write(`transit/sign/${key}`, { input }), 'signature');
      },
      request: (_, signature) => post(`transit/verify/${key}`, { input, signature }),
      expect: '"valid":true',
    }),
  ]),
];

export async function mountTransit(server: MeasuredServer): Promise<void> {
  await server.write('sys/mounts/transit', { type: 'transit' });
  for (const [name, type] of Object.entries(keyTypes)) await server.write(`transit/keys/${name}`, { type });
}
