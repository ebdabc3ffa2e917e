import { LockstepError } from '@lockstep/contract/errors';
import { NodeId } from '@lockstep/contract/ids';
import type { MembershipChange, MembershipStep } from './types.ts';

/**
 * Maximum steps in one membership change. Practical clusters have at most nine voters and add learners one at a time.
 */
export const stepsPerMembershipChangeMax: number = 32;
/**
 * Maximum size of a membership change's payload, which holds the addresses and TLS key hashes of the affected nodes.
 */
export const membershipChangePayloadBytesMax: number = 64 * 1024;

/**
 * Format version of `membership` entries. Layout: version, transition, step count, each step's kind and node ID (8
 * bytes, big-endian), then the context. The layout is persisted, so any change needs a new version.
 */
const format = 1;
const headerBytes = 3;
const stepBytes = 9;
const transitions = ['auto', 'joint-implicit', 'joint-explicit'] as const;
const kinds = ['add-voter', 'add-learner', 'remove', 'update'] as const;

/** Encodes a membership change. Throws `invalid-input` if it exceeds the step or context limit, or refers to node 0. */
export function encodeMembershipChange(change: MembershipChange): Uint8Array {
  const { steps, context } = change;
  requireBounds(steps.length, context.length);
  const bytes = new Uint8Array(headerBytes + steps.length * stepBytes + context.length);
  const view = new DataView(bytes.buffer);
  bytes[0] = format;
  bytes[1] = transitions.indexOf(change.transition);
  bytes[2] = steps.length;
  steps.forEach(({ kind, node }, at) => {
    const offset = headerBytes + at * stepBytes;
    if (node === 0) throw createInvalidChangeError('step names node 0, which is reserved');
    bytes[offset] = kinds.indexOf(kind);
    view.setBigUint64(offset + 1, BigInt(node));
  });
  bytes.set(context, headerBytes + steps.length * stepBytes);
  return bytes;
}

/**
 * Decodes a membership change. Throws `invalid-input` on malformed data. The returned context shares memory with
 * `bytes`.
 */
export function decodeMembershipChange(bytes: Uint8Array): MembershipChange {
  const [version, transitionAt, count] = bytes;
  if (version === undefined || transitionAt === undefined || count === undefined)
    throw createInvalidChangeError('is truncated');
  if (version !== format) throw createInvalidChangeError(`has format ${version}, this version reads format ${format}`);
  const transition = transitions[transitionAt];
  if (transition === undefined) throw createInvalidChangeError(`has an unknown transition ${transitionAt}`);
  const contextAt = headerBytes + count * stepBytes;
  if (bytes.length < contextAt) throw createInvalidChangeError('is truncated');
  requireBounds(count, bytes.length - contextAt);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const steps: MembershipStep[] = [];
  for (let offset = headerBytes; offset < contextAt; offset += stepBytes) {
    const kind = kinds[view.getUint8(offset)];
    if (kind === undefined) throw createInvalidChangeError(`has an unknown step ${view.getUint8(offset)}`);
    const node = view.getBigUint64(offset + 1);
    if (node === 0n || node > BigInt(Number.MAX_SAFE_INTEGER))
      throw createInvalidChangeError(`names node ${node}; IDs must be nonzero and fit in 53 bits`);
    steps.push({ kind, node: NodeId(Number(node)) });
  }
  return { transition, steps, context: bytes.subarray(contextAt) };
}

function requireBounds(steps: number, contextBytes: number): void {
  if (steps > stepsPerMembershipChangeMax)
    throw createInvalidChangeError(`has ${steps} steps, at most ${stepsPerMembershipChangeMax} are allowed`);
  if (contextBytes > membershipChangePayloadBytesMax) {
    throw createInvalidChangeError(
      `has ${contextBytes} bytes of context, at most ${membershipChangePayloadBytesMax} are allowed`,
    );
  }
}

function createInvalidChangeError(reason: string): LockstepError {
  return new LockstepError('invalid-input', `membership change ${reason}`);
}
