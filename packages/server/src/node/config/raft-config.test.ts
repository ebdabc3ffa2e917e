import { defaultRaftTimings } from '@lockstep/core/clocks/timings';
import { expect, test } from 'vitest';
import { raftConfigSchema } from './raft-config.ts';

test.for([undefined, null, {}, { election_timeout_ms: null }])('uses the default timings for %j', (given) => {
  expect(raftConfigSchema.parse(given)).toEqual(defaultRaftTimings);
});

test('extends the dependent timeouts with the election timeout, and never shortens them', () => {
  expect(raftConfigSchema.parse({ election_timeout_ms: 3_000, heartbeat_interval_ms: 300 })).toMatchObject({
    electionTicks: 60,
    heartbeatTicks: 6,
    leaderWaitMs: 15_000,
    readDeadlineMs: 15_000,
    keepaliveMs: 6_000,
  });
  expect(raftConfigSchema.parse({ election_timeout_ms: 500 })).toEqual({ ...defaultRaftTimings, electionTicks: 10 });
});

test.for([
  ['election_timeout_ms', 450, 'must be a multiple of 50 from 500 to 10000'],
  ['election_timeout_ms', 10_050, 'must be a multiple of 50 from 500 to 10000'],
  ['election_timeout_ms', 1_001, 'must be a multiple of 50 from 500 to 10000'],
  ['election_timeout_ms', '1s', 'must be a multiple of 50 from 500 to 10000'],
  ['heartbeat_interval_ms', 0, 'must be a multiple of 50 from 50 to 2000'],
  ['heartbeat_interval_ms', 250, 'must be at most 1/5 of election_timeout_ms, which is 1000'],
] as const)('rejects %s of %j', ([key, value, message]) => {
  expect(raftConfigSchema.safeParse({ [key]: value }).error?.issues[0]).toMatchObject({ path: [key], message });
});
