// What only the routes of built-in mounts may declare: `sys/`, `auth/token/`, `identity/` and `cubbyhole/`. A mountable
// engine needs nothing from this module or from built-in-route.ts.
import type { MfaValidation } from './login-mfa.ts';
import type { Link } from './provenance.generated.ts';

/** The additional members of a built-in route. */
export interface BuiltInRouteMembers<Values = never> {
  /** Returns the token or lease that the request acts on, if it may belong to another namespace. */
  readonly findSubject?: ((fields: Values) => RequestSubject | undefined) | undefined;
  /**
   * True if the route is also available outside the root namespace. Its handler must then access only the data of
   * `call.namespace`. Routes of mountable engines are available in every namespace.
   */
  readonly isNamespaced?: boolean;
}

/** Work that the server adds to the transaction of a built-in route. */
export type BuiltInAction =
  /** Records encoded facts of the identity mount, for a token with an `entity_alias`. */
  | { readonly kind: 'store-identity'; readonly facts: readonly Uint8Array[] }
  /** Continues a login that awaits a second factor. The decision must also have `login`. */
  | { readonly kind: 'validate-mfa'; readonly validation: MfaValidation }
  /** Commits only before a lease and its token end, because the leader may then already be revoking the lease. */
  | { readonly kind: 'expect-live-lease'; readonly expiresMs: number; readonly tokenId: string }
  /** Wraps the decision's reply, for `sys/wrapping/rewrap`. */
  | { readonly kind: 'wrap-reply'; readonly terms: WrappingTerms };

/** The token or lease that a request acts on. The request is authorized and handled in that object's namespace. */
export type RequestSubject =
  /** An empty value selects the caller's token. */
  | { readonly kind: 'token'; readonly value: string }
  | { readonly kind: 'lease'; readonly id: string }
  /** The caller's token, if it is a wrapping token. */
  | { readonly kind: 'wrapping-token' }
  /** The caller's token, if it wraps the response of a public route. */
  | { readonly kind: 'public-wrapping-token' };

/** The settings of a wrapping token. */
export interface WrappingTerms {
  /** Path of the request whose reply is wrapped. */
  readonly path: string;
  readonly ttlSeconds: number;
  /** True if the reply needed no authentication. The token is then short-lived, and is not authentication either. */
  readonly isPublic: boolean;
  /** The links of the wrapping token that this one replaces. */
  readonly links?: readonly Link[];
}
