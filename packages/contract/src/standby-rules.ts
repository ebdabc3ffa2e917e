// A promotion loses the writes that the standby region had not received. These rules limit which writes that can be.
import { matchesGlob } from './base/glob.ts';
import { isReadOperation, type Operation } from './operation.ts';
import type { ReadableState } from './state.ts';

/**
 * Declares which writes of an engine wait for the standby region. The rules have no effect in a cluster without one.
 *
 * By default, every write, patch and delete that needs a token may reduce someone's access. Its response waits briefly
 * for the standby, and has a warning if the standby did not confirm it. This holds even if the request changes nothing,
 * because it may repeat a revocation that the standby lacks.
 */
export interface StandbyRules<Fact> {
  /**
   * Globs of the routes that never wait, because they cannot reduce access. They match `Route.aliasOf` or `Route.path`.
   */
  readonly ordinaryWrites?: readonly string[];
  /** Globs of the public routes that wait. Other public routes, such as logins, do not, unless they are deletes. */
  readonly publicRevocations?: readonly string[];
  /**
   * The facts that store or activate a key or password that cannot be recreated. A function selects some facts of its
   * type, given the state before them. Requests and jobs record these facts only while the standby is caught up, and a
   * request succeeds only once the standby has them. A timer of the class `ca-rotation` does not wait.
   */
  readonly keyFacts?: {
    readonly [F in Fact as F extends { readonly type: infer Type extends string } ? Type : never]?:
      | true
      | ((fact: F, state: ReadableState) => boolean);
  };
}

/** The first words of the warning that the standby has not confirmed a write. Clients may rely on them. */
export const standbyWarningPrefix = 'not replicated: ';

/** The members of a `Route` that the rules match. */
interface MatchedRoute {
  readonly operation: Operation;
  readonly path: string;
  readonly aliasOf?: string | undefined;
  readonly isPublic: boolean;
}

/** Reports whether a route's response waits for the standby. */
export function isRestrictingWrite(
  { ordinaryWrites = [], publicRevocations = [] }: Omit<StandbyRules<never>, 'keyFacts'>,
  route: MatchedRoute,
): boolean {
  if (isReadOperation(route.operation)) return false;
  const matches = (glob: string): boolean => matchesGlob(glob, route.aliasOf ?? route.path);
  if (route.isPublic && route.operation !== 'delete') return publicRevocations.some(matches);
  return !ordinaryWrites.some(matches);
}

/** Reports whether any of the facts is one of {@link StandbyRules.keyFacts}. */
export function hasKeyFact<Fact>(
  { keyFacts }: StandbyRules<Fact>,
  facts: readonly Fact[],
  state: ReadableState,
): boolean {
  if (keyFacts === undefined) return false;
  // The compiler cannot relate a fact's type to its entry in the table.
  const table = keyFacts as { readonly [type: string]: true | ((fact: Fact, state: ReadableState) => boolean) };
  return facts.some((fact) => {
    const rule = table[(fact as { readonly type: string }).type];
    return rule === true || rule?.(fact, state) === true;
  });
}
