import type { Fields } from '@lockstep/contract/fields';

/** The parts of a request that rule constraints are checked against. */
export interface AclRequestInput {
  readonly parameters: { readonly [name: string]: unknown };
  /**
   * The route's field definitions. If they are absent, as in an offline policy test, values are not normalized before
   * comparison.
   */
  readonly fields?: Fields;
  readonly pathParameters?: { readonly [name: string]: string };
  /** True if the request stands for any parameters, and so violates every constraint on them. */
  readonly hasUnknownParameters?: boolean;
  /** True to ask whether the policies would allow the request without those of teams. */
  readonly excludesTeams?: boolean;
  /** Requested wrapping TTL, or undefined if the response is not wrapped. */
  readonly wrapSeconds: number | undefined;
}
