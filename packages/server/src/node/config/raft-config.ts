import { defaultRaftTimings, deriveRaftTimings, type RaftTimings } from '@lockstep/core/clocks/timings';
import { z } from 'zod';
import { createConfigSectionSchema, rejectConfigValue, withConfigErrorsAsZodIssues } from '../../config-reader.ts';

/** Shortest configurable election timeout. With less, a garbage collection or one slow fsync causes an election. */
const electionTimeoutMsMin = 500;
/** Longest configurable election timeout. An election takes up to twice as long, and must fit a request's deadline. */
const electionTimeoutMsMax = 10_000;
/**
 * Minimum number of heartbeat intervals in an election timeout, so that a lost heartbeat causes no election (etcd: 5).
 */
const heartbeatsPerElectionTimeoutMin = 5;

const { tickMs, electionTicks, heartbeatTicks } = defaultRaftTimings;
const defaultElectionTimeoutMs = electionTicks * tickMs;
const defaultHeartbeatIntervalMs = heartbeatTicks * tickMs;

/** Schema of the `raft` section of a node's configuration. */
export const raftConfigSchema: z.ZodType<RaftTimings> = createConfigSectionSchema({
  election_timeout_ms: createMillisecondsSchema(electionTimeoutMsMin, electionTimeoutMsMax).describe(
    'Shortest time without a leader before a node starts an election; the longest is twice this. ' +
      `A multiple of ${tickMs} from ${electionTimeoutMsMin} to ${electionTimeoutMsMax}. ` +
      `Default: ${defaultElectionTimeoutMs}.`,
  ),
  heartbeat_interval_ms: createMillisecondsSchema(
    tickMs,
    electionTimeoutMsMax / heartbeatsPerElectionTimeoutMin,
  ).describe(
    `Interval between the leader's heartbeats. A multiple of ${tickMs}, and at most 1/${heartbeatsPerElectionTimeoutMin} of the election timeout. Default: ${defaultHeartbeatIntervalMs}.`,
  ),
})
  .nullish()
  .transform(
    withConfigErrorsAsZodIssues((given) => {
      const electionMs = given?.election_timeout_ms ?? defaultElectionTimeoutMs;
      const heartbeatMs = given?.heartbeat_interval_ms ?? defaultHeartbeatIntervalMs;
      if (heartbeatMs * heartbeatsPerElectionTimeoutMin > electionMs)
        rejectConfigValue(
          ['heartbeat_interval_ms'],
          `must be at most 1/${heartbeatsPerElectionTimeoutMin} of election_timeout_ms, which is ${electionMs}`,
        );
      return deriveRaftTimings(electionMs, heartbeatMs);
    }),
  );

function createMillisecondsSchema(min: number, max: number): z.ZodType<number | null | undefined> {
  return z.int(`must be a multiple of ${tickMs} from ${min} to ${max}`).min(min).max(max).multipleOf(tickMs).nullish();
}
