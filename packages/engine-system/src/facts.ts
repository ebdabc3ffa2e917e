import {
  bool,
  bytes,
  type Codec,
  type Field,
  facts,
  type MessageCodec,
  message,
  repeatedEmbed,
  repeatedText,
  text,
  uint,
} from '@lockstep/contract/wire';

export interface MountOption {
  readonly key: string;
  readonly value: string;
}

/** One mount: an engine at a path. */
export interface MountRecord extends LockoutSettings, StatedSettings {
  /** Random, never used again. */
  readonly id: string;
  readonly kind: string;
  /** With a trailing slash. */
  readonly path: string;
  readonly namespace: string;
  readonly description: string;
  readonly options: readonly MountOption[];
  /** 0 is the system's default. */
  readonly defaultLeaseTtlSeconds: number;
  readonly maxLeaseTtlSeconds: number;
  readonly accessor: string;
  readonly uuid: string;
  readonly createdMs: number;
  readonly isListed: boolean;
  /** It is being unmounted: no request reaches it any more, and it goes once the last that it gave out is taken back. */
  readonly isClosing: boolean;
  /** What its logins give where their role doesn't say; empty is `default-service`. */
  readonly tokenKind: string;
  /** Where it was before its last move; empty where it never was elsewhere. */
  readonly movedFrom: string;
  /** Names that move to who asks how it stands. */
  readonly migration: string;
  /** What it gave out under its former path is being taken back. */
  readonly isMoving: boolean;
  /** Always holds, since nothing is replicated to another cluster. Stored so that clients read back what they wrote. */
  readonly isLocal: boolean;
  /** Only stored, as in OpenBao and Vault's community edition. */
  readonly isSealWrapped: boolean;
}

/** Stored so that clients read back what they wrote. Built-in engines use their protocols' headers without these lists. */
export interface StatedSettings {
  /** `listing_visibility` was set to `hidden`, which is also the default. */
  readonly isHidden: boolean;
  readonly requestHeaders: readonly string[];
  readonly responseHeaders: readonly string[];
}

/** When a mount for logins locks somebody out; 0 is Vault's default. */
export interface LockoutSettings {
  readonly lockoutThreshold: number;
  readonly lockoutSeconds: number;
  readonly lockoutResetSeconds: number;
  readonly isLockoutOff: boolean;
}

/** What a `MountRecord` says where nothing was said. */
export const plainMount: LockoutSettings &
  StatedSettings &
  Pick<MountRecord, 'isClosing' | 'tokenKind' | 'movedFrom' | 'migration' | 'isMoving' | 'isLocal' | 'isSealWrapped'> =
  {
    isClosing: false,
    tokenKind: '',
    lockoutThreshold: 0,
    lockoutSeconds: 0,
    lockoutResetSeconds: 0,
    isLockoutOff: false,
    movedFrom: '',
    migration: '',
    isMoving: false,
    isLocal: false,
    isSealWrapped: false,
    isHidden: false,
    requestHeaders: [],
    responseHeaders: [],
  };

export interface TunedMount extends LockoutSettings, StatedSettings {
  readonly id: string;
  readonly description: string;
  readonly options: readonly MountOption[];
  readonly defaultLeaseTtlSeconds: number;
  readonly maxLeaseTtlSeconds: number;
  readonly isListed: boolean;
  readonly tokenKind: string;
}

