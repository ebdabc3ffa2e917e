import { NamespaceId } from '@lockstep/contract/ids';
import { leasePrefix } from '@lockstep/engine-system/leases/keys';
import { defaultPolicyName, rootPolicyName } from '@lockstep/policy/built-in';
import { findScope, isWithin, type Scope } from '../../../../request/scope.ts';
import { listRelatives, type ReportContext } from './context.ts';
import { findConsumedObject, listConsumedObjects } from './engine-objects.ts';
import { listDecidingRules } from './evaluate-use.ts';
import { cacheAccess, type Caller, isInPeriod, iterateCallers, type Use } from './recorded-uses.ts';
import { type Access, getPolicyKey, iterateRecords, iterateTokens, listVariants } from './subjects.ts';
import { iterateDependents } from './dependents.ts';
import { resolveCandidateAccess } from './holders.ts';
import { listFittingTemplates } from './who-can.ts';
import { createUseLister, type ListedUse } from '../uses/read-uses.ts';
import { readPolicy } from '@lockstep/policy/read-policy';
import { listRequestablePolicies } from './access-rules.ts';

/** The last recorded use of each object. A key is the object's namespace followed by its API path. */
export interface LastUses {
  /** The time of each object's last use, or of any use within the report's period. */
  readonly certain: Map<string, number>;
  /** The objects and folders that were possibly used in the period, with the time of the last such use. */
  readonly possible: Map<string, number>;
  /** The policies that a caller or a live token has. */
  readonly held: Set<string>;
  /** The objects on which a service, host or access rule depends. A secret ID's key is its accessor. */
  readonly needed: Set<string>;
}

/** Reads all uses, live tokens and leases of the namespaces. Callers that the client may not see count too. */
export async function collectLastUses(context: ReportContext, scopes: readonly Scope[]): Promise<LastUses> {
  const { call } = context;
  const found: LastUses = { certain: new Map(), possible: new Map(), held: new Set(), needed: new Set() };
  const listUses = createUseLister(context.runtime);
  const marked = new Set<string>();
  for await (const caller of iterateCallers(context, await listRelatives(context, context.scope)))
    await addCaller(context, found, caller, { uses: await listUses(caller.record), marked });
  for (const scope of scopes) {
    await addDependencies(context, found, scope);
    await addAccessRules(context, found, scope);
    for await (const { role, entityId, policies } of iterateTokens(context, scope)) {
      if (role !== undefined) markUsed(found, scope.path + role.path, call.now);
      markUsed(found, getEntityKey(scope, entityId), call.now);
      for (const name of policies) found.held.add(getPolicyKey(scope, name));
    }
    const findRole = (leaseId: string): string | undefined =>
      findConsumedObject(context, scope, leaseId.slice(0, leaseId.lastIndexOf('/')));
    for await (const path of iterateRecords(context, scope.mounts.lease, leasePrefix, findRole))
      markUsed(found, scope.path + path, call.now);
  }
  return found;
}

async function addDependencies(context: ReportContext, { needed }: LastUses, scope: Scope): Promise<void> {
  for (const { from, to, capability } of await context.graph.listDependencies(scope)) {
    await context.pace();
    if (!['service', 'host-group', 'host'].includes(from.kind)) continue;
    const objects = capability === undefined ? [] : listConsumedObjects(context, { scope, path: to.name, capability });
    for (const path of objects) needed.add(scope.path + path);
    needed.add(to.kind === 'entity' ? getEntityKey(scope, to.name) : scope.path + to.name);
  }
  for await (const dependent of iterateDependents(context, scope)) {
    const access = resolveCandidateAccess(context, dependent, scope);
    for (const need of dependent.needs) {
      await context.pace();
      // An owner can have a need through a template with the name of its group.
      const templates = access === undefined ? [] : listFittingTemplates(context, access, need);
      for (const { policy } of [...listDecidingRules(context, access, need), ...templates])
        needed.add(getPolicyKey(scope, policy));
    }
  }
}

/** An access rule needs the policies that it grants, and the objects that those name without a wildcard. */
async function addAccessRules(context: ReportContext, { needed }: LastUses, scope: Scope): Promise<void> {
  for (const name of await listRequestablePolicies(context, scope)) {
    needed.add(getPolicyKey(scope, name));
    for (const { pattern, capabilities } of readPolicy(context.runtime.state(scope.mounts.policy), name)?.rules ?? []) {
      await context.pace();
      const uses = [...capabilities].map((capability) => ({ scope, path: pattern.text, capability }));
      for (const path of uses.flatMap((use) => listConsumedObjects(context, use))) needed.add(scope.path + path);
    }
  }
}

