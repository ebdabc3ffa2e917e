import { listIdentityPolicies, readIdentity } from '../../../../request/authorize/authenticate.ts';
import { isWithin, type Scope } from '../../../../request/scope.ts';
import { listLineage, type ReportContext } from './context.ts';
import { type Caller, iterateCallers, listCallerUses, type Use } from './recorded-uses.ts';
import { listVariants, resolveAccess, type Subject } from './subjects.ts';

/** A caller that has a policy, or will have it after its next login. */
interface PolicyCaller {
  readonly caller: Caller;
  /** The variants of the caller that have the policy. */
  readonly subjects: readonly Subject[];
  /** Its uses in the policy's namespace and below. */
  readonly uses: readonly Use[];
}

/** Yields the callers of a policy of `scope` that have a use in the period. */
export async function* iteratePolicyCallers(
  context: ReportContext,
  scope: Scope,
  name: string,
): AsyncGenerator<PolicyCaller> {
  for await (const caller of iterateCallers(context, listLineage(context, scope))) {
    const subjects = listVariants(caller).filter((subject) => listPoliciesIn(context, scope, subject).includes(name));
    const all = subjects.length === 0 ? [] : await listCallerUses(context, caller);
    const uses = all.filter((use) => isWithin(use.scope, scope.id));
    if (uses.length > 0) yield { caller, subjects, uses };
  }
}

/** Lists the policies of `scope` that a subject of that namespace or an ancestor has. */
export function listPoliciesIn(context: ReportContext, scope: Scope, subject: Subject): readonly string[] {
  if (subject.scope.id === scope.id)
    return [...subject.policies, ...listIdentityPolicies(readIdentity(context.runtime, scope, subject.entityId))];
  const grants = resolveAccess(context.current, subject, scope)?.grants;
  return grants?.find((grant) => grant.scope.id === scope.id)?.policies ?? [];
}
