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

/** How far an upgrade has come: what the cluster goes by, and what each member's build speaks. */
export interface Upgrade {
  readonly inForce: number;
  /** What it may go by once all members have told that they speak it; the version in force where there is nothing newer. */
  readonly next: number;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    /** Undefined of one that is silent. */
    readonly build: Build | undefined;
  }[];
  /** Why it can't be finished now; undefined where it can, or where there is nothing to finish. */
  readonly hindrance: string | undefined;
}

/** As this node has heard the members in the last seconds. */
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

/** From then on the cluster goes by what the new build brought, and no member may run an older one. Refused until all of them speak it. */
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
