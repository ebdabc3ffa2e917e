import { MountId } from '@lockstep/contract/ids';

/** The mounts that a namespace has from its beginning; their ids are for ever. */
export interface FixedMounts {
  readonly system: MountId;
  readonly policy: MountId;
  readonly token: MountId;
  /** What was given out and ends by itself. */
  readonly lease: MountId;
  /** What each token keeps for itself. */
  readonly cubbyhole: MountId;
  /** Who somebody is, whatever he logs in by. */
  readonly identity: MountId;
  /** Where requests are audited, and what proves it. */
  readonly audit: MountId;
  /** What is still at the Vault that the cluster moves in from. */
  readonly forwarding: MountId;
  /** What happened, for subscribers, and who is told of it. */
  readonly event: MountId;
}

/** Of the root namespace, the only one so far. What serves a request asks its host instead: `host.mounts`. */
export const rootMounts: FixedMounts = {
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

/** The host's own: remembered outcomes, the log's time. What falls due. No route leads to it. */
export const hostMount: MountId = MountId('host');
