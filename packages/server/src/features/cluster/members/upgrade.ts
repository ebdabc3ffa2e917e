import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import type { JsonObject } from '@lockstep/contract/json';
import type { BuildInfo } from '@lockstep/core/peers/node-report';
import type { NodeStatus } from '@lockstep/core/port';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { findMemberById } from '@lockstep/core/raft/member-list';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import type { SystemFact } from '@lockstep/engine-system/facts.generated';

/** Progress of a rolling upgrade: the active fact version and each member's build. */
export interface UpgradeStatus {
  readonly activeVersion: number;
  /** Fact version to activate once all members support it. Equals the active version if there is no newer one. */
  readonly next: number;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    /** The member's build, or undefined if the member is unreachable. */
    readonly build: BuildInfo | undefined;
  }[];
  /** Reason that the upgrade cannot be finished yet. Undefined if it can, or if no upgrade is pending. */
  readonly blocker: string | undefined;
}

/** Computes the upgrade status from the members' recent status reports. */
export function getUpgradeStatus(
  activeVersion: number,
  { membership, reports }: Pick<NodeStatus, 'membership' | 'reports'>,
): UpgradeStatus {
  const members = listMemberIds(membership).map((node) => ({
    id: String(node),
    name: findMemberById(membership, node)?.name ?? '',
    build: reports.get(node)?.build,
  }));
  const next = Math.max(activeVersion, newestFactVersion, ...members.map(({ build }) => build?.supportedVersion ?? 0));
  const notReady = members.filter(({ build }) => build === undefined || build.supportedVersion < next);
  const blocker =
    next === activeVersion || notReady.length === 0 ? undefined : notReady.map(describeBlocker).join('; ');
  return { activeVersion, next, members, blocker };
}

function describeBlocker({ id, name, build }: UpgradeStatus['members'][number]): string {
  const label = `node ${name === '' ? id : name}`;
  return build === undefined
    ? `${label} is unreachable: start it, or remove it`
    : `${label} runs ${build.program}, which supports fact version ${build.supportedVersion}: update it`;
}

export function buildUpgradeReply({ activeVersion, next, members, blocker }: UpgradeStatus): JsonObject {
  return {
    fact_version: activeVersion,
    next_fact_version: next,
    can_finish: next > activeVersion && blocker === undefined,
    blocked_reason: blocker ?? '',
    members: members.map(({ id, name, build }) => ({
      id,
      name,
      program: build?.program ?? '',
      fact_version: build?.supportedVersion ?? 0,
    })),
  };
}

/**
 * Raises the cluster's fact version. Older builds cannot run afterwards. Throws `failed-precondition` until all
 * members support the new version.
 */
export function finishUpgrade(call: Call, status: NodeStatus, isDryRun: boolean): Decision<SystemFact> {
  const upgrade = getUpgradeStatus(readFactVersion(call.state), status);
  if (isDryRun) return { reply: { data: buildUpgradeReply(upgrade) } };
  const { activeVersion, next, blocker } = upgrade;
  if (blocker !== undefined)
    throw new LockstepError('failed-precondition', `the upgrade to version ${next} can't be finished yet: ${blocker}`);
  const reply = { data: buildUpgradeReply({ ...upgrade, activeVersion: next }) };
  if (next === activeVersion) return { reply };
  return { facts: [{ type: 'factVersionRaised', version: next }], reply };
}
