// The routes under sys/regions. Autopilot carries out a switch; see core/src/regions/switch-step.ts.
import { type Call, createRouteFactory, type Engine } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, refuseNull, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { defaultRaftTimings, type RaftTimings } from '@lockstep/core/clocks/timings';
import {
  getDefaultMembershipChangeRules,
  getMembershipIndex,
  type RequestedMembershipChange,
} from '@lockstep/core/members/plan-change';
import type { Consensus } from '@lockstep/core/port';
import { planRegionSwitch, type RegionSwitchInput } from '@lockstep/core/regions/plan-switch';
import { getIntendedPrimary, listRegions } from '@lockstep/core/regions/regions';
import { readAutopilotSettings, readDesiredMemberRole } from '@lockstep/engine-system/cluster-state';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { formatWaiverEnd, readClusterAddress } from '@lockstep/engine-system/standby-settings';
import { readRecoveries } from '../../../apply/recoveries.ts';
import type { RegionSealCheck } from '../seals/region-seals.ts';
import { fetchMembers, requestMembershipChange } from '../members/leader-requests.ts';
import { buildRegionsReply, buildSwitchReply } from './region-replies.ts';
import { defineRoutes } from '@lockstep/contract/built-in-route';

/** Attempts to change the primary region. A switch in progress changes the membership three times. */
const primaryChangeAttemptsMax = 5;

export interface RegionRouteDependencies {
  readonly consensus: Consensus;
  /** Undefined means the default timings. */
  readonly raftTimings?: RaftTimings | undefined;
  readonly initialPrimaryRegion?: string | undefined;
  readonly checkSeals: RegionSealCheck;
}

const route = createRouteFactory<SystemFact>();

const checkSealsField = booleanField({
  description: "Have each member decrypt the root key with its own region's seals, and report the results",
  default: true,
});

/** Returns the routes that read the regions and change the primary. They change the member list, not the state. */
export function regionRoutes(deps: RegionRouteDependencies): Engine {
  return defineRoutes<SystemFact>({
    kind: 'regions',
    description: 'regions',
    facts: systemFacts,
    standby: { ordinaryWrites: ['*'] },
    routes: [
      route.harmless({
        operation: 'read',
        path: 'regions',
        isPriority: true,
        summary: 'List the regions, their members and their replication lag',
        fields: { check_seals: checkSealsField },
        handle: async (call, fields) => ({ reply: { data: await readRegions(deps, call, fields.check_seals) } }),
      }),
      route.reviewed({
        operation: 'write',
        path: 'regions/switch',
        isPriority: true,
        summary: 'Start moving the votes to a region; naming the current primary cancels a switch',
        needsSudo: true,
        fields: {
          region: textField({ description: 'Name of the region that becomes the primary', required: true, max: 63 }),
          dry_run: refuseNull(booleanField({ description: 'Check the region without making changes', default: false })),
        },
        handle: async (call, fields) => ({
          reply: { data: await retryIfOvertaken(() => startSwitch(deps, call, fields)) },
        }),
      }),
      route.reviewed({
        operation: 'delete',
        path: 'regions/primary',
        summary: 'Name no primary, so that the members of all regions can vote',
        needsSudo: true,
        fields: {},
        handle: async (call) => {
          await retryIfOvertaken(() => unsetPrimary(deps, call));
          return { reply: {} };
        },
      }),
    ],
  });
}

async function readRegions(deps: RegionRouteDependencies, call: Call, checksSeals: boolean): Promise<JsonObject> {
  const seals = checksSeals ? await deps.checkSeals(call.signal) : undefined;
  const excluded = new Set(readRecoveries(call.state).flatMap(({ excludedAddresses }) => excludedAddresses));
  for (const { apiAddress } of deps.consensus.status().members) excluded.delete(apiAddress);
  return {
    ...buildRegionsReply(deps.consensus, await fetchInput(deps, call), seals),
    excluded_addresses: [...excluded],
    cluster_address: readClusterAddress(call.state),
    waiver_expire_time: formatWaiverEnd(call),
  };
}

async function startSwitch(
  deps: RegionRouteDependencies,
  call: Call,
  { region, dry_run: isDryRun }: { readonly region: string; readonly dry_run: boolean },
): Promise<JsonObject> {
  const input = await fetchInput(deps, call);
  const plan = planRegionSwitch(input, region);
  const reply = buildSwitchReply(input.view, region, plan);
  if (isDryRun) return { dry_run: true, ...reply };
  if (plan.blocker !== undefined) throw new LockstepError('failed-precondition', plan.blocker);
  if (plan.change !== undefined) await recordPrimary(deps, input, plan.change);
  return reply;
}

async function unsetPrimary(deps: RegionRouteDependencies, call: Call): Promise<void> {
  const input = await fetchInput(deps, call);
  const { membership } = input.view;
  if (getIntendedPrimary(membership) === undefined) return;
  const blockers = [
    listRegions(membership).length === 2 &&
      'with voters in two regions, a broken link could stop both: first add a third region',
    deps.initialPrimaryRegion !== undefined &&
      "the cluster would name a primary again: first remove initial_primary_region from every node's configuration",
  ].filter((blocker) => blocker !== false);
  if (blockers.length > 0) throw new LockstepError('failed-precondition', blockers.join('; '));
  await recordPrimary(deps, input, { steps: [{ kind: 'update', node: input.view.leader }], members: [], primary: {} });
}

/** Fails if the membership has changed since `view`, because the record would undo a step of autopilot. */
async function recordPrimary(
  { consensus }: RegionRouteDependencies,
  { view }: RegionSwitchInput,
  change: RequestedMembershipChange,
): Promise<void> {
  await requestMembershipChange(consensus, { ...change, ifMembershipIndex: getMembershipIndex(view.membership) });
}

/** Plans a request again if autopilot changed the membership first, as it does several times during a switch. */
async function retryIfOvertaken<T>(request: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      const isOvertaken = error instanceof LockstepError && error.replyBody?.['reason'] === 'membership-index-mismatch';
      if (!isOvertaken || attempt >= primaryChangeAttemptsMax) throw error;
    }
  }
}

async function fetchInput(deps: RegionRouteDependencies, { state }: Call): Promise<RegionSwitchInput> {
  const { consensus, raftTimings = defaultRaftTimings } = deps;
  const view = await fetchMembers(consensus);
  const { reports } = consensus.status();
  return {
    view,
    getReport: (node) => reports.get(node),
    mayVote: (node, byDefault) => readDesiredMemberRole(state, node)?.isVoter ?? byDefault,
    changeRules: { ...getDefaultMembershipChangeRules(raftTimings), votersMin: readAutopilotSettings(state).minQuorum },
  };
}
