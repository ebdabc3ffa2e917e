import { MountId } from '@lockstep/contract/ids';

/** The built-in mounts of a namespace. Their ids never change. */
export interface BuiltInMounts {
  readonly system: MountId;
  readonly policy: MountId;
  readonly token: MountId;
  /** Leases of issued credentials. */
  readonly lease: MountId;
  /** Private storage of each token. */
  readonly cubbyhole: MountId;
  /** Entities, aliases and groups. */
  readonly identity: MountId;
  /** Audit device configuration and the latest hash of each audit log chain. */
  readonly audit: MountId;
  /** Forwarding configuration for a migration from Vault. */
  readonly forwarding: MountId;
  /** Event history and webhooks. */
  readonly event: MountId;
}

/** Built-in mounts of the root namespace, currently the only one. Request handling should use `host.mounts` instead. */
export const rootNamespaceMounts: BuiltInMounts = {
  system: MountId('sys'),
  policy: MountId('policy'),
  token: MountId('token'),
  lease: MountId('lease'),
  cubbyhole: MountId('cubbyhole'),
  identity: MountId('identity'),
  audit: MountId('audit'),
  forwarding: MountId('forwarding'),
  event: MountId('event'),
};

/**
 * Internal mount for idempotency records, the timestamp of the last applied log entry, and the job schedule. Clients
 * cannot access it.
 */
export const internalMountId: MountId = MountId('host');
