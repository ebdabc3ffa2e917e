import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import { afterAll, expect, test } from 'vitest';
import { ConfigReader } from '../../../node/config-reader.ts';
import { gatheringNodesMax } from '../limits.ts';
import { firstRootToken } from './first-root-token.ts';
import { gatheringKeys, invitationOf, openAnswer, openQuestion, sealAnswer, sealQuestion } from './gathering.ts';
import { readGathering } from './read-gathering.ts';

const keys = gatheringKeys(Secret.fromText('the secret of all nodes, as long as it must be'));
const others = gatheringKeys(Secret.fromText('another secret, which is also long enough for it'));
const nonce = randomBytes(16).toString('hex');
const question = { nonce, node: 7, address: 'https://node-2:8200' };

test('a question opens by the same secret only', () => {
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

test('an answer is no question, and belongs to one question', () => {
  const answer = { is: 'member', clusterId: 'a', pin: 'b', expiresMs: 5 } as const;
  const letter = sealAnswer(keys, { nonce, answer, random: randomBytes });
  expect(openAnswer(keys, nonce, letter)).toEqual(answer);
  expect(openAnswer(keys, randomBytes(16).toString('hex'), letter)).toBeUndefined();
  expect(openAnswer(others, nonce, letter)).toBeUndefined();
  expect(() => openQuestion(keys, letter)).toThrow(/not encrypted with this cluster's shared secret/);
});

test('both sides derive the same invitation and root token, and no two clusters have one', () => {
  expect(invitationOf(keys, nonce).secret.equals(invitationOf(keys, nonce).secret)).toBe(true);
  expect(invitationOf(keys, nonce).id).toMatch(/^[0-9a-f]{16}$/);
  expect(invitationOf(keys, nonce).id).not.toBe(invitationOf(others, nonce).id);
  const token = (by: typeof keys, cluster: string): string =>
    firstRootToken({ nodes: [], keys: by }, cluster).revealText();
  expect(token(keys, 'a')).toMatch(/^hvs\.[\w-]{24,}$/);
  expect(new Set([token(keys, 'a'), token(keys, 'a'), token(keys, 'b'), token(others, 'a')]).size).toBe(3);
});

const folder = mkdtempSync(join(tmpdir(), 'lockstep-gathering-'));
afterAll(() => rmSync(folder, { recursive: true }));
writeFileSync(join(folder, 'secret'), `${'x'.repeat(32)}\n`);
writeFileSync(join(folder, 'short'), `${'x'.repeat(31)}\n`);
const own = 'https://node-1:8200';
const read = (gather: unknown): ReturnType<typeof readGathering> =>
  readGathering(new ConfigReader(join(folder, 'node.json'), {}), gather, own);

test.each<readonly [string, unknown, RegExp]>([
  ['no map', 5, /gather must be an object/],
  ['an unknown key', { nodes: [own], secret: 'x' }, /gather has unknown keys: secret/],
  ['no list', { nodes: own, secret_file: 'secret' }, /gather\.nodes must be a list/],
  ['no URL', { nodes: ['node-1'], secret_file: 'secret' }, /gather\.nodes\[0\] must be a URL such as/],
  ['a node twice', { nodes: [own, own], secret_file: 'secret' }, /gather\.nodes must be different/],
  [
    'others only',
    { nodes: ['https://node-2:8200'], secret_file: 'secret' },
    /must include this node, https:\/\/node-1/,
  ],
  ['a secret too short', { nodes: [own], secret_file: 'short' }, /must hold at least 32 characters: openssl rand/],
  ['no secret', { nodes: [own], secret_file: 'none' }, /gather\.secret_file names \S+none, which can't be read/],
  [
    'too many',
    {
      nodes: [own, ...Array.from({ length: gatheringNodesMax }, (_, at) => `https://n${at}:1`)],
      secret_file: 'secret',
    },
    /gather\.nodes must be at most 15/,
  ],
])('a configuration with %s is refused', (_, gather, why) => {
  expect(() => read(gather)).toThrow(why);
});

test('a configuration without it has none', () => {
  expect(read(undefined)).toBeUndefined();
  expect(read({ nodes: [own], secret_file: 'secret' })?.nodes).toEqual([own]);
});
