// START HERE: the routes under sys/cluster and their Vault-compatible equivalents.
import { defineEngine, type Engine, type Route, routesOf } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, integerField, textField } from '@lockstep/contract/fields';
import type { NodeId } from '@lockstep/contract/ids';
import { defaultRules } from '@lockstep/core/members/plan-change';
import type { Consensus } from '@lockstep/core/port';
import type { MembershipStep } from '@lockstep/core/raft/types';
import { defaultTimings } from '@lockstep/core/clocks/timings';
import type { ReadableState } from '@lockstep/contract/state';
import { readAutopilot, readIntent } from '@lockstep/engine-system/cluster-state';
import { readFactVersion } from '@lockstep/engine-system/fact-version';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { askMembers } from './ask-leader.ts';
import { askAutopilot, autopilotReply } from './autopilot-state.ts';
import { type ChangeParts, changeMember, transferLeadership } from './change-members.ts';
import { joinRoutes, type JoinRouteParts } from './join-routes.ts';
import { membersReply } from './member-replies.ts';
import { recoveriesReply } from '../../apply/recoveries.ts';
import { finishUpgrade, upgradeOf, upgradeReply } from './upgrade.ts';
import { haStatus, raftConfiguration } from './vault-raft.ts';

export interface MemberRouteParts extends Omit<JoinRouteParts, 'rules'> {
  readonly consensus: Consensus;
  /** Id of the local node. */
  readonly id: NodeId;
  /** Returns the system mount's state, for reads outside a request. */
  readonly state: () => ReadableState;
}

const dryRun = booleanField({ description: 'Report the effect on the quorum without making changes', default: false });
const changeFields = {
  if_membership_index: integerField({
    description: 'Apply the change only if the current membership_index equals this value',
    min: 1,
  }),
  dry_run: dryRun,
};
const node = textField({ description: 'Id or name of the member', required: true, max: 64 });
const serverId = textField({ description: 'Id or name of the member', required: true, max: 64 });

/** Returns the engine that reads and changes cluster membership. The system mount applies its facts. */
export function memberRoutes(of: MemberRouteParts): Engine {
  return defineEngine<SystemFact>({
    kind: 'members',
    description: 'cluster membership',
    facts: systemFacts,
    routes: [
      ...ownRoutes(of),
      ...upgradeRoutes(of),
      ...joinRoutes({ ...of, rules: () => partsOf(of).rules }),
      ...vaultRoutes(of),
    ],
    apply: () => {
      throw new Error('invariant broken: facts of members are applied by the system’s mount');
    },
  });
}

const route = routesOf<SystemFact>();

/** Builds the dependencies of a membership change. Autopilot's `min_quorum` also applies to manual changes. */
function partsOf({ consensus, state, record }: MemberRouteParts): ChangeParts {
  const votersMin = Math.max(1, readAutopilot(state()).minQuorum);
  const rules = { ...defaultRules(defaultTimings), votersMin };
  return { consensus, rules, intend: async (steps) => await record(steps.flatMap(intentOf), []) };
}

function intentOf({ kind, node: member }: MembershipStep): readonly SystemFact[] {
  if (kind === 'update') return [];
  return [{ type: 'memberIntentSet', node: member, isVoter: kind === 'add-voter', isRemoved: kind === 'remove' }];
}

