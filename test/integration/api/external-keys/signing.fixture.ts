import { X509Certificate } from 'node:crypto';
import { expect } from 'vitest';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';

export const configs = 'sys/external-keys/configs';

/** Sends a request that must fail, and returns its status and messages. */
export async function readError(node: TestNode, method: string, path: string, body?: JsonFields): Promise<string> {
  const { status, body: response } = await node.call(method, path, { body });
  return `${status} ${String(response['errors'])}`;
}

/** Stores the key `CONFIG:KEY`, and grants it to a new PKI mount. */
export async function mountWithKey(node: TestNode, mount: string, reference: string, key: JsonFields): Promise<void> {
  const path = `${configs}/${reference.replace(':', '/keys/')}`;
  await node.data('POST', `sys/mounts/${mount}`, { type: 'pki' });
  await node.data('POST', path, key);
  await node.data('POST', `${path}/grants/${mount}`);
}

/** Has a PKI mount sign a new root certificate with an external key, and verifies it with the key's public key. */
export async function expectToSign(node: TestNode, mount: string, reference: string, more?: JsonFields): Promise<void> {
  const body = { common_name: 'Root', external_key_ref: reference, ttl: '1h', ...more };
  const certificate = new X509Certificate(
    String((await node.data('POST', `${mount}/root/generate/kms`, body))['certificate']),
  );
  const { public_key: pem } = await node.data('GET', `${configs}/${reference.replace(':', '/keys/')}`);
  expect(certificate.publicKey.export({ type: 'spki', format: 'pem' })).toBe(pem);
  expect(certificate.verify(certificate.publicKey)).toBe(true);
}

export function readSignError(node: TestNode, mount: string, reference: string): Promise<string> {
  return readError(node, 'POST', `${mount}/root/generate/kms`, {
    common_name: 'Root',
    external_key_ref: reference,
    ttl: '1h',
  });
}
