import { isPolicyName, listPolicyNames, unknownPolicyWarningPrefix } from '@lockstep/contract/policy-name';
import { withWorkBudgetSync } from '@lockstep/contract/work-budget';
import type { Acl } from '@lockstep/policy/acl';
import { listEquivalentPathRules } from '@lockstep/policy/policy-path';
import type { AdmittedRequest } from '../../admitted-request.ts';
import type { TokenVerifier } from '../../runtime-interfaces.ts';

/** Maximum names in a warning about unknown policies, which must fit in a response header. */
const unknownPoliciesPerWarningMax = 5;

/**
 * Returns a warning if a write names policies that do not exist. It omits a policy that the caller may neither list nor
 * read.
 */
export function findUnknownPolicyWarning(
  runtime: TokenVerifier,
  acl: Acl | undefined,
  { route, fields, scope, storedPath }: Pick<AdmittedRequest, 'route' | 'fields' | 'scope' | 'storedPath'>,
): string | undefined {
  if (route.operation === 'read' || acl === undefined) return undefined;
  const named = new Set<string>();
  for (const field of Object.keys(route.fields)) {
    const grants = route.fields[field]?.grantsPolicies;
    const value = fields[field];
    if (grants === 'names' || grants === 'choices') for (const name of listPolicyNames(value)) named.add(name);
  }
  // A JWT role's template is not a policy name.
  const unknown = runtime.tokens.unknownPolicies(scope.id, [...named].filter(isPolicyName));
  if (unknown.length === 0) return undefined;
  const canList = canAccess(acl, '', 'list');
  const visible = withWorkBudgetSync(() => unknown.filter((name) => canList || canAccess(acl, name, 'read')));
  if (visible.length === 0) return undefined;
  const names = visible.slice(0, unknownPoliciesPerWarningMax).map((name) => `"${name}"`);
  const more = visible.length > names.length ? ` and ${visible.length - names.length} more` : '';
  return `${unknownPolicyWarningPrefix} ${scope.path}${storedPath} names ${names.join(', ')}${more}; create the policy or correct the name`;
}

function canAccess(acl: Acl, name: string, capability: 'list' | 'read'): boolean {
  const path = `sys/policies/acl/${name}`;
  return (
    acl.allows(path, capability, { parameters: {}, wrapSeconds: undefined }) &&
    listEquivalentPathRules(acl, { path, equivalentPaths: [{ path: `sys/policy/${name}` }] }).every(
      ({ rule }) => !rule.isDeny,
    )
  );
}
