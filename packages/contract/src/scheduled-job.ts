/** A background job that the leader runs for a mount: an expired timer (`due`) or a lease revocation (`revoke`). */
export type ScheduledJob =
  | { readonly kind: 'due'; readonly key: string }
  | { readonly kind: 'revoke'; readonly payload: Uint8Array };
