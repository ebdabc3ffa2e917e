// Encodes the clock polls and the responses to reads. peer-codec.ts gives their format.
import type { FrameReader } from './frame-reader.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { PeerMessage } from './peers.ts';
import { readReason, writeReason } from './refusal-codec.ts';

type ReadIndexReply = Extract<PeerMessage, { kind: 'read-index-reply' }>;
type TimeMessage = ReadIndexReply | Extract<PeerMessage, { kind: 'clock-request' | 'clock' }>;

const readIndexReplyKind = 35;
const steppedReadKind = 38;
const steppedClockKind = 39;
const clockRequestKind = 40;
const clockKind = 41;

export function writeTimeMessage(writer: FrameWriter, message: TimeMessage): void {
  if (message.kind === 'read-index-reply') return writeReadIndexReply(writer, message);
  if (message.kind === 'clock-request') writer.u8(clockRequestKind);
  else writer.u8(message.stepMs === undefined ? clockKind : steppedClockKind);
  writer.u53('from', message.from);
  writer.u53('id', message.id);
  if (message.kind === 'clock-request') return;
  writer.u53('wall clock', message.wallMs);
  if (message.stepMs !== undefined) writer.u53('step', message.stepMs);
}

function writeReadIndexReply(writer: FrameWriter, { id, outcome }: ReadIndexReply): void {
  const stepMs = outcome.kind === 'confirmed' ? outcome.stepMs : undefined;
  writer.u8(stepMs === undefined ? readIndexReplyKind : steppedReadKind);
  writer.u53('id', id);
  if (stepMs === undefined) writer.flag(outcome.kind === 'refused');
  if (outcome.kind === 'refused') return writeReason(writer, outcome.reason);
  writer.u53('index', outcome.index);
  writer.u53('time', outcome.timeMs);
  if (stepMs !== undefined) writer.u53('step', stepMs);
}

/** Returns undefined if `kind` is that of another message. */
export function readTimeMessage(reader: FrameReader, kind: number): TimeMessage | undefined {
  if (kind === readIndexReplyKind || kind === steppedReadKind)
    return { kind: 'read-index-reply', id: reader.u53('id'), outcome: readOutcome(reader, kind === steppedReadKind) };
  if (kind === clockRequestKind) return { kind: 'clock-request', from: reader.node('from'), id: reader.u53('id') };
  if (kind !== clockKind && kind !== steppedClockKind) return undefined;
  const clock = { from: reader.node('from'), id: reader.u53('id'), wallMs: reader.u53('wall clock') };
  return { kind: 'clock', ...clock, ...(kind === steppedClockKind && { stepMs: reader.u53('step') }) };
}

function readOutcome(reader: FrameReader, hasStep: boolean): ReadIndexReply['outcome'] {
  if (!hasStep && reader.flag('refused')) return { kind: 'refused', reason: readReason(reader) };
  const confirmed = { kind: 'confirmed', index: reader.u53('index'), timeMs: reader.u53('time') } as const;
  return hasStep ? { ...confirmed, stepMs: reader.u53('step') } : confirmed;
}
