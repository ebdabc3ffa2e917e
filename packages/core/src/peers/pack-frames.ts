import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { getEncodedSize, frameHeaderBytes } from './peer-codec.ts';
import { frameBytesMax, frameMessagesMax } from './limits.ts';
import type { PeerMessage } from './peers.ts';

/** A batch of messages that is encoded when it is sent. */
export interface Frame {
  readonly messages: readonly PeerMessage[];
  /** Encoded size of the frame. */
  readonly bytes: number;
}

/**
 * Packs messages, in order, into as few frames as the size limits allow. Calls `onTooLarge` for a message that fits in
 * no frame.
 */
export function packFrames(
  messages: readonly PeerMessage[],
  onTooLarge: (message: PeerMessage, bytes: number) => void,
): readonly Frame[] {
  const frames: Frame[] = [];
  let batch: PeerMessage[] = [];
  let bytes = frameHeaderBytes;
  for (const message of messages) {
    const size = getEncodedSize(message);
    if (size > frameBytesMax - frameHeaderBytes) {
      onTooLarge(message, size);
      continue;
    }
    if (bytes + size > frameBytesMax || batch.length === frameMessagesMax) {
      frames.push({ messages: batch, bytes });
      batch = [];
      bytes = frameHeaderBytes;
    }
    batch.push(message);
    bytes += size;
  }
  if (batch.length > 0) frames.push({ messages: batch, bytes });
  return frames;
}

/** Throws `denied` if a message's sender or recipient does not match the connection. */
export function requireMessagesMatchConnection(
  messages: readonly PeerMessage[],
  link: { readonly from: NodeId; readonly to: NodeId },
): void {
  for (const message of messages) {
    const claimed = getClaimedSender(message);
    if (claimed !== undefined && claimed !== link.from) {
      throw new LockstepError('denied', `node ${link.from} sent a message in the name of node ${claimed}`);
    }
    if (message.kind === 'raft' && message.message.to !== link.to) {
      throw new LockstepError(
        'denied',
        `node ${link.from} sent a message for node ${message.message.to} to node ${link.to}`,
      );
    }
  }
}

function getClaimedSender(message: PeerMessage): NodeId | undefined {
  switch (message.kind) {
    case 'raft':
      return message.message.from;
    case 'propose':
    case 'read-index':
    case 'clock-request':
    case 'clock':
    case 'report':
    case 'rolled-back':
    case 'outdated':
    case 'member-list':
    case 'leader-request':
    case 'sealed':
    case 'state-request':
    case 'state-offer':
      return message.from;
    case 'leader-response':
    case 'proposed':
    case 'read-index-reply':
      return undefined;
    default:
      return message satisfies never;
  }
}
