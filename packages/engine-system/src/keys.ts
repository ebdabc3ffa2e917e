/** The whole mount table, in one value: a request's mount is found in a table that is parsed once for each change. */
export const mountsKey = 'mounts';
/** The settings of `auth/token`, once it was tuned. */
export const tokenSettingsKey = 'token-settings';
/** A counter: the fact version in force. */
export const factVersionKey = 'fact-version';
/** The versions of Lockstep that have led, in one value. */
export const versionsKey = 'versions';
/** Each time that the cluster went on by force; control entries bring it. */
export const recoveriesKey = 'recoveries';
/** All quotas, in one value. */
export const quotasKey = 'quotas';
/** The catalog of plugins, in one value. */
export const pluginsKey = 'plugins';
export const quotaSettingsKey = 'quota-settings';
/** Encrypted key shares, where a rekey was asked to keep them. */
export const shareBackupKey = 'share-backup';
export const disabledPrefix = 'disabled/';
/** Mounts that were unmounted a moment ago. */
export const leftPrefix = 'left/';

/** The cluster's own certificate authority. */
export const authorityKey = 'cluster/authority';
/** Autopilot's settings; its defaults where it is not there. */
export const autopilotKey = 'cluster/autopilot';
export const invitePrefix = 'cluster/invite/';
export const intentPrefix = 'cluster/intent/';

/** An invitation, used or not. */
export function inviteKey(id: string): string {
  return `${invitePrefix}${id}`;
}

/** Whether a member is to vote. */
export function intentKey(node: number): string {
  return `${intentPrefix}${node}`;
}

export function leftKey(id: string): string {
  return `${leftPrefix}${id}`;
}

/** A mount whose contents the sweeper has still to remove; empty value. */
export function disabledKey(id: string): string {
  return `${disabledPrefix}${id}`;
}