/** Everything that can happen to the mount table, and to the cluster as one. */
export type SystemFact =
  | ({ readonly type: 'mountEnabled' } & MountRecord)
  | { readonly type: 'mountDisabled'; readonly id: string }
  | ({ readonly type: 'mountTuned' } & TunedMount)
  | { readonly type: 'mountClosed'; readonly id: string }
  /** Nothing is left that it gave out. What was asked of other systems for it may still be done: until it is disabled, that can be taken back. */
  | { readonly type: 'mountLeft'; readonly id: string }
  /** All that it holds is kept by its id, and so stays as it is. */
  | { readonly type: 'mountMoved'; readonly id: string; readonly path: string; readonly migration: string }
  /** Nothing is left that it gave out under its former path. */
  | { readonly type: 'mountSettled'; readonly id: string }
  | ({ readonly type: 'quotaStored' } & Quota)
  | { readonly type: 'quotaRemoved'; readonly kind: string; readonly name: string }
  | ({ readonly type: 'pluginRegistered' } & RegisteredPlugin)
  | { readonly type: 'pluginDeregistered'; readonly name: string; readonly version: string }
  /** Each node starts it anew. */
  | { readonly type: 'pluginReloaded'; readonly name: string }
  | ({ readonly type: 'quotasConfigured' } & QuotaSettings)
  /** Encrypted for their holders; instead of those that were kept before. */
  | ({ readonly type: 'sharesBackedUp' } & ShareBackup)
  | { readonly type: 'shareBackupForgotten' }
  /** Every member speaks it. */
  | { readonly type: 'factVersionRaised'; readonly version: number }
  /** A node that runs this version of Lockstep leads; recorded the first time. */
  | { readonly type: 'versionLed'; readonly version: string }
  | ({ readonly type: 'clusterAuthorityMade' } & ClusterAuthority)
  | ({ readonly type: 'inviteMade' } & Invite)
  /** By the node that joins with it, which may come again; no other may. */
  | { readonly type: 'inviteUsed'; readonly id: string; readonly node: number; readonly pin: string }
  /** They were revoked, or are over. */
  | { readonly type: 'invitesForgotten'; readonly ids: readonly string[] }
  | ({ readonly type: 'memberIntended' } & MemberIntent)
  | ({ readonly type: 'autopilotConfigured' } & AutopilotSettings);

/** Signs the certificates of nodes. What counts between nodes is the keys that the membership pins; this is what a newcomer trusts. */
export interface ClusterAuthority {
  /** DER. */
  readonly certificate: Uint8Array;
  /** Storing it is the feature: state and log are sealed below apply. */
  readonly pkcs8: Uint8Array;
}

/** One node may join with it. */
export interface Invite {
  /** Random, in hexadecimal. */
  readonly id: string;
  /** Who joins proves that it has the secret which this was derived from. */
  readonly key: Uint8Array;
  /** For people to read. */
  readonly note: string;
  /** The node is to vote, once it has caught up. */
  readonly isVoter: boolean;
  readonly createdMs: number;
  readonly expiresMs: number;
}

/** Whether a member is to vote: what autopilot goes by. */
export interface MemberIntent {
  readonly node: number;
  readonly isVoter: boolean;
  /** It is a member no more. */
  readonly isGone: boolean;
}

/** Vault's settings, by Vault's defaults. Times in seconds. */
export interface AutopilotSettings {
  readonly cleansUpDeadServers: boolean;
  readonly deadServerLastContactSeconds: number;
  readonly lastContactSeconds: number;
  readonly maxTrailingLogs: number;
  /** Voters are not made fewer than this; 0 sets no bound. */
  readonly minQuorum: number;
  readonly serverStabilizationSeconds: number;
}

/** A database's plugin, as operators allow it on every node. */
export interface RegisteredPlugin {
  readonly name: string;
  /** `v1.2.3`; empty for the one that is used where no version is asked for. */
  readonly version: string;
  /** A file's name in the plugin directory of each node. */
  readonly command: string;
  /** Hex, of the file. */
  readonly sha256: string;
  readonly args: readonly string[];
  /** `NAME=value`. May hold secrets. */
  readonly env: readonly string[];
}

export const registeredPlugin: MessageCodec<RegisteredPlugin> = message({
  name: text(1),
  version: text(2),
  command: text(3),
  sha256: text(4),
  args: repeatedText(5),
  env: repeatedText(6),
});
/** Key shares that nobody but their holders can read. */
export interface ShareBackup {
  /** Of the rekey that made them. */
  readonly nonce: string;
  readonly shares: readonly BackedUpShare[];
}

export interface BackedUpShare {
  /** Of the holder's PGP key. */
  readonly fingerprint: string;
  readonly encrypted: Uint8Array;
}

/** A bound on requests, or on leases. */
export interface Quota {
  /** `rate-limit` or `lease-count`. */
  readonly kind: string;
  readonly name: string;
  /** Empty for everything. */
  readonly path: string;
  /** Requests of one address in an interval, in thousandths. */
  readonly milliRate: number;
  readonly intervalSeconds: number;
  readonly blockSeconds: number;
  readonly leasesMax: number;
  /** Only logins by this role of the mount; empty for all. */
  readonly role: string;
}

/** What is not counted towards any quota. */
export interface QuotaSettings {
  readonly exemptPaths: readonly string[];
}

export const quota: MessageCodec<Quota> = message({
  kind: text(1),
  name: text(2),
  path: text(3),
  milliRate: uint(4),
  intervalSeconds: uint(5),
  blockSeconds: uint(6),
  leasesMax: uint(7),
  role: text(8),
});

