// The API of `sys/revalidate`, which the server and the agent share.

/** Maximum tokens, reads and leases in one request. Each costs a policy check and a lookup in the state. */
export const revalidatedItemsMax = 256;

/** The answer for one of the request's holders. */
export type Revalidation = {
  /** False if the token is invalid at the caller's address, or has a use limit. Nothing is confirmed then. */
  readonly valid: boolean;
  /** The paths that the holder must read again, because a read would have another result or would fail. */
  readonly changed: readonly string[];
  /**
   * The remaining seconds of each lease, in the request's order. 0 if it has ended, or the token may not look it up.
   */
  readonly lease_ttls: readonly number[];
};
