// Reads the uses of a report's period, and resolves the namespace and role of their callers.
import { NamespaceId } from '@lockstep/contract/ids';
import { findScope, type Scope } from '../../../../request/scope.ts';
import { useResolutionMs } from '../../../../apply/inventory/limits.ts';
import type { UseCaller } from '../../../../apply/inventory/facts.generated.ts';
import { isEntityContained } from '../../../../background/credential-holder.ts';
import * as stored from '../uses/read-uses.ts';
import type { ReportContext } from './context.ts';
import { type Access, type Login, readRoles, resolveAccess, resolveLogin, type Subject } from './subjects.ts';
import type { PermissionSource } from '../../../../request/authorize/authenticate.ts';
import type { RoleIndex } from '../grants.ts';

/** Maximum number of paths whose uses are searched together. Each search reads the record of every host. */
const pathsPerSearchMax = 500;

export interface Caller extends Subject, Login, Pick<UseCaller, 'id' | 'displayName' | 'linkedEntities' | 'login'> {
  readonly record: UseCaller;
}

export interface Use extends Omit<stored.Use, 'caller'> {
  readonly caller: Caller;
}

/** Yields the callers whose tokens belong to the namespaces, whenever they made their requests. */
export async function* iterateCallers(context: ReportContext, scopes: readonly Scope[]): AsyncGenerator<Caller> {
  for (const scope of scopes)
    for await (const record of stored.iterateCallers(context.runtime, scope.id)) {
      await context.pace();
      yield toCaller(await readRoles(context, scope), scope, record);
    }
}

export async function* iterateCallerUses(context: ReportContext, caller: Caller): AsyncGenerator<Use> {
  for await (const use of stored.iterateUsesOfCaller(context.runtime, caller.record)) {
    await context.pace();
    if (isInPeriod(context, use.lastMs)) yield { ...use, caller };
  }
}

/** Lists a caller's uses in the period. The limit on stored uses per caller bounds the result. */
export async function listCallerUses(context: ReportContext, caller: Caller): Promise<readonly Use[]> {
  const uses: Use[] = [];
  for await (const use of iterateCallerUses(context, caller)) uses.push(use);
  return uses;
}

/**
 * Yields the uses of a path, or of all paths below it if it ends in a slash. Includes the merged paths that cover it.
 */
export function iteratePathUses(context: ReportContext, scope: Scope, path: string): AsyncGenerator<Use> {
  const iterate = isFolder(path) ? stored.iterateUsesBelow : stored.iterateUsesOfPath;
  return resolveCallers(context, iterate(context.runtime, scope, path));
}

/** Like {@link iteratePathUses}, for paths that are not folders. They share the reads of the hosts' records. */
export async function* iterateExactPathUses(
  context: ReportContext,
  scope: Scope,
  paths: readonly string[],
): AsyncGenerator<Use> {
  for (let at = 0; at < paths.length; at += pathsPerSearchMax) {
    await context.pace();
    const searched = paths.slice(at, at + pathsPerSearchMax);
    yield* resolveCallers(context, stored.iterateUsesOfPaths(context.runtime, scope, searched));
  }
}

/** Reports whether a path stands for all paths below it. */
export function isFolder(path: string): boolean {
  return path === '' || path.endsWith('/');
}

/** Yields the uses that lie in the report's period, with their callers. */
async function* resolveCallers(context: ReportContext, uses: AsyncIterable<stored.Use>): AsyncGenerator<Use> {
  const { runtime } = context;
  const callers = new WeakMap<UseCaller, Caller>();
  for await (const use of uses) {
    await context.pace();
    const home = findScope(runtime, NamespaceId(use.caller.namespace));
    if (home === undefined || !isInPeriod(context, use.lastMs)) continue;
    const caller = callers.get(use.caller) ?? toCaller(await readRoles(context, home), home, use.caller);
    callers.set(use.caller, caller);
    yield { ...use, caller };
  }
}

/**
 * Lists the entities that vouched for a caller, such as a workload's host. Whoever enrolled the host is not among them.
 */
export function listHostIds({ linkedEntities }: Caller): readonly string[] {
  return linkedEntities.filter(({ isHandedOver }) => !isHandedOver).map(({ entityId }) => entityId);
}

/**
 * Reports whether a use's caller or its host is contained. An orphan token may have been spared, so only the token of a
 * login counts.
 */
export function isContained({ runtime }: ReportContext, { caller }: Use): boolean {
  const ids = caller.loginMount === '' ? [] : [caller.entityId, ...listHostIds(caller)];
  return ids.some((id) => isEntityContained(runtime, caller.scope, id));
}

/**
 * Reports whether a use may lie in the period, given that its last occurrence can be `useResolutionMs` after `lastMs`.
 */
export function isInPeriod({ startMs }: ReportContext, lastMs: number): boolean {
  return lastMs + useResolutionMs > startMs;
}

/** Returns a function that resolves a subject's permissions once for each namespace of its uses. */
export function cacheAccess(source: PermissionSource, subject: Subject): (use: Use) => Access | undefined {
  const byNamespace = new Map<string, Access | undefined>();
  return ({ scope }) => {
    if (!byNamespace.has(scope.id)) byNamespace.set(scope.id, resolveAccess(source, subject, scope));
    return byNamespace.get(scope.id);
  };
}

function toCaller(roles: RoleIndex, scope: Scope, record: UseCaller): Caller {
  const { id, entityId, policies, displayName, linkedEntities, login, loginMount, role } = record;
  return {
    id,
    scope,
    entityId,
    policies,
    hasOnlyNamedPolicies: record.hasOnlyNamedPolicies,
    displayName,
    linkedEntities,
    login,
    record,
    ...resolveLogin(roles, loginMount, role),
  };
}
