/** A waiting request's place in the queue. It grants no access, so it may come from a state that is out of date. */
export interface RequestClass {
  /** Renewals have a share of their own, so that a fleet's renewals do not delay a revocation. */
  readonly kind: 'priority' | 'renewal' | 'ordinary';
  /** Whether the request should wait instead of being shed. It needs a valid token. */
  readonly isProtected: boolean;
  /**
   * The token's tenant, namespace and id. All clients without a valid token are one tenant, divided into the logins of
   * hosts and other requests, and then by network.
   */
  readonly shareKeys: readonly string[];
  /** The token's entity, if the token comes from the login of a host. A host can have many tokens. */
  readonly hostId?: string | undefined;
}

/** The first share key of a request without a valid token. */
export const unauthenticatedShare = 'unauthenticated';
