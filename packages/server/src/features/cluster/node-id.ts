import { randomInt } from 'node:crypto';
import { NodeId } from '@lockstep/contract/ids';

/** Random for life: an id is never used again. */
export function newNodeId(): NodeId {
  return NodeId(randomInt(1, 2 ** 47));
}
