import { isBlocked, listRefusingBlocks } from '@lockstep/auth/token/containment/blocks';
import { counterKey, readContainment, readScan } from '@lockstep/auth/token/containment/records';
import type { Call } from '@lockstep/contract/engine';
import { rootNamespace } from '@lockstep/contract/ids';
import { mapYielding } from '@lockstep/contract/work-budget';
import { readServiceRecord } from '../../apply/services/records.ts';
import type { LogWriter } from '../../request/runtime-interfaces.ts';
import { readScope, type Scope } from '../../request/scope.ts';
import { listServiceLinks } from '../../request/service-links.ts';
import { getScanState, scanServices } from '../inventory/credentials.ts';
import { rescanPauseFactor } from './limits.ts';
import { getStore, toFactRecord } from './store.ts';

/**
 * Repeats a containment's scan when one of its services becomes suspended. A suspension follows from mounts, groups and
 * owner records, so the monitor compares the result instead of observing those writes. A new leader does not know which
 * suspensions were scanned, and repeats their scans once.
 */
export class SuspensionMonitor {
  readonly #runtime: LogWriter;
  /** The services that a blocked principal placed. Only a containment or a restore adds one. */
  #placed: readonly { readonly scope: Scope; readonly name: string }[] = [];
  #placedRevision = '';
  #scanned: ReadonlySet<string> = new Set();
  /** Monotonic time before which only a change of a containment starts a check. */
  #pausedUntilMs = 0;

  constructor(runtime: LogWriter) {
    this.#runtime = runtime;
  }

  /** Must run before each scan, and never during one. */
  async check(call: Pick<Call, 'now' | 'signal'>): Promise<void> {
    const runtime = this.#runtime;
    const versions = (['ending', 'contained'] as const).map((state) => getStore(runtime).version(counterKey(state)));
    const revision = [runtime.restoredIndex, ...versions].join();
    if (revision !== this.#placedRevision) await this.#listPlaced(call);
    else if (performance.now() < this.#pausedUntilMs) return;
    this.#placedRevision = revision;
    const startMs = performance.now();
    const suspensions = await this.#listSuspensions();
    this.#pausedUntilMs = performance.now() + rescanPauseFactor.max * (performance.now() - startMs);
    for (const key of new Set(suspensions.filter(({ id }) => !this.#scanned.has(id)).map((one) => one.key))) {
      const containment = readContainment(getStore(runtime), key);
      if (containment === undefined || containment.release !== undefined) continue;
      if (readScan(getStore(runtime), key).scannedMs === 0) continue;
      const facts = [toFactRecord(runtime, { ...containment, type: 'containmentStarted' })];
      await runtime.recordFacts({ facts, expects: [] });
    }
    this.#scanned = new Set(suspensions.map(({ id }) => id));
  }

  async #listPlaced(call: Pick<Call, 'now' | 'signal'>): Promise<void> {
    const runtime = this.#runtime;
    const placed = [];
    for await (const { scope, service } of scanServices(runtime, call, readScope(runtime, rootNamespace)))
      if (isBlocked(getStore(runtime), () => service.placeLinks)) placed.push({ scope, name: service.name });
    this.#placed = placed;
  }

  /** Returns an entry for each suspended service and each containment, named by `key`, that suspends it. */
  async #listSuspensions(): Promise<readonly { readonly key: string; readonly id: string }[]> {
    const runtime = this.#runtime;
    const found = await mapYielding(this.#placed, ({ scope, name }) => {
      const service = readServiceRecord(getScanState(runtime, scope.mounts.service), name);
      const links = service === undefined ? [] : listServiceLinks(runtime, scope.id, service);
      return listRefusingBlocks(getStore(runtime), links).map(({ key }) => ({ key, id: [key, scope.id, name].join() }));
    });
    return found.flat();
  }
}
