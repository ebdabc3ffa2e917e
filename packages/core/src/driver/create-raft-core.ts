import type { NodeOptions } from '../node-options.ts';
import { defaultRaftLimits } from '../raft/limits.ts';
import { Raft } from '../raft/raft.ts';
import type { RaftStartupState } from './recover-start.ts';
import type { RaftTimings } from '../clocks/timings.ts';

/** Creates the Raft core from the log and state recovered at startup. */
export function createRaftCore(
  { id, random, raftLimits, newRaft = (options) => new Raft(options) }: NodeOptions,
  { electionTicks, heartbeatTicks }: RaftTimings,
  { stored, applied }: RaftStartupState,
  isElectable: () => boolean,
): Raft {
  const { hardState, snapshot, membership } = stored;
  return newRaft({
    id,
    random,
    electionTicks,
    heartbeatTicks,
    hardState,
    snapshot,
    membership,
    applied,
    stored,
    limits: raftLimits ?? defaultRaftLimits,
    isElectable,
  });
}
