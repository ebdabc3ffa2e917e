/** Key of the mount table. It is one value, so that routing can use a table that is parsed once per change. */
export const mountsKey = 'mounts';
/** Key of the `auth/token` settings. Absent until that mount is tuned. */
export const tokenSettingsKey = 'token-settings';
/** Key of the active fact version, stored as a counter. */
export const factVersionKey = 'fact-version';
/** Key of the history of Lockstep versions that have led the cluster. */
export const versionsKey = 'versions';
/** Key of the history of forced recoveries, which control entries update. */
export const recoveriesKey = 'recoveries';
/** Key of the list of quotas. */
export const quotasKey = 'quotas';
/** Key of the plugin catalog. */
export const pluginsKey = 'plugins';
export const quotaSettingsKey = 'quota-settings';
/** Key of the encrypted key shares. Present only if a rekey requested a backup. */
export const shareBackupKey = 'share-backup';
export const disabledMountPrefix = 'disabled/';
/** Key prefix of recently unmounted mounts, which are retained for late revocations. */
export const detachedMountPrefix = 'left/';

/** Key of the cluster's CA. */
export const clusterCaKey = 'cluster/authority';
/** Key of the autopilot settings. The defaults apply if it is absent. */
export const autopilotKey = 'cluster/autopilot';
export const invitePrefix = 'cluster/invite/';
export const memberIntentPrefix = 'cluster/intent/';

/** Returns the key of an invitation, whether used or unused. */
export function inviteKey(id: string): string {
  return `${invitePrefix}${id}`;
}

/** Returns the key of a member's desired role (voter or non-voter). */
export function memberIntentKey(node: number): string {
  return `${memberIntentPrefix}${node}`;
}

export function detachedMountKey(id: string): string {
  return `${detachedMountPrefix}${id}`;
}

/** Returns the marker key of a disabled mount whose data the sweeper has not deleted yet. */
export function disabledMountKey(id: string): string {
  return `${disabledMountPrefix}${id}`;
}
