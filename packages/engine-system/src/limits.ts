/** The mount table is one value of the state, read with every request and rewritten with every change: a thousand mounts are 300 KB. */
export const mountsMax = 1_000;
/** Longer than any path in use; together with a secret's own path it stays below a state key's bound. */
export const mountPathLengthMax = 256;
/** A state key has room for the owner's id besides. */
export const cubbyholePathLengthMax = 512;
/** Values that a list of a cubbyhole looks at: it is for a few. */
export const cubbyholeListMax = 10_000;
/** Quotas are read with every request. */
export const quotasMax = 1_000;
/** Looked through with each request. */
export const exemptPathsMax = 100;
/** For people to read. */
export const descriptionLengthMax = 1_024;
/** Vault's default and largest lease: 768 hours. */
export const defaultTtlSeconds: number = 768 * 3_600;
/** Members tell about themselves each second, and an election takes two: below a second nobody would be healthy for long. */
export const autopilotContactSecondsMin = 1;
/** Vault's least: a restart, or a host that starts anew, must not cost a member its place. */
export const autopilotDeadSecondsMin = 60;
/** Vault's least where the dead are removed: of three voters, two are a quorum still when one more is lost. */
export const autopilotQuorumMinForCleanup = 3;
/** As many as there may be members (core's rosterMembersMax). */
export const autopilotQuorumMax = 256;
/** Chains of audit lines whose heads are kept of each node: one for each start and device, so that months of files can be proven. */
export const chainsKept = 128;
/** Nodes whose heads are told: more than a cluster ever had. */
export const toldNodesMax = 1_000;
/** Every request is looked at for them. */
export const shownHeadersMax = 100;
/** Every line goes to each. */
export const devicesMax = 16;
/** Plugins in the catalog, each version for itself: it is one value of the state. */
export const pluginsMax = 200;
/** Arguments of a plugin, and settings of its environment. */
export const pluginSettingsMax = 64;
/** Characters of each. */
export const pluginSettingLengthMax = 4_096;
/** Versions that led, of which `sys/version-history` tells: the newest ones. */
export const versionsRememberedMax = 200;
/** Names in each of a mount's two header lists, and characters of one name: all mounts share one stored value. */
export const mountHeadersMax = 16;
export const mountHeaderLengthMax = 64;
