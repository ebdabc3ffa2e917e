import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import type { MemberStatusReport } from '@lockstep/core/members/member-reports';
import type { BuildInfo } from '@lockstep/core/peers/node-report';
import { expect, test } from 'vitest';
import { getUpgradeStatus, buildUpgradeReply } from '@lockstep/server/features/cluster/members/upgrade';

const next = newestFactVersion;
const currentBuild: BuildInfo = { supportedVersion: next, program: '2.0.0' };
const previousBuild: BuildInfo = { supportedVersion: next - 1, program: '1.0.0' };

/**
 * Builds the upgrade status response for a cluster. `builds` has each member's version, or undefined if the member is
 * unreachable.
 */
function buildReply(
  activeVersion: number,
  builds: readonly (BuildInfo | undefined)[],
): ReturnType<typeof buildUpgradeReply> {
  const nodes = builds.map((_, index) => NodeId(index + 1));
  const voters = nodes.slice(0, 2);
  const learners = nodes.slice(2);
  const report = {
    term: 1,
    lastIndex: 0,
    floor: 0,
    disk: 'ok',
    freeBytes: 0,
    stopBytes: 0,
    problems: [],
    checkpoint: undefined,
  };
  const reports = new Map<NodeId, MemberStatusReport>();
  for (const [index, build] of builds.entries())
    if (build !== undefined) reports.set(NodeId(index + 1), { ...report, disk: 'ok', build });
  const members = nodes.map((node) => ({
    node,
    name: `node-${node}`,
    peerAddress: '',
    apiAddress: '',
    grpcAddress: '',
    pin: '',
    incarnation: 1,
  }));
  const memberList = { index: LogIndex(1), epoch: 0, members, removed: [] };
  const membership = { voters, votersOutgoing: [], learners, learnersNext: [], autoLeave: false, memberList };
  return buildUpgradeReply(getUpgradeStatus(activeVersion, { membership, reports }));
}

test.each<readonly [string, number, readonly (BuildInfo | undefined)[], object]>([
  [
    'can be finished once every member supports the next version',
    next - 1,
    [currentBuild, currentBuild, currentBuild],
    { can_finish: true },
  ],
  [
    'waits for a voter that runs the previous build',
    next - 1,
    [currentBuild, previousBuild],
    { can_finish: false, blocked_reason: `node node-2 runs 1.0.0, which supports fact version ${next - 1}: update it` },
  ],
  [
    'waits for an unreachable learner',
    next - 1,
    [currentBuild, currentBuild, undefined],
    { can_finish: false, blocked_reason: 'node node-3 is unreachable: start it, or remove it' },
  ],
  [
    'cannot be finished if there is no newer version',
    next,
    [currentBuild, currentBuild, undefined],
    { can_finish: false, blocked_reason: '' },
  ],
  [
    'is also reported by a node on the older build',
    next,
    [currentBuild, { supportedVersion: next + 1, program: '3.0.0' }],
    { can_finish: false, next_fact_version: next + 1 },
  ],
])('an upgrade %s', (_, activeVersion, builds, expected) => {
  expect(buildReply(activeVersion, builds)).toMatchObject({ fact_version: activeVersion, ...expected });
});
