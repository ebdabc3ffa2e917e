// Finds the services that a contained principal placed or changed. See "Services" in docs/design/containment.md.
import { listRefusingBlocks, refusesLinks } from '@lockstep/auth/token/containment/blocks';
import type { Containment, ContainmentItem } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import { NamespaceId } from '@lockstep/contract/ids';
import { mapYielding } from '@lockstep/contract/work-budget';
import { getOwnerRecordPath, getServicePath, getServicePolicyName } from '@lockstep/service/names';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { ServiceDefinition } from '@lockstep/contract/service-reports';
import { listPlaceGroups } from '@lockstep/contract/service-place';
import type { ServiceRecord } from '../../apply/services/facts.generated.ts';
import { readServiceRecord } from '../../apply/services/records.ts';
import type { UseCaller } from '../../apply/inventory/facts.generated.ts';
import { useResolutionMs } from '../../apply/inventory/limits.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, getRoutingState, type Scope } from '../../request/scope.ts';
import { listAuthorLinks, listServiceLinks } from '../../request/service-links.ts';
import { getScanState, scanServices } from '../inventory/credentials.ts';
import { iterateCallers, iterateUsesBelow, iterateUsesOfCaller, type Use } from '../inventory/uses/read-uses.ts';
import { getStore, isSpared } from './store.ts';

/** Collects the services that a principal wrote, from their records and from its uses. */
export class WrittenServices {
  readonly #runtime: StateReader;
  readonly #containment: Containment;
  readonly #names = new Map<NamespaceId, Set<string>>();
  /** The namespaces in which the principal wrote an owner record. */
  readonly #selfApproved = new Set<NamespaceId>();
  /** The namespaces in which a merged use may stand for a write of any service. */
  readonly #merged = new Set<NamespaceId>();

  constructor(runtime: StateReader, containment: Containment) {
    this.#runtime = runtime;
    this.#containment = containment;
  }

