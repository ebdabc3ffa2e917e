import { getMountNamespace, MountId, type NamespaceId, qualifyMountId, rootNamespace } from '@lockstep/contract/ids';

/** The built-in mounts that each namespace has. Their ids never change. */
export type NamespaceMounts = {
  readonly policy: MountId;
  /** Leases of issued credentials. */
  readonly lease: MountId;
  /** Private storage of each token. */
  readonly cubbyhole: MountId;
  /** Entities, aliases and groups. */
  readonly identity: MountId;
  /** Services and host groups. */
  readonly service: MountId;
  /** Earlier versions of services, policies, groups, owner records and access rules. */
  readonly history: MountId;
  /** The mount table. */
  readonly system: MountId;
};

/** The built-in mounts that exist once in a cluster. Their ids never change. */
export interface ClusterMounts {
  /** The root namespace's system mount, which also holds the fact version, members, plugins and quotas. */
  readonly system: MountId;
  /** The tokens of all namespaces. They share one store because a token's parent can be in another namespace. */
  readonly token: MountId;
  /** Audit device configuration and the latest hash of each audit log chain. */
  readonly audit: MountId;
  /** Forwarding configuration for a migration from Vault. */
  readonly forwarding: MountId;
  /** Event history and webhooks. */
  readonly event: MountId;
  /** The tree of namespaces. */
  readonly namespace: MountId;
  /** Who used which path, in all namespaces. */
  readonly uses: MountId;
}

export const clusterMounts: ClusterMounts = {
  system: MountId('sys'),
  token: MountId('token'),
  audit: MountId('audit'),
  forwarding: MountId('forwarding'),
  event: MountId('event'),
  namespace: MountId('namespace'),
  uses: MountId('uses'),
};

/** All built-in mounts of the root namespace. Request handlers use `scope.mounts` or `clusterMounts` instead. */
export const rootNamespaceMounts: NamespaceMounts & ClusterMounts = {
  ...getNamespaceMounts(rootNamespace),
  ...clusterMounts,
};

/**
 * Internal mount for idempotency records, the timestamp of the last applied log entry, and the job schedule of all
 * namespaces. Clients cannot access it.
 */
export const internalMountId: MountId = MountId('host');

/** Returns the ids of a namespace's built-in mounts, whether or not the namespace exists. */
export function getNamespaceMounts(namespace: NamespaceId): NamespaceMounts {
  return {
    policy: qualifyMountId(namespace, 'policy'),
    lease: qualifyMountId(namespace, 'lease'),
    cubbyhole: qualifyMountId(namespace, 'cubbyhole'),
    identity: qualifyMountId(namespace, 'identity'),
    service: qualifyMountId(namespace, 'service'),
    history: qualifyMountId(namespace, 'history'),
    system: qualifyMountId(namespace, 'sys'),
  };
}

/** Returns the built-in mounts of the namespace that contains `mount`. */
export function getSiblingMounts(mount: string): NamespaceMounts {
  const namespace = getMountNamespace(mount);
  return namespace === rootNamespace ? rootNamespaceMounts : getNamespaceMounts(namespace);
}

const perNamespaceMounts: ReadonlySet<string> = new Set(Object.values(getNamespaceMounts(rootNamespace)));

/**
 * Maps a built-in mount of the root namespace to its counterpart in `namespace`. Cluster-wide mounts map to themselves.
 */
export function getMountInNamespace(rootMount: MountId, namespace: NamespaceId): MountId {
  return perNamespaceMounts.has(rootMount) ? qualifyMountId(namespace, rootMount) : rootMount;
}
