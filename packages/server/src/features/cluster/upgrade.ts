import { type Call, type Decision, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import type { JsonObject } from '@lockstep/contract/json';
import type { Build } from '@lockstep/core/peers/node-report';
import type { NodeStatus } from '@lockstep/core/port';
import { membersOf } from '@lockstep/core/raft/membership';
import { memberOf } from '@lockstep/core/raft/roster';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import type { SystemFact } from '@lockstep/engine-system/facts.generated';
import { factVersionKey } from '@lockstep/engine-system/keys';

/** Progress of a rolling upgrade: the active fact version and each member's build. */
export interface Upgrade {
  readonly inForce: number;
  /** Fact version to activate once all members support it. Equals the active version if there is no newer one. */
  readonly next: number;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    /** The member's build, or undefined if the member is unreachable. */
    readonly build: Build | undefined;
  }[];
  /** Reason that the upgrade cannot be finished yet. Undefined if it can, or if no upgrade is pending. */
  readonly hindrance: string | undefined;
}

/** Computes the upgrade status from the members' recent status reports. */
export function upgradeOf(
  inForce: number,
  { membership, reports }: Pick<NodeStatus, 'membership' | 'reports'>,
): Upgrade {
  const members = membersOf(membership).map((node) => ({
    id: String(node),
    name: memberOf(membership, node)?.name ?? '',
    build: reports.get(node)?.build,
  }));
  const next = Math.max(inForce, newestFactVersion, ...members.map(({ build }) => build?.speaks ?? 0));
  const lacking = members.filter(({ build }) => build === undefined || build.speaks < next);
  const hindrance = next === inForce || lacking.length === 0 ? undefined : lacking.map(whyNotYet).join('; ');
  return { inForce, next, members, hindrance };
}

function whyNotYet({ id, name, build }: Upgrade['members'][number]): string {
  const who = `node ${name === '' ? id : name}`;
  return build === undefined
    ? `${who} is unreachable: start it, or remove it`
    : `${who} runs ${build.program}, which supports fact version ${build.speaks}: update it`;
}

export function upgradeReply({ inForce, next, members, hindrance }: Upgrade): JsonObject {
  return {
    fact_version: inForce,
    next_fact_version: next,
    can_finish: next > inForce && hindrance === undefined,
    hindrance: hindrance ?? '',
    members: members.map(({ id, name, build }) => ({
      id,
      name,
      program: build?.program ?? '',
      fact_version: build?.speaks ?? 0,
    })),
  };
}

/**
 * Raises the cluster's fact version, after which older builds cannot run. Throws `failed-precondition` until all
 * members support the new version.
 */
export function finishUpgrade(call: Call, status: NodeStatus, isDryRun: boolean): Decision<SystemFact> {
  const upgrade = upgradeOf(readFactVersion(call.state), status);
  if (isDryRun) return { reply: { data: upgradeReply(upgrade) } };
  const { inForce, next, hindrance } = upgrade;
  if (hindrance !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `the upgrade to version ${next} can't be finished yet: ${hindrance}`,
    );
  const reply = { data: upgradeReply({ ...upgrade, inForce: next }) };
  if (next === inForce) return { reply };
  return {
    facts: [{ type: 'factVersionRaised', version: next }],
    expects: [unchanged(call.state, factVersionKey)],
    reply,
  };
}