export const quotaSettings: MessageCodec<QuotaSettings> = message({ exemptPaths: repeatedText(1) });

export const shareBackup: MessageCodec<ShareBackup> = message({
  nonce: text(1),
  shares: repeatedEmbed(2, message({ fingerprint: text(1), encrypted: bytes(2) })),
});

const option: MessageCodec<MountOption> = message({ key: text(1), value: text(2) });

/** The fields of a mount, in the fact and in the stored table alike. */
export const mountShape: { readonly [K in keyof MountRecord]: Field<MountRecord[K]> } = {
  id: text(1),
  kind: text(2),
  path: text(3),
  namespace: text(4),
  description: text(5),
  options: repeatedEmbed(6, option),
  defaultLeaseTtlSeconds: uint(7),
  maxLeaseTtlSeconds: uint(8),
  accessor: text(9),
  uuid: text(10),
  createdMs: uint(11),
  isListed: bool(12),
  isClosing: bool(13),
  tokenKind: text(14),
  lockoutThreshold: uint(15),
  lockoutSeconds: uint(16),
  lockoutResetSeconds: uint(17),
  isLockoutOff: bool(18),
  movedFrom: text(19),
  migration: text(20),
  isMoving: bool(21),
  isLocal: bool(22),
  isSealWrapped: bool(23),
  isHidden: bool(24),
  requestHeaders: repeatedText(25),
  responseHeaders: repeatedText(26),
};
const mountEnabled: MessageCodec<MountRecord> = message(mountShape);
const mountDisabled = message({ id: text(1) });
export const mountTuned: MessageCodec<TunedMount> = message({
  id: text(1),
  description: text(2),
  options: repeatedEmbed(3, option),
  defaultLeaseTtlSeconds: uint(4),
  maxLeaseTtlSeconds: uint(5),
  isListed: bool(6),
  tokenKind: text(7),
  lockoutThreshold: uint(8),
  lockoutSeconds: uint(9),
  lockoutResetSeconds: uint(10),
  isLockoutOff: bool(11),
  isHidden: bool(12),
  requestHeaders: repeatedText(13),
  responseHeaders: repeatedText(14),
});

export const clusterAuthority: MessageCodec<ClusterAuthority> = message({ certificate: bytes(1), pkcs8: bytes(2) });
const inviteMade: MessageCodec<Invite> = message({
  id: text(1),
  key: bytes(2),
  note: text(3),
  isVoter: bool(4),
  createdMs: uint(5),
  expiresMs: uint(6),
});
const inviteUsed = message({ id: text(1), node: uint(2), pin: text(3) });
export const memberIntent: MessageCodec<MemberIntent> = message({ node: uint(1), isVoter: bool(2), isGone: bool(3) });
export const autopilotSettings: MessageCodec<AutopilotSettings> = message({
  cleansUpDeadServers: bool(1),
  deadServerLastContactSeconds: uint(2),
  lastContactSeconds: uint(3),
  maxTrailingLogs: uint(4),
  minQuorum: uint(5),
  serverStabilizationSeconds: uint(6),
});

/** On the wire as in protos/lockstep/facts/system/v1/facts.proto. */
export const systemFacts: Codec<SystemFact> = facts({
  mountEnabled: [1, mountEnabled],
  mountDisabled: [2, mountDisabled],
  mountTuned: [3, mountTuned],
  factVersionRaised: [4, message({ version: uint(1) })],
  clusterAuthorityMade: [5, clusterAuthority],
  inviteMade: [6, inviteMade],
  inviteUsed: [7, inviteUsed],
  invitesForgotten: [8, message({ ids: repeatedText(1) })],
  memberIntended: [9, memberIntent],
  autopilotConfigured: [10, autopilotSettings],
  mountClosed: [11, message({ id: text(1) })],
  quotaStored: [12, quota],
  quotaRemoved: [13, message({ kind: text(1), name: text(2) })],
  mountMoved: [14, message({ id: text(1), path: text(2), migration: text(3) })],
  mountSettled: [15, message({ id: text(1) })],
  mountLeft: [22, message({ id: text(1) })],
  pluginRegistered: [16, registeredPlugin],
  pluginDeregistered: [17, message({ name: text(1), version: text(2) })],
  pluginReloaded: [18, message({ name: text(1) })],
  sharesBackedUp: [19, shareBackup],
  shareBackupForgotten: [20, message({})],
  quotasConfigured: [21, quotaSettings],
  versionLed: [23, message({ version: text(1) })],
});
