import { readTimedRecord } from '@lockstep/contract/cluster-time';
import type { ReadableState } from '@lockstep/contract/state';
import {
  clusterCaStorageKey,
  retainedClusterCasStorageKey,
  autopilotConfigStorageKey,
  desiredMemberRoleStorageKey,
  inviteStorageKey,
} from './keys.ts';
import {
  type AutopilotSettings,
  autopilotSettingsCodec,
  type ClusterCa,
  clusterCaCodec,
  retainedClusterCasCodec,
  memberIntentCodec,
  type StoredInvite,
  storedInviteCodec,
} from './facts.generated.ts';

/** Returns the cluster's CA. A cluster with configured `members` has none until it invites a node. */
export function readClusterCa(state: Pick<ReadableState, 'get'>): ClusterCa | undefined {
  const stored = state.get(clusterCaStorageKey);
  return stored === undefined ? undefined : clusterCaCodec.decode(stored);
}

/** Returns the CAs that a restore or an adoption has replaced, most recent first. */
export function readRetainedClusterCas(state: Pick<ReadableState, 'get'>): readonly ClusterCa[] {
  const stored = state.get(retainedClusterCasStorageKey);
  return stored === undefined ? [] : retainedClusterCasCodec.decode(stored).cas;
}

export function readInvite(state: Pick<ReadableState, 'get' | 'rewoundMs'>, id: string): StoredInvite | undefined {
  return readTimedRecord(state, inviteStorageKey(id), storedInviteCodec.decode, ['createdMs', 'expiresMs']);
}

/** Returns whether a member should be a voter. Undefined means that it keeps its current role. */
export function readDesiredMemberRole(
  state: Pick<ReadableState, 'get'>,
  node: number,
): { readonly isVoter: boolean } | undefined {
  const stored = state.get(desiredMemberRoleStorageKey(node));
  return stored === undefined ? undefined : memberIntentCodec.decode(stored);
}

/** Default autopilot settings, the same as Vault's. */
export const autopilotDefaults: AutopilotSettings = {
  cleansUpDeadServers: false,
  deadServerLastContactSeconds: 24 * 3_600,
  lastContactSeconds: 10,
  maxTrailingLogs: 1_000,
  minQuorum: 0,
  serverStabilizationSeconds: 10,
};

export function readAutopilotSettings(state: Pick<ReadableState, 'get'>): AutopilotSettings {
  const stored = state.get(autopilotConfigStorageKey);
  return stored === undefined ? autopilotDefaults : autopilotSettingsCodec.decode(stored);
}
