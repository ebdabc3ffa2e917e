import type { NodeOptions } from '../node-options.ts';
import { defaultRaftLimits } from '../raft/limits.ts';
import { Raft } from '../raft/raft.ts';
import type { StartupState } from './recover-start.ts';
import type { Timings } from '../clocks/timings.ts';

/** Creates the Raft core from the log and state recovered at startup. */
export function createRaftCore(
  { id, random, raftLimits, lease, newRaft = (options) => new Raft(options) }: NodeOptions,
  { electionTicks, heartbeatTicks }: Timings,
  { stored, applied }: StartupState,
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
    ...(lease === undefined ? {} : { lease }),
  });
}