  /** Yields the services of a namespace and its descendants that await a confirmation. */
  async *scanUnconfirmed(
    call: Pick<Call, 'now' | 'signal'>,
    top: Scope,
  ): AsyncGenerator<{ readonly scope: Scope; readonly name: string }> {
    for await (const { scope, service } of scanServices(this.#runtime, call, top)) {
      if (!refusesLinks(this.#containment, listAuthorLinks(service))) continue;
      this.#add(scope, service.name);
      yield { scope, name: service.name };
    }
  }

  addUse({ scope, path, capability, lastMs, isMerged }: Use): void {
    if (isSpared(this.#runtime, this.#containment, lastMs)) return;
    const name = /^sys\/services\/([^/]+)/.exec(path)?.[1];
    if (!['create', 'update'].includes(capability)) return;
    const covers = (folder: string): boolean => isMerged && folder.startsWith(path);
    if (path.startsWith(getOwnerRecordPath('')) || covers(getOwnerRecordPath(''))) this.#selfApproved.add(scope.id);
    if (covers(getServicePath(''))) this.#merged.add(scope.id);
    if (name !== undefined) this.#add(scope, name);
  }

  /**
   * Yields the uses of the services that may have run in a place which the principal controls, and the requests in which
   * hosts may have minted their SVIDs.
   *
   * @param fromMs - The cluster time before which the principal made no request.
   * @param skipped - The IDs of the callers whose uses are listed already.
   */
  async *scanUses(fromMs: number, skipped: ReadonlySet<string>): AsyncGenerator<Use> {
    await this.#addMerged();
    for (const scope of [...this.#names.keys()].flatMap((id) => findScope(this.#runtime, id) ?? [])) {
      const exposed = await this.#selectExposed(scope, fromMs);
      if (exposed.length === 0) continue;
      const names = new Set(exposed.map(({ name }) => name));
      for await (const caller of iterateCallers(this.#runtime, scope.id))
        if (!skipped.has(caller.id) && listServiceNames(caller).some((name) => names.has(name)))
          yield* iterateUsesOfCaller(this.#runtime, caller);
      yield* this.#scanMints(scope, new Set(exposed.flatMap(({ group }) => group ?? [])));
    }
  }

  async #addMerged(): Promise<void> {
    for (const id of this.#merged)
      for await (const caller of iterateCallers(this.#runtime, id))
        for (const name of listServiceNames(caller)) this.#add({ id }, name);
  }

  /** Returns the time of the last recorded deletion of each service's path, by any caller. The key of merged uses is `*`. */
  async #findDeletions(scope: Scope): Promise<ReadonlyMap<string, number>> {
    const times = new Map<string, number>();
    for await (const { capability, path, isMerged, lastMs } of iterateUsesBelow(
      this.#runtime,
      scope,
      getServicePath(''),
    )) {
      const key = isMerged ? '*' : path;
      if (capability === 'delete') times.set(key, Math.max(times.get(key) ?? 0, lastMs + useResolutionMs));
    }
    return times;
  }

  async *#scanMints(scope: Scope, groups: ReadonlySet<string>): AsyncGenerator<Use> {
    const { mounts } = readMountTable(getRoutingState(this.#runtime, scope.mounts));
    for (const { path } of mounts.filter(({ kind }) => kind === 'spiffe' && groups.size > 0))
      for await (const use of iterateUsesBelow(this.#runtime, scope, path)) {
        const group = /^role\/hosts-(.+)\/mint/.exec(use.path.slice(path.length))?.[1];
        if (group !== undefined && (groups.has(group) || groups.has('*'))) yield use;
      }
  }

  /** Selects the services whose place has no independent approval or can no longer be reviewed. `group` is `*` if unknown. */
  async #selectExposed(
    scope: Scope,
    fromMs: number,
  ): Promise<readonly { readonly name: string; readonly group?: string }[]> {
    const deletions = await this.#findDeletions(scope);
    const exposed = await mapYielding(this.#names.get(scope.id) ?? [], (name) => {
      const service = readServiceRecord(getScanState(this.#runtime, scope.mounts.service), name);
      const deletedMs = Math.max(deletions.get(getServicePath(name)) ?? 0, deletions.get('*') ?? 0);
      // A recreated service has the same callers as the deleted one, so their uses cannot be distinguished.
      const replacedMs = Math.min(deletedMs, service?.createdMs ?? 0);
      if (
        service === undefined ||
        service.placeLinks.length === 0 ||
        Math.max(service.movedMs, replacedMs) > Math.max(0, fromMs)
      )
        return { name, group: '*' };
      if (!this.#isUnapproved(scope.id, service)) return [];
      const { runs_on: place }: ServiceDefinition = JSON.parse(service.definitionJson);
      return 'hosts' in place ? listPlaceGroups(place).map((group) => ({ name, group })) : { name };
    });
    return exposed.flat();
  }

  #isUnapproved(namespace: NamespaceId, service: ServiceRecord): boolean {
    const links = this.#selfApproved.has(namespace)
      ? service.placeLinks
      : listServiceLinks(this.#runtime, namespace, service);
    return refusesLinks(this.#containment, links);
  }

  #add({ id }: Pick<Scope, 'id'>, name: string): void {
    this.#names.set(id, (this.#names.get(id) ?? new Set<string>()).add(name));
  }
}

function listServiceNames({ policies }: UseCaller): readonly string[] {
  const prefix = getServicePolicyName('');
  return policies.flatMap((policy) => (policy.startsWith(prefix) ? policy.slice(prefix.length) : []));
}

/** Returns the fields of a service's item. `revision` holds the containment's key. */
export function describeService(
  { key, blockedMs }: Containment,
  name: string,
): Pick<ContainmentItem, 'kind' | 'name' | 'path' | 'revision' | 'isCertain' | 'blockedMs'> {
  return { kind: 'service', name, path: getServicePath(name), revision: key, isCertain: true, blockedMs };
}

/** Reports whether an item's service awaits a confirmation. A restore can clear the revision; any containment then counts. */
export function isUnconfirmed(runtime: StateReader, item: ContainmentItem): boolean {
  const found = findItemService(runtime, item);
  const blocks = listRefusingBlocks(getStore(runtime), found === undefined ? [] : listAuthorLinks(found.service));
  return blocks.some(({ key }) => item.revision === '' || item.revision === key);
}

/** Returns the services among `items` that a containment suspends, relative to the call's namespace. */
export async function listSuspendedServices(
  runtime: StateReader,
  call: Call,
  containment: Containment,
  items: readonly ContainmentItem[],
): Promise<readonly string[]> {
  const names = await mapYielding(items, (item) => {
    const found = item.kind === 'service' ? findItemService(runtime, item) : undefined;
    if (found === undefined || !refusesLinks(containment, listServiceLinks(runtime, found.scope.id, found.service)))
      return [];
    return found.scope.path.slice(call.namespace.path.length) + item.name;
  });
  return names.flat().sort();
}

export function findItemService(
  runtime: StateReader,
  { namespace, name }: ContainmentItem,
): { readonly scope: Scope; readonly service: ServiceRecord } | undefined {
  const scope = findScope(runtime, NamespaceId(namespace));
  const service = scope && readServiceRecord(getScanState(runtime, scope.mounts.service), name);
  return scope && service && { scope, service };
}
