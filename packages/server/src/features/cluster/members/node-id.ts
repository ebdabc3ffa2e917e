import { randomInt } from 'node:crypto';
import { NodeId } from '@lockstep/contract/ids';

/** Generates a random node ID. A node keeps its ID permanently, and IDs are never reused. */
export function generateNodeId(): NodeId {
  return NodeId(randomInt(1, 2 ** 47));
}
