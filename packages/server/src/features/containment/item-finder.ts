// Derives the lists of a containment from the record of uses.
import { toLinkedEntities } from '@lockstep/auth/token/links';
import type { ContainmentItem } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { NamespaceId } from '@lockstep/contract/ids';
import { createLink } from '@lockstep/contract/provenance';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { readItem } from '@lockstep/auth/token/containment/records';
import { getServicePath } from '@lockstep/service/names';
import type { UseCaller } from '../../apply/inventory/facts.generated.ts';
import { useResolutionMs } from '../../apply/inventory/limits.ts';
import { resolveKvPath } from '../../request/kv-path.ts';
import { isWithin, type Scope, findScope } from '../../request/scope.ts';
import { getScanState, scanScopes } from '../inventory/credentials.ts';
import {
  iterateCallers,
  iterateDetachedUses,
  iterateUsesBelow,
  iterateUsesOfCaller,
  type Use,
  getUsesState,
} from '../inventory/uses/read-uses.ts';
import { findExternalCredentialLogins } from './external-credentials.ts';
import {
  createItem,
  findItemMount,
  type ItemMount,
  listLoginItems,
  listLogins,
  listItemMounts,
  mergeItems,
} from './items.ts';
import { aclChecksPerContainmentMax, gapsListedMax, itemsPerContainmentMax } from './limits.ts';
import { checkRecord, type RecordSearch } from './record-gaps.ts';
import { describeService, WrittenServices } from './services.ts';
import { getStore } from './store.ts';
import { type Exposure, unknownTtl } from '@lockstep/contract/inventory';
import { findExposed, listExposures, listUsedRoutes } from '../../request/inventory/used-routes.ts';
import { explainSourceVaultTokens, findUnrevoked } from './unrevoked-finder.ts';
import { readStoredCaller } from '../../apply/inventory/records.ts';
import { explainUntracedLogins, findOtherEntities, findRedefinedLogins } from './other-entities.ts';
import { findReach, listAcls, listOwnPolicies, type PolicyHolder } from './reach.ts';
import { findUnnamedPredecessor, scanFormerEntities, scanSecretIdEntities } from './changed-logins.ts';
import { findApprovalEndMs } from './suspension-monitor.ts';
import { UseSummary } from './use-summary.ts';
import { formatSubject } from '../../apply/inventory/keys.ts';
import { scanRelatedSecrets } from './copied-secrets.ts';

export interface ItemSearch extends RecordSearch {
  readonly call: Pick<Call, 'now' | 'signal'>;
  /** The cluster time from which the principal is blocked. */
  readonly untilMs: number;
}

export interface FoundItems {
  readonly items: readonly ContainmentItem[];
  /** The reasons why the items may be incomplete. */
  readonly problems: readonly string[];
  readonly hasUsedDeletedMount: boolean;
}

export const tooManyItemsProblem =
  'The lists are too long, and omit items. Assume that all that the policies allowed was used.';

export const outsideLoginProblem =
  "The principal has logged in outside this namespace. Ask the cluster's operators what it used there.";

const replacementProblem =
  'A service that the principal wrote may have read a secret that was replaced after the block. If the principal controlled its place, replace its secrets again.';

/** Lists what a principal has read, changed and obtained. If uses may be missing, adds all that it could reach. */
export function findItems(search: ItemSearch): Promise<FoundItems> {
  return new ItemFinder(search).find();
}

/** The block does not stop the caller of an unlinked use, and the scan does not revoke its certificates. */
type FoundUse = Use & { readonly isUnlinked?: true };

interface Candidate {
  readonly scope: Scope;
  readonly mount: ItemMount;
  readonly exposure: Exposure;
  readonly name: string;
  readonly path: string;
}

class ItemFinder {
  readonly #search: ItemSearch;
  /** The cluster time before which the principal made no request. */
  #fromMs: number;
  readonly #services: WrittenServices;
  readonly #summary: UseSummary;
  readonly #items = new Map<string, ContainmentItem>();
  readonly #problems = new Set<string>();
  readonly #expandedFolders = new Set<string>();
  readonly #pacer = { yieldedAtMs: performance.now() };
  /** The first few paths that the principal used in mounts that are gone. An unknown path is empty. */
  readonly #detachedPaths = new Set<string>();
  /** The time of the last restore or promotion that may have lost the principal's stored certificates, or 0. */
  #rollbackMs = 0;
  #checks = 0;
  #hasDerived = false;
  /** True if an unlinked use may have followed the rotation of a listed account or key. Such a use has no revision. */
  #hasReadRotated = false;
  /** The recorded caller of a contained token. */
  readonly #caller: UseCaller | undefined;
  /** The series of a contained token without an entity, which the callers of its descendants record. */
  readonly #series: string | undefined;

