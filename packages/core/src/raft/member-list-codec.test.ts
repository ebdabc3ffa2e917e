import { LogIndex, NodeId } from '@lockstep/contract/ids';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { clusterMembersMax, removedMemberRecordsMax } from './limits.ts';
import {
  decodeMembers,
  decodeMemberList,
  encodeMembers,
  encodeMemberList,
  memberNameBytesMax,
  memberAddressBytesMax,
  memberKeyHashBytesMax,
} from './member-list-codec.ts';
import type { Member, MemberList } from './types.ts';

const u53 = fc.maxSafeNat();
const node = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }).map(NodeId);
const text = (bytesMax: number): fc.Arbitrary<string> =>
  fc.string({ maxLength: bytesMax, unit: 'grapheme' }).filter((value) => Buffer.byteLength(value) <= bytesMax);
const member: fc.Arbitrary<Member> = fc.record({
  node,
  incarnation: u53,
  name: text(memberNameBytesMax),
  peerAddress: text(40),
  apiAddress: text(40),
  grpcAddress: text(40),
  pin: text(memberKeyHashBytesMax),
});
const memberList: fc.Arbitrary<MemberList> = fc.record({
  index: u53.map(LogIndex),
  epoch: u53,
  members: fc.array(member, { maxLength: 5 }),
  removed: fc.array(fc.record({ node, pin: text(memberKeyHashBytesMax) }), { maxLength: 5 }),
});

function createMember(changes: Partial<Member> = {}): Member {
  const texts = { name: 'a', peerAddress: 'a:1', apiAddress: 'https://a', grpcAddress: 'a:2', pin: 'ff' };
  return { node: NodeId(1), incarnation: 2, ...texts, ...changes };
}

describe('member list decoding', () => {
  test('throws only invalid-input on arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 120 }), (garbage) => {
        for (const bytes of [garbage, Uint8Array.of(1, ...garbage)]) {
          for (const decode of [decodeMembers, decodeMemberList]) {
            try {
              decode(bytes);
            } catch (error) {
              expect(error).toMatchObject({ code: 'invalid-input' });
            }
          }
        }
      }),
    );
  });

  test('rejects truncated data, trailing bytes and newer formats', () => {
    const bytes = encodeMemberList({
      index: LogIndex(3),
      epoch: 1,
      members: [createMember()],
      removed: [{ node: NodeId(9), pin: 'aa' }],
    });
    for (let length = 0; length < bytes.length; length += 1)
      expect(() => decodeMemberList(bytes.subarray(0, length))).toThrow('is truncated');
    expect(() => decodeMemberList(Uint8Array.of(...bytes, 0))).toThrow('has 1 trailing bytes');
    expect(() => decodeMemberList(Uint8Array.of(3, ...bytes.subarray(1)))).toThrow(
      'has format 3, this version reads formats 1 and 2',
    );
    expect(() => decodeMembers(Uint8Array.of(3, 0, 0))).toThrow('has format 3, this version reads formats 1 and 2');
  });

  test('uses format 2 only for regions', () => {
    const plain = { index: LogIndex(3), epoch: 0, members: [createMember()], removed: [] };
    const members = [{ ...createMember(), region: 'east' }];
    const withRegions = { ...plain, members, primaryRegion: 'east', nextPrimaryRegion: 'west' };
    expect([plain, withRegions].map((list) => encodeMemberList(list)[0])).toEqual([1, 2]);
    expect([plain.members, members].map((list) => encodeMembers(list)[0])).toEqual([1, 2]);
    expect(decodeMemberList(encodeMemberList(withRegions))).toEqual(withRegions);
  });

  test('rejects node ID 0 and numbers above 53 bits', () => {
    const bytes = encodeMembers([createMember()]);
    const zero = Uint8Array.from(bytes);
    zero[10] = 0;
    expect(() => decodeMembers(zero)).toThrow('names node 0');
    const high = Uint8Array.from(bytes);
    high[3] = 0x20;
    expect(() => decodeMembers(high)).toThrow('exceeds 53 bits');
  });

  test('rejects invalid UTF-8', () => {
    const bytes = Uint8Array.from(encodeMembers([createMember({ name: 'é' })]));
    bytes[21] = 0xff;
    expect(() => decodeMembers(bytes)).toThrow('has name that is not UTF-8');
  });
});

describe('enforces the exact limit on', () => {
  const texts = [
    ['name', memberNameBytesMax],
    ['peerAddress', memberAddressBytesMax],
    ['apiAddress', memberAddressBytesMax],
    ['grpcAddress', memberAddressBytesMax],
    ['pin', memberKeyHashBytesMax],
  ] as const;
  test.each(texts)('bytes of %s', (name, max) => {
    const longest = createMember({ [name]: 'x'.repeat(max) });
    expect(decodeMembers(encodeMembers([longest]))).toEqual([longest]);
    expect(() => encodeMembers([createMember({ [name]: 'x'.repeat(max + 1) })])).toThrow(`at most ${max} are allowed`);
  });

  test('members and removed nodes', () => {
    const members = Array.from({ length: clusterMembersMax }, (_, at) => createMember({ node: NodeId(at + 1) }));
    expect(decodeMembers(encodeMembers(members))).toHaveLength(clusterMembersMax);
    expect(() => decodeMembers(encodeMembers([...members, createMember()]))).toThrow(
      `at most ${clusterMembersMax} are allowed`,
    );
    const removed = Array.from({ length: removedMemberRecordsMax }, (_, at) => ({ node: NodeId(at + 1), pin: '' }));
    const full = { index: LogIndex(1), epoch: 0, members: [], removed };
    expect(decodeMemberList(encodeMemberList(full))).toEqual(full);
    const over = { ...full, removed: [...removed, { node: NodeId(999), pin: '' }] };
    expect(() => decodeMemberList(encodeMemberList(over))).toThrow(`at most ${removedMemberRecordsMax} are allowed`);
  });
});

test('round-trips member lists and member updates', async () => {
  await fc.assert(
    fc.property(memberList, fc.array(member, { maxLength: 4 }), (value, members) => {
      expect(decodeMemberList(encodeMemberList(value))).toEqual(value);
      expect(decodeMembers(encodeMembers(members))).toEqual(members);
    }),
  );
});

test('keeps the persisted encoding stable', () => {
  const bytes = encodeMemberList({
    index: LogIndex(7),
    epoch: 1,
    members: [createMember()],
    removed: [{ node: NodeId(9), pin: 'ab' }],
  });
  expect(Buffer.from(bytes).toString('hex')).toBe(
    '01000000000000000700000000000000010001' +
      '000000000000000100000000000000020001610003613a31000968747470733a2f2f610003613a3200026666' +
      '0001000000000000000900026162',
  );
});
