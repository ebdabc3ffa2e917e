/** The token or lease that a request acts on. The request is authorized and handled in that object's namespace. */
export type RequestSubject =
  /** An empty value selects the caller's token. */
  | { readonly kind: 'token'; readonly value: string }
  | { readonly kind: 'lease'; readonly id: string }
  /** The caller's token, if it is a wrapping token. */
  | { readonly kind: 'wrapping-token' }
  /** The caller's token, if it wraps the response of a public route. */
  | { readonly kind: 'public-wrapping-token' };
