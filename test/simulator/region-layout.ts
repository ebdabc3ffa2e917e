import type { NodeId } from '@lockstep/contract/ids';
import { nodesPerRegion, regionLinkDelayMs } from './limits.ts';

export type SimulatedRegion = 'east' | 'west';

/** Nodes 1 to 3 are in the east, which is the initial primary, and the others in the west. */
export function getSimulatedRegion(node: NodeId): SimulatedRegion {
  return node <= nodesPerRegion ? 'east' : 'west';
}

/** Returns the latency that a frame has in addition if it crosses between the regions. */
export function getRegionDelayMs(from: NodeId, to: NodeId): number {
  return getSimulatedRegion(from) === getSimulatedRegion(to) ? 0 : regionLinkDelayMs;
}
