// An approval follows from mounts, groups, owner records and the service. This module therefore compares it with a stored
// place item, instead of observing those writes. See "Services" in docs/design/containment.md.
import { listRefusingBlocks, refusesLinks } from '@lockstep/auth/token/containment/blocks';
import {
  containmentPrefix,
  containmentStates,
  counterKey,
  readContainment,
  readItem,
  readScan,
} from '@lockstep/auth/token/containment/records';
import { type Containment, type ContainmentItem, containmentItemCodec } from '@lockstep/auth/token/facts.generated';
import { rootNamespace } from '@lockstep/contract/ids';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { Transaction } from '../../apply/transaction.ts';
import { requestDeadlineMs } from '../../limits.ts';
import { recordInBatches } from '../../request/batches.ts';
import type { LogWriter, StateReader } from '../../request/runtime-interfaces.ts';
import { readScope } from '../../request/scope.ts';
import { getPlaceId, getPlaceItemId, isCovered, suspendedPlace } from '../../request/service-links.ts';
import { scanServices } from '../inventory/credentials.ts';
import { recordsPerBatchMax, rescanPauseFactor, suspensionPauseMsMax } from './limits.ts';
import { findItemService } from './services.ts';
import { countRoom, getStore, listItems, scanContainments, toFactRecord } from './store.ts';

/** Keeps the place items current, and repeats a containment's scan when the approval of one of its services ends. */
export class SuspensionMonitor {
  readonly #runtime: LogWriter;
  /** The places that blocked principals chose. `item` applies until one is stored. */
  readonly #places = new Map<string, { readonly key: string; readonly item: ContainmentItem }>();
  #checked = { epoch: '', versions: '' };
  /** Monotonic time before which only a change of a containment starts a check. */
  #pausedUntilMs = 0;

  constructor(runtime: LogWriter) {
    this.#runtime = runtime;
  }

  /** Must run before each scan, and never during one. `term` is the leader's Raft term. */
  async check(signal: AbortSignal, term: number): Promise<void> {
    const runtime = this.#runtime;
    const epoch = [term, runtime.restoredIndex].join();
    const versions = containmentStates.map((state) => getStore(runtime).version(counterKey(state))).join();
    if (epoch !== this.#checked.epoch || versions !== this.#checked.versions) await this.#addPlaces(signal, epoch);
    else if (performance.now() < this.#pausedUntilMs) return;
    const startMs = performance.now();
    const changed = await filterYielding(
      [...this.#places.values()],
      ({ key, item }) => buildUpdate(runtime, key, item) !== undefined,
    );
    const pauseMs = Math.min(suspensionPauseMsMax, rescanPauseFactor.max * (performance.now() - startMs));
    const nowMs = changed.length === 0 ? 0 : await runtime.confirmRead(performance.now() + requestDeadlineMs);
    await recordInBatches(runtime, changed, {
      countMax: recordsPerBatchMax,
      build: (part) => {
        const updates = part.flatMap(({ key, item }) => buildUpdate(runtime, key, item, nowMs) ?? []);
        return { facts: updates.flatMap(({ facts }) => facts), expects: updates.flatMap(({ expects }) => expects) };
      },
    });
    this.#checked = { epoch, versions };
    this.#pausedUntilMs = performance.now() + pauseMs;
  }

  async #addPlaces(signal: AbortSignal, epoch: string): Promise<void> {
    const runtime = this.#runtime;
    const call = { now: await runtime.confirmRead(performance.now() + requestDeadlineMs), signal };
    // Only the stored items name the services that have moved or been deleted since another leader's last check.
    if (epoch !== this.#checked.epoch)
      for await (const one of scanContainments(runtime))
        for (const item of await listItems(runtime, one, 'places'))
          this.#places.set(one.key + item.id, { key: one.key, item });
    await mapYielding(this.#places, ([id, { key, item }]) => {
      if (!readItem(getStore(runtime), key, item.id)?.revision) this.#places.delete(id);
    });
    for await (const { scope, service } of scanServices(runtime, call, readScope(runtime, rootNamespace))) {
      const place = { id: getPlaceItemId(scope.id, service), namespace: scope.id, name: service.name };
      const item = { ...containmentItemCodec.initial, ...place, kind: 'service', revision: getPlaceId(service) };
      for (const { key } of listRefusingBlocks(getStore(runtime), service.placeLinks))
        this.#places.set(key + item.id, { key, item });
    }
  }
}

/** Returns the names of the services that were suspended, moved or deleted after the containment's last scan began. */
export async function listUnscannedServices(
  runtime: StateReader,
  containment: Containment,
): Promise<readonly string[]> {
  const items = await listItems(runtime, containment, 'places');
  const ended = await filterYielding(items, (item) => comparePlace(runtime, containment, item).hasEnded);
  return ended.map(({ name }) => name);
}

/** Returns the cluster time at which the last service that outlasted the block lost its approved place, or 0. */
export async function findApprovalEndMs(runtime: StateReader, containment: Containment): Promise<number> {
  const items = await listItems(runtime, containment, 'places');
  return items.reduce((latestMs, { lastUsedMs }) => Math.max(latestMs, lastUsedMs), 0);
}

/** Returns the revision that a place item should have now, and whether the approval that it records has ended. */
function comparePlace(
  runtime: StateReader,
  containment: Containment,
  item: ContainmentItem,
): { readonly revision: string; readonly hasEnded: boolean } {
  const wasApproved = item.revision !== '' && item.revision !== suspendedPlace;
  const found = findItemService(runtime, item);
  if (found === undefined) return { revision: '', hasEnded: wasApproved };
  const isPlaced = refusesLinks(containment, found.service.placeLinks);
  const place =
    isPlaced && !isCovered(runtime, found.scope.id, found.service) ? suspendedPlace : getPlaceId(found.service);
  return { revision: isPlaced ? place : '', hasEnded: wasApproved && place !== item.revision };
}

function buildUpdate(
  runtime: StateReader,
  key: string,
  initial: ContainmentItem,
  nowMs = 0,
): Pick<Transaction, 'facts' | 'expects'> | undefined {
  const state = getStore(runtime);
  const [containment, stored] = [readContainment(state, key), readItem(state, key, initial.id)];
  if (containment === undefined || (stored === undefined && countRoom(runtime, 'items', containment.tenant) === 0))
    return undefined;
  const before = stored ?? initial;
  const { revision, hasEnded } = comparePlace(runtime, containment, before);
  const isRepeated = hasEnded && (stored !== undefined || readScan(state, key).scannedMs > 0);
  const lastUsedMs = isRepeated ? nowMs : before.lastUsedMs;
  // A released containment has no more scans, so it keeps the outdated item, which its status reports.
  const item = hasEnded && containment.release !== undefined ? before : { ...before, revision, lastUsedMs };
  if (item.revision === stored?.revision) return undefined;
  const facts = [toFactRecord(runtime, { type: 'containmentItemsStored', key, items: [item] })];
  if (isRepeated) facts.push(toFactRecord(runtime, { ...containment, type: 'containmentStarted' }));
  const version = state.version(containmentPrefix + key);
  return { facts, expects: [{ kind: 'unchanged', mount: clusterMounts.token, key: containmentPrefix + key, version }] };
}
