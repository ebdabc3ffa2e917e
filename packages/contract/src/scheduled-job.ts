/** Background work that the leader runs for a mount: its `due` handler for a key, or `revoke` for a lease's payload. */
export type ScheduledJob =
  | { readonly kind: 'due'; readonly key: string }
  | { readonly kind: 'revoke'; readonly payload: Uint8Array };
