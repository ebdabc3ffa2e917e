import { LockstepError } from '@lockstep/contract/errors';
import type { Acl } from '@lockstep/policy/acl';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { parseNamespacePath } from '../../../connection/namespace-path.ts';
import { formatValue } from '../../../program/output.ts';
import type { PlanStep } from '../plan-step.ts';
import { type CallerApplyingPlan, predictAclAfterApply } from './caller-acl.ts';
import { findLoginLockoutReason, listCallerAuthMethods } from './caller-login.ts';
import { createPlannedStateReader, parseNames, readPolicyFields } from './planned-state.ts';

const accessControlPath = /^(auth|identity|sys\/(auth|policy|policies\/acl))\//;

/**
 * Checks that applying a plan would not lock the caller out. The caller must remain able to undo the plan's changes to
 * policies, auth methods and identities, both with its current token and after its next login. Changes nothing.
 * @returns A description of the access that would be lost, or of why the check could not be completed. Undefined if the
 * plan is safe.
 */
export async function findCallerLockoutInPlan(api: ApiClient, plan: readonly PlanStep[]): Promise<string | undefined> {
  const relevant = plan.filter(({ path }) => accessControlPath.test(path));
  if (relevant.length === 0) return undefined;
  try {
    const { data: token = {} } = await api.call('read', 'auth/token/lookup-self');
    if (parseNames(token['policies']).includes('root')) return undefined;
    // The caller's login and policies belong to its token's namespace, so steps elsewhere cannot change them.
    const own = parseNamespacePath(formatValue(token['namespace_path'] ?? ''));
    const steps = relevant.filter(({ namespace = '' }) => `${api.namespace}${namespace}` === own);
    if (steps.length === 0) return undefined;
    const scoped = api.inNamespace(`/${own}`);
    const read = createPlannedStateReader(scoped, steps);
    const policyFields = await readPolicyFields(scoped, steps);
    const entityPath = await findEntityPath({ token, read }, steps);
    const logins = listCallerAuthMethods(token, entityPath === undefined ? undefined : await read(entityPath, []));
    return await findLostAccess({ token, entityPath, logins, read, policyFields }, steps);
  } catch (error) {
    if (!(error instanceof LockstepError || (error instanceof CliError && error.status === 403))) throw error;
    return `cannot check that you keep your access: ${error.message.replaceAll(/\s+/g, ' ')}`;
  }
}

/**
 * Returns the API path of the caller's entity. Prefers a path that the plan uses, because the caller may lack
 * permission to read entities by id.
 */
async function findEntityPath(
  { token: { entity_id: id }, read }: Pick<CallerApplyingPlan, 'token' | 'read'>,
  steps: readonly PlanStep[],
): Promise<string | undefined> {
  if (typeof id !== 'string' || id === '') return undefined;
  for (const { path, kind } of steps)
    if (kind === 'change' && path.startsWith('identity/entity/') && (await read(path, []))?.['id'] === id) return path;
  return `identity/entity/id/${id}`;
}

const verbs = { create: 'creating', change: 'changing', delete: 'deleting' } as const;

async function findLostAccess(caller: CallerApplyingPlan, steps: readonly PlanStep[]): Promise<string | undefined> {
  const current = await predictAclAfterApply(caller, [], 'token');
  const needed = steps.flatMap(({ path }) => listCapabilities(current, path).map((name) => ({ path, name })));
  const findLoss = (acl: Acl): string | undefined => {
    const lost = needed.find(({ path, name }) => !listCapabilities(acl, path).includes(name));
    return lost && `"${lost.name}" on ${lost.path}`;
  };
  // Check after every step: a token that loses access midway cannot apply the step that would restore it.
  for (const [at, step] of steps.entries()) {
    const action = `${verbs[step.kind]} ${step.path}`;
    const risk = caller.logins
      .map((login) => findLoginLockoutReason(step, login, caller.policyFields.get(step.path)))
      .find((found) => found !== undefined);
    if (risk !== undefined) return `${action} ${risk}`;
    const loss = findLoss(await predictAclAfterApply(caller, steps.slice(0, at + 1), 'token'));
    if (loss !== undefined) return `${action} removes your access: you would lose ${loss}`;
  }
  const loss = findLoss(await predictAclAfterApply(caller, steps, 'next login'));
  return loss && `the new policies of your user, role or group remove your access: your next login would lack ${loss}`;
}

/** Returns the caller's capabilities on a path, limited to those that `apply` would need to undo a change there. */
function listCapabilities(acl: Acl, path: string): readonly string[] {
  const needed = new Set(['read', 'create', 'update', ...(path.startsWith('sys/auth/') ? ['sudo'] : [])]);
  return acl.capabilities(path).filter((name) => needed.has(name));
}
