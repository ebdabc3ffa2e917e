import { randomBytes } from 'node:crypto';
import { Secret } from '@lockstep/contract/secret';
import { expect, test } from 'vitest';
import { firstRootToken } from './first-root-token.ts';
import { gatheringKeys, invitationOf, openAnswer, openQuestion, sealAnswer, sealQuestion } from './gathering.ts';

const keys = gatheringKeys(Secret.fromText('the secret of all nodes, as long as it must be'));
const others = gatheringKeys(Secret.fromText('another secret, which is also long enough for it'));
const nonce = randomBytes(16).toString('hex');
const question = { nonce, node: 7, address: 'https://node-2:8200' };

test('a request decrypts only with the same secret', () => {
  const letter = sealQuestion(keys, question, randomBytes);
  expect(openQuestion(keys, letter)).toEqual(question);
  for (const [by, changed] of [
    [others, letter],
    [keys, letter.slice(4)],
    [keys, ''],
    [keys, 'no base64 at all !'],
  ] as const)
    expect(() => openQuestion(by, changed)).toThrow(expect.objectContaining({ code: 'denied' }));
});

test('a response is bound to its request and cannot be used as a request', () => {
  const answer = { is: 'member', clusterId: 'a', pin: 'b', expiresMs: 5 } as const;
  const letter = sealAnswer(keys, { nonce, answer, random: randomBytes });
  expect(openAnswer(keys, nonce, letter)).toEqual(answer);
  expect(openAnswer(keys, randomBytes(16).toString('hex'), letter)).toBeUndefined();
  expect(openAnswer(others, nonce, letter)).toBeUndefined();
  expect(() => openQuestion(keys, letter)).toThrow(/not encrypted with this cluster's shared secret/);
});

test('derives invitations and root tokens that are deterministic and differ between clusters', () => {
  expect(invitationOf(keys, nonce).secret.equals(invitationOf(keys, nonce).secret)).toBe(true);
  expect(invitationOf(keys, nonce).id).toMatch(/^[0-9a-f]{16}$/);
  expect(invitationOf(keys, nonce).id).not.toBe(invitationOf(others, nonce).id);
  const token = (by: typeof keys, cluster: string): string =>
    firstRootToken({ nodes: [], keys: by }, cluster).revealText();
  expect(token(keys, 'a')).toMatch(/^hvs\.[\w-]{24,}$/);
  expect(new Set([token(keys, 'a'), token(keys, 'a'), token(keys, 'b'), token(others, 'a')]).size).toBe(3);
});
