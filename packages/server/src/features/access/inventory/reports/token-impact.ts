// Predicts what the changes leave of tokens and leases, with the checks that requests and the leader make afterwards.
import { getTokenLineage, type Token } from '@lockstep/auth/token/lookup';
import { getMountNamespace } from '@lockstep/contract/ids';
import { clusterMounts } from '@lockstep/storage/mounts';
import { getScanState, scanLeases, scanTokens } from '../../../../background/credential-scans.ts';
import type { PermissionSource } from '../../../../request/authorize/authenticate.ts';
import { identifyCaller } from '../../../../request/inventory/identify-caller.ts';
import { findScope, type Scope } from '../../../../request/scope.ts';
import { applyVerdict } from '../../../../request/source-cache.ts';
import { findOrigin } from '../../../../request/sources/origin.ts';
import { checkSources } from '../../../../request/sources/token-sources.ts';
import { findLeaseOwner, getLeasePath, hasLostPermission } from '../../sources/lease-permission.ts';
import { listRelatives, type ReportContext } from './context.ts';
import type { Stage } from './plan.ts';
import { getRoleKey, listRemovedPolicies } from './planned-changes.ts';
import { iterateCallers } from './recorded-uses.ts';
import { readRoles, resolveLogin } from './subjects.ts';

/** Maximum tokens, and maximum leases, that an impact report checks. A routine write waits for that report. */
const credentialsPerImpactMax = 50_000;

/** A token with its ancestors, and the login from which it derives. */
export interface TracedToken {
  readonly lineage: readonly Token[];
  readonly loginMount: string;
  /** The key of the login's role in a `Plan`, or an empty string. */
  readonly roleKey: string;
}

/**
 * Finds the child tokens and orphans that the changes narrow or end through their creator, and returns one for each
 * caller's ID. The record of a caller does not say which of its policies depend on the creator.
 */
export async function findNarrowedTokens(
  context: ReportContext,
  last: Stage,
): Promise<ReadonlyMap<string, TracedToken>> {
  const found = new Map<string, TracedToken>();
  const { scopes, removed, roleChanges } = last.plan;
  if (scopes.size + removed.size + roleChanges.size === 0) return found;
  const homes = new Map<string, Scope>();
  for await (const caller of iterateCallers(context, await listRelatives(context, context.scope)))
    if (caller.loginMount === '' && (caller.entityId !== '' || caller.linkedEntities.length > 0))
      homes.set(caller.scope.id, caller.scope);
  const scan = (scope: Scope) => scanTokens(context.runtime, context.call, scope);
  for await (const { token } of scanUpToLimit(context, homes.values(), scan)) {
    if (token.loginMount !== '') continue;
    const traced = await traceToken(context, token);
    const before = checkToken(context.current, traced.lineage);
    if (before === undefined) continue;
    const after = predictToken(last, traced);
    if (after === undefined || after.policies.length < before.policies.length)
      found.set(identifyCaller(token).id, traced);
  }
  return found;
}

/** Returns what remains of a token after a stage, or undefined if it has ended. */
export function predictToken(stage: Stage, { lineage, loginMount, roleKey }: TracedToken): Token | undefined {
  const { plan, step } = stage;
  // The stage's state lacks the changes of auth methods and their roles.
  const ends = [plan.logins.get(roleKey), plan.removed.get(loginMount)];
  if (ends.some((effect) => effect?.isCertain === true && effect.change <= step)) return undefined;
  const removed = listRemovedPolicies(stage, roleKey);
  const narrow = (head: Token): Token => ({
    ...head,
    policies: head.policies.filter((name) => !removed.includes(name)),
  });
  return checkToken(stage, [...lineage.slice(0, -1), ...lineage.slice(-1).map(narrow)]);
}

/** Counts the leases of some callers that the leader would revoke. The keys are those of {@link getLeaseGroup}. */
export async function countRevokedLeases(
  context: ReportContext,
  last: Stage,
  callerIds: ReadonlySet<string>,
): Promise<ReadonlyMap<string, number>> {
  const { runtime, call, current, visibility } = context;
  const { rollback, time } = runtime;
  const counts = new Map<string, number>();
  const scopes = callerIds.size === 0 ? [] : await listRelatives(context, context.scope);
  for await (const { lease, scope } of scanUpToLimit(context, scopes, (one) => scanLeases(runtime, call, one))) {
    const token = findLeaseOwner(runtime, lease);
    if (token === undefined) continue;
    const callerId = identifyCaller(token).id;
    const path = getLeasePath(lease);
    if (!callerIds.has(callerId) || !visibility.showsPath(scope, path)) continue;
    const isRevoked = ({ state, acls }: PermissionSource, holder: Token | undefined): boolean => {
      const source = { state, acls, rollback, time, getRequestTime: (now: number) => runtime.getRequestTime(now) };
      return holder === undefined || hasLostPermission(source, { token, holder, scope, path }, call.now);
    };
    const traced = await traceToken(context, token);
    if (!isRevoked(last, predictToken(last, traced)) || isRevoked(current, checkToken(current, traced.lineage)))
      continue;
    const group = getLeaseGroup(callerId, scope, path);
    counts.set(group, (counts.get(group) ?? 0) + 1);
  }
  return counts;
}

export const getLeaseGroup = (callerId: string, scope: Scope, path: string): string =>
  `${callerId} ${scope.path}${path}`;

export function checkToken(source: PermissionSource, lineage: readonly Token[]): Token | undefined {
  const [token] = lineage;
  return token && applyVerdict(token, checkSources(source, lineage));
}

async function traceToken(context: ReportContext, token: Token): Promise<TracedToken> {
  const tokens = getScanState(context.runtime, clusterMounts.token);
  const lineage = getTokenLineage(tokens, token);
  const { loginMount = '', loginRole = '' } = findOrigin(tokens, lineage.at(-1) ?? token) ?? {};
  const scope = loginMount === '' ? undefined : findScope(context.runtime, getMountNamespace(loginMount));
  const role = scope && resolveLogin(await readRoles(context, scope), loginMount, loginRole).role;
  return { lineage, loginMount, roleKey: scope && role ? getRoleKey(scope, role.path) : '' };
}

async function* scanUpToLimit<T>(
  { pace, notes }: ReportContext,
  scopes: Iterable<Scope>,
  scan: (scope: Scope) => AsyncIterable<T>,
): AsyncGenerator<T> {
  let count = 0;
  for (const scope of scopes) {
    await pace();
    for await (const credential of scan(scope)) {
      await pace();
      if (++count > credentialsPerImpactMax) {
        notes.add(
          `Only ${credentialsPerImpactMax} tokens and leases were checked. More child tokens, orphans and leases may end.`,
        );
        return;
      }
      yield credential;
    }
  }
}
