/**
 * A precondition on stored state, checked when the transaction is applied. If it fails, the transaction has no effect
 * and the handler runs again.
 */
export type Expectation =
  /** With `mountEntry`, `key` is the mount table, whose other entries may change. See `expectMountUnchanged`. */
  | { readonly kind: 'unchanged'; readonly key: string; readonly version: number; readonly mountEntry?: string }
  | { readonly kind: 'absent'; readonly key: string }
  /** The counter at `key` (see counter.ts) is below `limit`. */
  | { readonly kind: 'below'; readonly key: string; readonly limit: number };