const getEntityKey = (scope: Scope, id: string): string => `${scope.path}identity/entity/id/${id}`;

function markUsed({ certain }: LastUses, key: string, atMs: number): void {
  if (atMs > (certain.get(key) ?? 0)) certain.set(key, atMs);
}

/**
 * Decrypting a use takes most of a report's time, so this skips each one that can mark nothing new.
 *
 * @param marked - The keys, without the caller, of the uses whose objects are known to be used in the period.
 */
async function addCaller(
  context: ReportContext,
  found: LastUses,
  caller: Caller,
  { uses, marked }: { readonly uses: readonly ListedUse[]; readonly marked: Set<string> },
): Promise<void> {
  const variants = listVariants(caller).map((subject) => cacheAccess(context.current, subject));
  // The namespaces in which each of the caller's policies already has a use in the period.
  const settled = new Set<string>();
  let lastMs = 0;
  let runsPlan = false;
  // The uses without a mount come first, because they identify a plan.
  for (const { key, read } of uses.toSorted((a, b) => Number(b.key.includes('//')) - Number(a.key.includes('//')))) {
    const shared = key.slice(0, -caller.id.length);
    if (marked.has(shared) && settled.has(key.split('/')[1] ?? '') && isInPeriod(context, lastMs)) continue;
    await context.pace();
    const stored = read();
    if (stored === undefined) continue;
    const use = { ...stored, caller };
    lastMs = Math.max(lastMs, use.lastMs);
    runsPlan ||= isPartOfPlan(use);
    if (!isWithin(use.scope, context.scope.id)) continue;
    const mark = (object: string, isCertain: boolean): void => {
      if (isCertain) markUsed(found, object, use.lastMs);
      else if (isInPeriod(context, use.lastMs))
        found.possible.set(object, Math.max(use.lastMs, found.possible.get(object) ?? 0));
    };
    for (const object of listUsedObjects(context, use))
      mark(use.scope.path + object, !object.endsWith('/') && !(runsPlan && use.revision !== undefined));
    if (!runsPlan && use.mount !== undefined && use.capability !== 'login' && isInPeriod(context, use.lastMs))
      marked.add(shared);
    if (settled.has(use.scope.id)) continue;
    const open = variants.filter((resolve) => addHeldPolicies(context, found, resolve(use)));
    if (open.length === 0) settled.add(use.scope.id);
    for (const { scope, policy } of open.flatMap((resolve) => listDecidingRules(context, resolve(use), use)))
      mark(getPolicyKey(scope, policy), !use.isMerged);
  }
  markCaller(context, found, caller, lastMs);
}

function markCaller({ runtime }: ReportContext, found: LastUses, caller: Caller, lastMs: number): void {
  markUsed(found, getEntityKey(caller.scope, caller.entityId), lastMs);
  if (caller.role !== undefined) markUsed(found, caller.scope.path + caller.role.path, lastMs);
  for (const { namespace, entityId, isHandedOver } of caller.linkedEntities) {
    const home = findScope(runtime, NamespaceId(namespace));
    if (home !== undefined && !isHandedOver) markUsed(found, getEntityKey(home, entityId), lastMs);
  }
}

/**
 * Reports whether a use identifies its caller as `lockstep plan`, which reads secrets like a workload but also reads
 * settings.
 */
function isPartOfPlan({ path, capability }: Use): boolean {
  return path === 'sys/access/impact' || (capability === 'read' && /^sys\/(?:mounts|policies\/acl)\//.test(path));
}

function listUsedObjects(context: ReportContext, use: Use): readonly string[] {
  const { capability, caller, isMerged, credentialAccessor } = use;
  if (capability !== 'login') return use.isMissing ? [] : listConsumedObjects(context, use);
  if (caller.role === undefined || (!isMerged && credentialAccessor === '')) return [];
  return [`${caller.role.path}/${isMerged ? '' : credentialAccessor}`];
}

/** Returns true if one of the policies has no known use in the period yet. */
function addHeldPolicies(context: ReportContext, { held, certain }: LastUses, access: Access | undefined): boolean {
  const keys = (access?.grants ?? []).flatMap(({ scope, policies }) =>
    policies
      .filter((name) => name !== defaultPolicyName && name !== rootPolicyName)
      .map((name) => getPolicyKey(scope, name)),
  );
  for (const key of keys) held.add(key);
  return keys.some((key) => !isInPeriod(context, certain.get(key) ?? -Infinity));
}
