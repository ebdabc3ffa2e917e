import { randomBytes } from 'node:crypto';
import { Secret } from '@lockstep/contract/secret';
import { expect, test } from 'vitest';
import { deriveInitialRootToken } from './initial-root-token.ts';
import {
  deriveAutoJoinKeys,
  deriveAutoJoinInvitation,
  openAutoJoinResponse,
  openAutoJoinRequest,
  sealAutoJoinResponse,
  sealAutoJoinRequest,
} from './protocol.ts';

const keys = deriveAutoJoinKeys(Secret.fromText('the secret of all nodes, as long as it must be'));
const otherKeys = deriveAutoJoinKeys(Secret.fromText('another secret, which is also long enough for it'));
const nonce = randomBytes(16).toString('hex');
const request = { nonce, node: 7, address: 'https://node-2:8200' };

test('a request decrypts only with the same secret', () => {
  const ciphertext = sealAutoJoinRequest(keys, request, randomBytes);
  expect(openAutoJoinRequest(keys, ciphertext)).toEqual(request);
  for (const [keySet, changed] of [
    [otherKeys, ciphertext],
    [keys, ciphertext.slice(4)],
    [keys, ''],
    [keys, 'no base64 at all !'],
  ] as const)
    expect(() => openAutoJoinRequest(keySet, changed)).toThrow(expect.objectContaining({ code: 'denied' }));
});

test('a response is bound to its request and cannot be used as a request', () => {
  const response = { is: 'member', clusterId: 'a', pin: 'b', expiresMs: 5 } as const;
  const ciphertext = sealAutoJoinResponse(keys, { nonce, answer: response, random: randomBytes });
  expect(openAutoJoinResponse(keys, nonce, ciphertext)).toEqual(response);
  expect(openAutoJoinResponse(keys, randomBytes(16).toString('hex'), ciphertext)).toBeUndefined();
  expect(openAutoJoinResponse(otherKeys, nonce, ciphertext)).toBeUndefined();
  expect(() => openAutoJoinRequest(keys, ciphertext)).toThrow(/not encrypted with this cluster's shared secret/);
});

test('derives invitations and root tokens that are deterministic and differ between clusters', () => {
  expect(deriveAutoJoinInvitation(keys, nonce).secret.equals(deriveAutoJoinInvitation(keys, nonce).secret)).toBe(true);
  expect(deriveAutoJoinInvitation(keys, nonce).id).toMatch(/^[0-9a-f]{16}$/);
  expect(deriveAutoJoinInvitation(keys, nonce).id).not.toBe(deriveAutoJoinInvitation(otherKeys, nonce).id);
  const token = (keySet: typeof keys, cluster: string): string =>
    deriveInitialRootToken({ nodes: [], keys: keySet }, cluster).revealText();
  expect(token(keys, 'a')).toMatch(/^hvs\.[\w-]{24,}$/);
  expect(new Set([token(keys, 'a'), token(keys, 'a'), token(keys, 'b'), token(otherKeys, 'a')]).size).toBe(3);
});