  constructor(search: ItemSearch) {
    this.#search = search;
    this.#caller = readStoredCaller(getUsesState(search.runtime), search.tally.containment.callerId)?.caller;
    this.#series = this.#caller?.entityId === '' ? this.#caller.tokenSeries.at(-1) : undefined;
    this.#services = new WrittenServices(search.runtime, search.tally.containment);
    this.#summary = new UseSummary(search.runtime, search.tally);
    this.#fromMs = search.tally.containment.createdMs - search.runtime.time.offsetMs;
  }

  async find(): Promise<FoundItems> {
    const { runtime, call, tally } = this.#search;
    const { containment, scope } = tally;
    for (const item of listLoginItems(runtime, scope, containment)) this.#add(item);
    for await (const one of this.#services.scanUnconfirmed(call, scope))
      this.#add(this.#createServiceItem(one.scope, one.name));
    const linked = toLinkedEntities(containment.principals.map((principal) => createLink(principal, 0)));
    const entityIds = new Set(
      [containment.entityId, ...linked.map(({ entityId }) => entityId)].filter((id) => id !== ''),
    );
    for await (const id of scanSecretIdEntities(runtime, tally)) entityIds.add(id);
    // The lower bound can be the creation of the latest entity.
    if (containment.kind === 'secret-id' && entityIds.size > 1) this.#fromMs = 0;
    const approvalEndMs = await findApprovalEndMs(runtime, containment);
    const record = checkRecord(this.#search, this.#fromMs, Math.max(this.#search.untilMs, approvalEndMs));
    for (const problem of record.problems) this.#problems.add(problem);
    this.#rollbackMs = record.rollbackMs;
    const callers = await this.#addCallers(entityIds);
    const hasReadReplacement = await this.#addServiceUses(callers);
    // The hosts have minted the SVIDs of a SPIFFE ID, so they are not among its own uses.
    if (
      containment.kind === 'spiffe-id' ||
      listLogins(runtime, scope, containment).some(({ mount }) => mount.engine.kind === 'spiffe')
    )
      for (const mount of listItemMounts(runtime, scope))
        if (mount.engine.kind === 'spiffe') await this.#addSvids(scope, mount);
    const isTraced = entityIds.size > 0 || containment.kind === 'spiffe-id' || this.#series !== undefined;
    if (!isTraced && (containment.callerId === '' || this.#hasDerived))
      this.#problems.add(
        'The principal has no entity, so the uses of its batch tokens and of its deleted tokens are unknown.',
      );
    const own = await listOwnPolicies(runtime, call, tally, [...entityIds][0] ?? '');
    const holders = [...own, ...callers, ...tally.callers.values()];
    if (this.#problems.size > 0) await this.#addAllowed(holders);
    await this.#addUnrevoked(holders);
    await this.#addRelatedSecrets();
    if (hasReadReplacement || (approvalEndMs > 0 && this.#hasReadRotated)) this.#problems.add(replacementProblem);
    const detached = [...this.#detachedPaths].filter((path) => path !== '').join(', ');
    if (this.#detachedPaths.size > 0)
      this.#problems.add(
        `The principal used a mount or namespace that has been deleted since${detached && ` (paths include ${detached})`}. Find these requests in the audit log, and replace the secrets and CAs that are still in use.`,
      );
    await this.#addOtherEntities();
    for await (const item of scanFormerEntities(runtime, tally, entityIds)) this.#add(item);
    await this.#addExternalLogins();
    const items = [...this.#items.values()];
    return {
      hasUsedDeletedMount: this.#detachedPaths.size > 0,
      items,
      problems: [...this.#problems, ...this.#summary.listProblems(), ...explainSourceVaultTokens(runtime, containment)],
    };
  }

  #createServiceItem(scope: Scope, name: string): ContainmentItem {
    const { runtime, tally } = this.#search;
    return createItem(runtime, { scope, mount: undefined }, describeService(tally.containment, name));
  }

  /** The item of a service replaces the change of its path, also after the confirmation. */
  #isListedService({ scope, path }: Use): boolean {
    const { runtime, tally } = this.#search;
    if (!path.startsWith(getServicePath(''))) return false;
    const { id } = this.#createServiceItem(scope, path.slice(getServicePath('').length));
    return this.#items.has(id) || readItem(getStore(runtime), tally.containment.key, id) !== undefined;
  }

  /** A use's time is exact only to an hour, but a secret's current version can show that a write preceded the contained token. */
  #isEarlierWrite({ scope, path, capability, lastMs, isMerged, isForwarded }: Use): boolean {
    const { runtime, call } = this.#search;
    if (this.#caller === undefined || this.#rollbackMs > 0 || lastMs >= this.#fromMs) return false;
    if (isMerged || isForwarded || !['create', 'update', 'patch'].includes(capability)) return false;
    const { apiPath, secret } = resolveKvPath(runtime, scope, path);
    const summary = secret?.catalog.findSummary(getScanState(runtime, secret.mount.id), secret.name, call.now);
    if (apiPath !== path || summary?.author === undefined) return false;
    return summary.version > 0 && Math.max(summary.createdMs, summary.writtenMs) < this.#fromMs;
  }

  /** Adds the uses that no link leads to. Returns true if one has read a secret that was written after the block. */
  async #addServiceUses(linked: readonly UseCaller[]): Promise<boolean> {
    let hasReadReplacement = false;
    for await (const use of this.#services.scanUses(this.#fromMs, new Set(linked.map(({ id }) => id)))) {
      if (use.isMissing || use.lastMs + useResolutionMs <= this.#fromMs) continue;
      hasReadReplacement ||= (use.revision?.writtenMs ?? 0) > this.#search.untilMs;
      await this.#addUse({ ...use, isUnlinked: true }, false);
    }
    return hasReadReplacement;
  }

  async #addRelatedSecrets(): Promise<void> {
    for await (const item of scanRelatedSecrets(this.#search.runtime, [...this.#items.values()])) {
      if (this.#isFull()) return;
      this.#add(item);
    }
  }

  async #addOtherEntities(): Promise<void> {
    const { runtime, tally } = this.#search;
    const { items, tracedMounts } = await findOtherEntities(runtime, tally.scope, tally.containment);
    const redefined = await findRedefinedLogins(runtime, tally.containment, [...this.#items.values()]);
    for (const item of [...items, ...redefined]) this.#add(item);
    for await (const problem of explainUntracedLogins(runtime, tally, tracedMounts)) this.#problems.add(problem);
  }

  async #addExternalLogins(): Promise<void> {
    const { runtime, tally, flush } = this.#search;
    const found = await findExternalCredentialLogins(runtime, tally.containment, {
      items: [...this.#items.values()],
      hasUsedAws: this.#summary.hasUsedAws,
      flushMembers: () => Promise.resolve(flush),
    });
    for (const item of found) this.#add(item);
  }

  async #addUnrevoked(holders: readonly PolicyHolder[]): Promise<void> {
    const { runtime, tally } = this.#search;
    for await (const found of findUnrevoked(this.#search, this.#summary, (scope) =>
      listAcls(runtime, holders, scope),
    )) {
      if (this.#isFull()) return;
      if (typeof found === 'string') this.#problems.add(found);
      else {
        const { scope, ...fields } = { ...found, blockedMs: tally.containment.blockedMs };
        this.#add(createItem(runtime, { scope, mount: findItemMount(runtime, fields.mount) }, fields));
      }
    }
  }

  async #addSvids(scope: Scope, mount: ItemMount): Promise<void> {
    await this.#addMatching(scope, mount, () => true);
    // A role may have been changed or deleted since.
    for await (const use of iterateUsesBelow(this.#search.runtime, scope, mount.path))
      if (use.ttlSeconds > 0 && !use.isMerged) await this.#addUse(use, false);
  }

  /** A token that has only read secrets has no descendants, so its own caller has all its uses. */
  async #addCallers(entityIds: ReadonlySet<string>): Promise<readonly UseCaller[]> {
    const { containment, callers: stored } = this.#search.tally;
    const own = this.#caller === undefined ? [] : [this.#caller];
    for (const caller of own) await this.#addUses(caller, true);
    const isAlone =
      containment.callerId !== '' &&
      !this.#hasDerived &&
      this.#problems.size + this.#detachedPaths.size === 0 &&
      [...stored.keys()].every((id) => id === containment.callerId) &&
      [...this.#items.values()].every(({ kind }) => kind === 'secret');
    return isAlone ? own : await this.#addLinkedCallers(entityIds);
  }

  #hasAncestorInSeries({ entityId, tokenSeries }: UseCaller): boolean {
    return this.#series !== undefined && tokenSeries.slice(0, entityId === '' ? -1 : undefined).includes(this.#series);
  }

  /** Callers record no credentials, so a contained one also gets the uses of its holder's or its series' other credentials. */
  async #addLinkedCallers(entityIds: ReadonlySet<string>): Promise<readonly UseCaller[]> {
    const { runtime, tally } = this.#search;
    const { kind, callerId, sparedUntilMs, blockedMs } = tally.containment;
    // The logins of a certificate link its requester as a handover.
    const hasHandovers = kind === 'certificate' || sparedUntilMs < blockedMs;
    const callers: UseCaller[] = [];
    const principals = new Set(tally.containment.principals);
    const predecessorId = await findUnnamedPredecessor(runtime, tally);
    for await (const caller of iterateCallers(runtime)) {
      const isOwnLogin = principals.has(caller.login);
      if (isOwnLogin) this.#checkEntity(caller, entityIds);
      const links = caller.linkedEntities.filter(({ entityId }) => entityIds.has(entityId));
      const isKnown = isOwnLogin || caller.id === callerId || tally.callers.has(caller.id);
      const isDirect = entityIds.has(caller.entityId) || links.some(({ isHandedOver }) => !isHandedOver);
      const isDerived = (links.length > 0 && hasHandovers) || this.#hasAncestorInSeries(caller);
      const isSuccessor = hasHandovers && caller.linkedEntities.some(({ entityId }) => entityId === predecessorId);
      if (!isKnown && !isDirect && !isDerived && !isSuccessor) continue;
      if (!this.#checkNamespace(caller)) continue;
      callers.push(caller);
      const isCertain =
        isKnown || ((kind === 'entity' || kind === 'spiffe-id') && (isDirect || (isDerived && sparedUntilMs === 0)));
      await this.#addUses(caller, isCertain);
    }
    return callers;
  }

  /** Returns true if the containment may list a caller's uses, and otherwise adds a problem. */
  #checkNamespace({ namespace }: UseCaller): boolean {
    const scope = findScope(this.#search.runtime, NamespaceId(namespace));
    if (scope === undefined) this.#detachedPaths.add('');
    else if (isWithin(scope, this.#search.tally.scope.id)) return true;
    else this.#problems.add(outsideLoginProblem);
    return false;
  }

  async #addUses(caller: UseCaller, isCertain: boolean): Promise<void> {
    const { runtime } = this.#search;
    for await (const use of iterateUsesOfCaller(runtime, caller))
      if (!use.isMissing && use.lastMs + useResolutionMs > this.#fromMs) await this.#addUse(use, isCertain);
    for await (const { path, lastMs } of iterateDetachedUses(runtime, caller))
      if (lastMs + useResolutionMs > this.#fromMs && this.#detachedPaths.size < gapsListedMax)
        this.#detachedPaths.add(path);
  }

  /** A login gets a new entity if its entity or alias is deleted, but its earlier uses stay with the former one. */
  #checkEntity({ entityId }: UseCaller, entityIds: ReadonlySet<string>): void {
    if (!entityIds.has(entityId))
      this.#problems.add('One of its logins has also had another entity, whose uses may be missing.');
  }

  async #addUse(use: FoundUse, isCertain: boolean): Promise<void> {
    const { runtime, tally } = this.#search;
    const { scope, isMerged, isForwarded, lastMs: lastUsedMs } = use;
    const mount = findItemMount(runtime, use.mount ?? (use.path.startsWith('identity/') ? scope.mounts.identity : ''));
    const path = use.path.slice(mount?.path.length ?? 0);
    const routes = listUsedRoutes(runtime, use);
    this.#hasDerived ||= routes.some(({ route }) => route.issues !== undefined);
    this.#services.addUse(use);
    this.#summary.add(use, routes);
    if (isMerged) await this.#addFolder(use);
    // The scan revokes nothing at a source Vault, so no local declaration applies to a forwarded request.
    const exposed = routes.map((one) => (isForwarded ? 'review' : findExposed(one))).find((one) => one !== 'nothing');
    if (exposed === undefined) return;
    if (exposed !== 'review' && mount !== undefined)
      return this.#addExposure({ ...exposed, scope, mount, path }, { isCertain, lastUsedMs }, use);
    if (this.#isListedService(use) || this.#isEarlierWrite(use)) return;
    const change = {
      kind: 'change',
      path: isMerged ? `${path}*` : path,
      isCertain: isCertain && !isMerged,
      lastUsedMs,
    };
    this.#add(createItem(runtime, { scope, mount }, { ...change, blockedMs: tally.containment.blockedMs }));
  }

  async #addFolder({ scope, capability, path: folder }: Use): Promise<void> {
    const key = `${scope.id} ${capability} ${folder}`;
    if (this.#expandedFolders.has(key)) return;
    this.#expandedFolders.add(key);
    for (const mount of listItemMounts(this.#search.runtime, scope))
      if (folder.startsWith(mount.path) || mount.path.startsWith(folder))
        await this.#addMatching(scope, mount, (path, needed) => needed === capability && path.startsWith(folder));
  }

  async #addAllowed(holders: readonly PolicyHolder[]): Promise<void> {
    const { runtime, call, tally } = this.#search;
    const reach = await findReach(runtime, call, tally, holders);
    if (!reach.isComplete)
      this.#problems.add('The lists may omit what the principal could obtain as another role or entity.');
    for await (const scope of scanScopes(runtime, tally.scope)) {
      if (this.#isFull()) return;
      const acls = await reach.listAcls(scope);
      for (const mount of listItemMounts(runtime, scope))
        for (const acl of acls) {
          this.#checks++;
          await yieldIfTimeSliceElapsed(this.#pacer);
          if (acl?.grantsBelow(mount.path) === true)
            await this.#addMatching(scope, mount, (path, needed) =>
              acl.capabilities(path).some((one) => one === needed || one === 'root'),
            );
        }
    }
  }

  /** Adds each secret and role of a mount that has a matching API path, as possibly used. */
  async #addMatching(
    scope: Scope,
    mount: ItemMount,
    matches: (path: string, capability: string) => boolean,
  ): Promise<void> {
    for (const { exposure, capability, paths } of this.#isFull() ? [] : listExposures(mount.engine))
      for await (const key of scanKeys(getScanState(this.#search.runtime, mount.id), exposure.prefix)) {
        if (this.#isFull()) return;
        this.#checks += paths.length;
        const name = key.slice(exposure.prefix.length);
        const path = paths
          .map((one) => one.replace('%', () => name))
          .find((one) => matches(mount.path + one, capability));
        if (path !== undefined)
          this.#addExposure({ scope, mount, exposure, name, path }, { isCertain: false, lastUsedMs: 0 });
      }
  }

  #addExposure(
    candidate: Candidate,
    use: Pick<ContainmentItem, 'isCertain' | 'lastUsedMs'>,
    recorded?: FoundUse,
  ): void {
    const { runtime, call, tally } = this.#search;
    const untilMs = recorded?.isUnlinked ? call.now : this.#search.untilMs;
    const { mount, exposure, name, path } = candidate;
    const { kind, findTtlSeconds = () => unknownTtl, findExpiryMs } = exposure;
    const state = getScanState(runtime, mount.id);
    const current = findTtlSeconds(state, name, recorded?.isUnlinked ?? this.#rollbackMs > 0);
    const ttlSeconds = Math.max(recorded?.ttlSeconds ?? 0, current === 0 ? mount.maxLeaseTtlSeconds : (current ?? 0));
    const knownExpiryMs = recorded && findExpiryMs?.(state, name, recorded.caller.entityId);
    if (ttlSeconds === 0 && knownExpiryMs === undefined) return;
    const possibleMs = findTtlSeconds(state, name) === undefined ? this.#rollbackMs : untilMs;
    const issuedMs = Math.min(untilMs, use.lastUsedMs === 0 ? possibleMs : use.lastUsedMs + useResolutionMs);
    // A recorded lifetime counts down, even if it is unknown.
    const estimatedMs = ttlSeconds < unknownTtl / 2 ? issuedMs + 1000 * ttlSeconds : 0;
    const validUntilMs = knownExpiryMs === undefined ? estimatedMs : Math.max(knownExpiryMs, use.lastUsedMs);
    const item = createItem(runtime, candidate, {
      ...use,
      kind,
      name,
      path,
      validUntilMs,
      blockedMs: tally.containment.blockedMs,
    });
    if (recorded?.isUnlinked && !recorded.revision && recorded.lastMs + useResolutionMs > this.#search.untilMs)
      this.#hasReadRotated ||=
        (readItem(getStore(runtime), tally.containment.key, item.id) ?? item).revision !== item.revision;
    const isComparable =
      recorded?.revision === undefined || mount.engine.inventory?.secrets?.isRetained(state, name, recorded.revision);
    const isSameAccount =
      recorded === undefined || recorded.subject === formatSubject(exposure.findAccount?.(state, name));
    this.#add(isComparable && isSameAccount ? item : { ...item, revision: '' });
  }

  #add(item: ContainmentItem): void {
    const known = this.#items.get(item.id) ?? item;
    if (known === item && this.#isFull()) return;
    this.#items.set(item.id, mergeItems(known, item));
  }

  #isFull(): boolean {
    if (this.#search.call.signal.aborted) throw new LockstepError('deadline-exceeded', 'the scan of uses was canceled');
    const isFull = this.#items.size >= itemsPerContainmentMax || this.#checks >= aclChecksPerContainmentMax;
    if (isFull) this.#problems.add(tooManyItemsProblem);
    return isFull;
  }
}
