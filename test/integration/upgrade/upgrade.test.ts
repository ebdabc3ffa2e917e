import { mkdtempDisposableSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { newestFactVersion, oldestFactVersion } from '@lockstep/contract/fact-version';
import type { MemberStatusReport } from '@lockstep/core/members/member-reports';
import type { BuildInfo } from '@lockstep/core/peers/node-report';
import { expect, test } from 'vitest';
import { playRecording } from '../../support/play-recording.fixture.ts';
import { oldestRecording, readRecording } from '../../support/recording.fixture.ts';
import { getUpgradeStatus, buildUpgradeReply } from '@lockstep/server/features/cluster/upgrade';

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
  const [voters, learners] = [nodes.slice(0, 2), nodes.slice(2)];
  const report = { term: 1, lastIndex: 0, floor: 0, disk: 'ok', freeBytes: 0, stopBytes: 0, checkpoint: undefined };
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

test('raises the fact version only when an operator finishes the upgrade', async () => {
  const folder = oldestRecording;
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-upgrade-'));
  const membership = { ...readRecording(folder).snapshot.membership, learners: [NodeId(5)] };
  const node = await playRecording(folder, { directory, from: 'the first entry', membership });
  try {
    const token = readRecording(folder).rootToken;
    const callUpgrade = async (operation: 'read' | 'write', data = {}): Promise<unknown> =>
      (await node.send({ operation, path: 'sys/cluster/upgrade', data, token })).data;
    // Node 5 is not running and therefore blocks the upgrade.
    await expect(callUpgrade('write')).rejects.toThrow('node 5 is unreachable: start it, or remove it');
    await node.send({ operation: 'write', path: 'sys/cluster/remove', data: { node: '5' }, token });
    expect(await callUpgrade('read')).toMatchObject({
      fact_version: oldestFactVersion,
      next_fact_version: next,
      can_finish: true,
    });
    expect(await callUpgrade('write', { dry_run: true })).toMatchObject({ fact_version: oldestFactVersion });
    expect(node.runtime.factVersion).toBe(oldestFactVersion);
    expect(await callUpgrade('write')).toMatchObject({ fact_version: next, can_finish: false });
    expect(node.runtime.factVersion).toBe(next);
    // Finishing the upgrade is idempotent.
    expect(await callUpgrade('write')).toMatchObject({ fact_version: next });
  } finally {
    await node.close();
    rmSync(directory, { recursive: true });
  }
});

test('a console login returns its token instead of a cookie until the upgrade is finished', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'lockstep-upgrade-'));
  const node = await playRecording(oldestRecording, { directory: directory.path, from: 'the first entry' });
  try {
    const write = (path: string, data = {}, token = readRecording(oldestRecording).rootToken) =>
      node.send({ operation: 'write', path, data, token, consoleMode: 'login' });
    await write('sys/auth/console', { type: 'userpass' });
    await write('auth/console/users/ada', { password: 'pw' });
    const logIn = async () => (await write('auth/console/login/ada', { password: 'pw' })).auth?.clientToken;
    const token = await logIn();
    expect(token).toMatch(/^hvs\./);
    await expect(write('sys/console/session', {}, token)).rejects.toThrow('after the upgrade is finished');
    await write('sys/cluster/upgrade');
    expect(await logIn()).toBe('');
    expect((await write('sys/console/session', {}, token)).data).toHaveProperty('idle_ttl');
  } finally {
    await node.close();
  }
});
