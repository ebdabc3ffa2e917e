import type { FrameReader } from './frame-reader.ts';
import type { FrameWriter } from './frame-writer.ts';
import { decodeMemberList, encodeMemberList } from '../raft/member-list-codec.ts';
import { readNodeReport, writeNodeReport } from './node-report.ts';
import type { PeerMessage } from './peers.ts';
import { readSnapshotMeta, writeSnapshotMeta } from './snapshot-meta-codec.ts';

/*
 * Wire format of the peer messages about disk and state health:
 *
 *   message := 48 from:u53 report                       as in node-report.ts
 *           |  49 from:u53 term:u53 floor:u53           rolled-back
 *           |  50 from:u53 minIndex:u53                 state-ask
 *           |  51 from:u53 (0 | 1 meta | 2 meta memberList) state-offer
 *           |  52 from:u53 bytes                       member list, as in raft/member-list-codec.ts
 *           |  53 from:u53 needed:u53                  outdated
 */

export type PeerHealthMessage = Extract<
  PeerMessage,
  { kind: 'report' | 'rolled-back' | 'state-request' | 'state-offer' | 'member-list' | 'outdated' }
>;

const kinds = {
  report: 48,
  'rolled-back': 49,
  'state-request': 50,
  'state-offer': 51,
  'member-list': 52,
  outdated: 53,
} as const;
const offers = ['none', 'snapshot', 'with-member-list'] as const;

export function writeHealthMessage(writer: FrameWriter, message: PeerHealthMessage): void {
  writer.u8(kinds[message.kind]);
  writer.u53('from', message.from);
  switch (message.kind) {
    case 'report':
      writeNodeReport(writer, message.report);
      return;
    case 'rolled-back':
      writer.u53('term', message.term);
      writer.u53('floor', message.floor);
      return;
    case 'state-request':
      writer.u53('minimum index', message.minIndex);
      return;
    case 'state-offer':
      writeOffer(writer, message);
      return;
    case 'outdated':
      writer.u53('needed version', message.needed);
      return;
    case 'member-list':
      writer.blob(encodeMemberList(message.memberList));
      return;
    default:
      message satisfies never;
  }
}

/** Decodes a health message, or returns undefined if `kind` is another message type. */
export function readHealthMessage(reader: FrameReader, kind: number): PeerHealthMessage | undefined {
  switch (kind) {
    case kinds.report:
      return { kind: 'report', from: reader.node('from'), report: readNodeReport(reader) };
    case kinds['rolled-back']:
      return { kind: 'rolled-back', from: reader.node('from'), term: reader.u53('term'), floor: reader.u53('floor') };
    case kinds.outdated:
      return { kind: 'outdated', from: reader.node('from'), needed: reader.u53('needed version') };
    case kinds['state-request']:
      return { kind: 'state-request', from: reader.node('from'), minIndex: reader.index('minimum index') };
    case kinds['state-offer']:
      return { kind: 'state-offer', from: reader.node('from'), meta: readOffer(reader) };
    case kinds['member-list']:
      return {
        kind: 'member-list',
        from: reader.node('from'),
        memberList: decodeMemberList(reader.blob('member list')),
      };
    default:
      return undefined;
  }
}

function writeOffer(writer: FrameWriter, { meta }: Extract<PeerHealthMessage, { kind: 'state-offer' }>): void {
  const offer =
    meta === undefined ? 'none' : meta.membership.memberList === undefined ? 'snapshot' : 'with-member-list';
  writer.u8(offers.indexOf(offer));
  if (meta !== undefined) writeSnapshotMeta(writer, meta);
}

function readOffer(reader: FrameReader): Extract<PeerHealthMessage, { kind: 'state-offer' }>['meta'] {
  const offer = reader.oneOf('offer', offers, 0);
  return offer === 'none' ? undefined : readSnapshotMeta(reader, offer === 'with-member-list');
}
