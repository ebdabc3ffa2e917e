/** Storage key of the mount table. The whole table is stored as one value. */
export const mountsKey = 'mounts';
/** Storage key of the `auth/token` settings. Absent until that mount is tuned. */
export const tokenSettingsKey = 'token-settings';
/** Storage key of the active fact version, which is the newest format that may be written to the log. */
export const factVersionStorageKey = 'fact-version';
/** Storage key of the history of Lockstep versions that the cluster's leaders have run. */
export const versionHistoryKey = 'versions';
/** Storage key of the history of forced recoveries from quorum loss. */
export const recoveryHistoryStorageKey = 'recoveries';
/** Storage key of the list of quotas. */
export const quotasKey = 'quotas';
/** Storage key of the plugin catalog. */
export const pluginsKey = 'plugins';
export const quotaSettingsKey = 'quota-settings';
/** Storage key of the encrypted key shares. Present only if a rekey requested a backup. */
export const keyShareBackupStorageKey = 'share-backup';
export const mountPendingDeletionPrefix = 'disabled/';
/**
 * Storage key prefix of recently disabled mounts. Their records are kept so that credentials whose creation overlapped
 * the unmount can still be revoked.
 */
export const recentlyDisabledMountPrefix = 'left/';

/** Storage key of the cluster's CA. */
export const clusterCaStorageKey = 'cluster/authority';
export const retainedClusterCasStorageKey = 'cluster/retained-authorities';
/** Storage key of the autopilot settings. The defaults apply if it is absent. */
export const autopilotConfigStorageKey = 'cluster/autopilot';
export const invitePrefix = 'cluster/invite/';
export const desiredMemberRolePrefix = 'cluster/intent/';
/** Storage key of the cluster's stable address. */
export const clusterAddressKey = 'cluster/address';
/** Storage key of the waiver of the wait for standby regions. */
export const standbyWaiverKey = 'cluster/standby-waiver';

/** Returns the storage key of an invitation to join the cluster. */
export function inviteStorageKey(id: string): string {
  return `${invitePrefix}${id}`;
}

/** Returns the storage key of a member's desired role (voter or non-voter). */
export function desiredMemberRoleStorageKey(node: number): string {
  return `${desiredMemberRolePrefix}${node}`;
}

export function recentlyDisabledMountStorageKey(id: string): string {
  return `${recentlyDisabledMountPrefix}${id}`;
}

/** Returns the storage key that flags a disabled mount's data for background deletion. */
export function mountPendingDeletionStorageKey(id: string): string {
  return `${mountPendingDeletionPrefix}${id}`;
}