function ownRoutes(of: MemberRouteParts): readonly Route<SystemFact>[] {
  const changeRoute = (
    path: string,
    kind: 'add-voter' | 'add-learner' | 'remove',
    summary: string,
  ): Route<SystemFact> =>
    route({
      operation: 'write',
      path,
      summary,
      needsSudo: true,
      fields: { node, ...changeFields },
      handle: async (_call, fields) => await changeMember(partsOf(of), { kind, ...fields }),
    });
  return [
    route({
      operation: 'read',
      path: 'cluster/members',
      summary: 'List the members, their health and the quorum',
      fields: {},
      handle: async ({ state }) => {
        const isMeantToVote = (member: NodeId): boolean | undefined => readIntent(state, member)?.isVoter;
        const { rules } = partsOf(of);
        const data = membersReply(await askMembers(of.consensus), { rules, isMeantToVote });
        return { reply: { data: { ...data, recoveries: recoveriesReply(state) } } };
      },
    }),
    changeRoute('cluster/promote', 'add-voter', 'Promote a caught-up learner to voter'),
    changeRoute('cluster/demote', 'add-learner', 'Demote a voter to learner'),
    changeRoute('cluster/remove', 'remove', 'Remove a member permanently; its id cannot be reused'),
    route({
      operation: 'write',
      path: 'cluster/transfer',
      summary: 'Transfer leadership to the given voter, or to the most up-to-date one',
      needsSudo: true,
      fields: { node: textField({ description: 'Id or name of the voter', max: 64 }), dry_run: dryRun },
      handle: async (_call, fields) => await transferLeadership(partsOf(of), fields),
    }),
    route({
      operation: 'write',
      path: 'cluster/leave',
      summary: 'Transfer leadership if needed and remove this node from the cluster',
      needsSudo: true,
      fields: changeFields,
      handle: async (_call, fields) =>
        await changeMember(partsOf(of), { kind: 'remove', node: String(of.id), ...fields }),
    }),
  ];
}

function upgradeRoutes({ consensus }: MemberRouteParts): readonly Route<SystemFact>[] {
  return [
    route({
      operation: 'read',
      path: 'cluster/upgrade',
      summary: 'Read the active fact version and the version that each member supports',
      fields: {},
      handle: ({ state }) => ({
        reply: { data: upgradeReply(upgradeOf(readFactVersion(state), consensus.status())) },
      }),
    }),
    route({
      operation: 'write',
      path: 'cluster/upgrade',
      summary:
        'Finish an upgrade, which enables new features and prevents a downgrade',
      needsSudo: true,
      fields: { dry_run: booleanField({ description: 'Report the upgrade status without making changes', default: false }) },
      handle: (call, fields) => finishUpgrade(call, consensus.status(), fields.dry_run),
    }),
  ];
}

function vaultRoutes(of: MemberRouteParts): readonly Route<SystemFact>[] {
  const changeRoute = (
    path: string,
    kind: 'add-voter' | 'add-learner' | 'remove',
    summary: string,
  ): Route<SystemFact> =>
    route({
      operation: 'write',
      path: `storage/raft/${path}`,
      summary,
      needsSudo: true,
      fields: { server_id: serverId, ...changeFields },
      handle: async (_call, { server_id, ...fields }) =>
        await changeMember(partsOf(of), { kind, node: server_id, ...fields }),
    });
  return [
    route({
      operation: 'read',
      path: 'storage/raft/configuration',
      summary: 'Read the Raft configuration in Vault\'s format',
      fields: {},
      handle: async () => ({ reply: { data: raftConfiguration(await askMembers(of.consensus)) } }),
    }),
    route({
      operation: 'read',
      path: 'ha-status',
      summary: 'List the members with their addresses and versions in Vault\'s format',
      fields: {},
      handle: () => ({ reply: { data: haStatus(of.consensus.status()) } }),
    }),
    route({
      operation: 'read',
      path: 'storage/raft/autopilot/state',
      summary: 'Read the health of the members from the leader\'s autopilot',
      fields: {},
      handle: async ({ state, now }) => ({
        reply: { data: autopilotReply(await askAutopilot(of.consensus), { settings: readAutopilot(state), now }) },
      }),
    }),
    changeRoute('remove-peer', 'remove', 'Remove a member (alias of cluster/remove)'),
    changeRoute('promote', 'add-voter', 'Promote a learner (alias of cluster/promote)'),
    changeRoute('demote', 'add-learner', 'Demote a voter (alias of cluster/demote)'),
    ...(['bootstrap', 'bootstrap/challenge', 'bootstrap/answer'] as const).map((path) =>
      route({
        operation: 'write',
        path: `storage/raft/${path}`,
        summary: 'Not supported: nodes join by invitation',
        fields: {},
        needsSudo: true,
        handle: () => {
          throw new LockstepError(
            'failed-precondition',
            'only Lockstep nodes can join, and they need an invitation: lockstep cluster invite',
          );
        },
      }),
    ),
  ];
}
