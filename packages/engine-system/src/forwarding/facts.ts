import { bool, type Codec, facts, type MessageCodec, message, text, uint } from '@lockstep/contract/wire';

/** The Vault or OpenBao that a cluster moves in from. */
export interface OldVault {
  /** `https://host:port`. */
  readonly address: string;
  /** PEM; empty for the system's authorities. */
  readonly ca: string;
  /** Shown there for callers who logged in here; empty where they get nothing from it. */
  readonly token: string;
  readonly timeoutSeconds: number;
  /** Tokens that it issued are honoured here. */
  readonly isTrusted: boolean;
}

export interface ForwardedMount {
  /** With a slash at the end: `secret/`, `auth/approle/`. */
  readonly path: string;
  /** Writes wait, since the mount is on its way. */
  readonly isHeld: boolean;
  /** The old Vault goes on by itself then, whatever became of who moves the mount. 0 where nothing ends it. */
  readonly heldUntilMs: number;
}

export type ForwardingFact =
  | ({ readonly type: 'oldVaultNamed' } & OldVault)
  | { readonly type: 'oldVaultForgotten' }
  | ({ readonly type: 'mountForwarded' } & ForwardedMount)
  /** It is answered here from then on. */
  | { readonly type: 'mountMoved'; readonly path: string }
  | { readonly type: 'journalStarted'; readonly mount: string; readonly id: string }
  /** The old Vault has answered a write to `path`, which is relative to the mount. */
  | { readonly type: 'writeNoted'; readonly mount: string; readonly path: string }
  | { readonly type: 'journalEnded'; readonly mount: string };

export const oldVault: MessageCodec<OldVault> = message({
  address: text(1),
  ca: text(2),
  token: text(3),
  timeoutSeconds: uint(4),
  isTrusted: bool(5),
});
export const forwardedMount: MessageCodec<ForwardedMount> = message({
  path: text(1),
  isHeld: bool(2),
  heldUntilMs: uint(3),
});

/** On the wire as in protos/lockstep/facts/forwarding/v1/facts.proto. */
export const forwardingFacts: Codec<ForwardingFact> = facts({
  oldVaultNamed: [1, oldVault],
  oldVaultForgotten: [2, message({})],
  mountForwarded: [3, forwardedMount],
  mountMoved: [4, message({ path: text(1) })],
  journalStarted: [5, message({ mount: text(1), id: text(2) })],
  writeNoted: [6, message({ mount: text(1), path: text(2) })],
  journalEnded: [7, message({ mount: text(1) })],
});
