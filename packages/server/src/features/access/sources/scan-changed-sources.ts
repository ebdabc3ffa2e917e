import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { changedSourcesPrefix } from '@lockstep/auth/token/keys';
import { NamespaceId } from '@lockstep/contract/ids';
import { clusterMounts } from '@lockstep/storage/mounts';
import { tryRecordInBatches } from '../../../background/batches.ts';
import { type ScanCall, scanLeases, scanScopes, scanTokens } from '../../../background/credential-scans.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import { findScope, type Scope } from '../../../request/scope.ts';
import { revocationsPerBatchMax, scanPauseFactor } from './limits.ts';
import {
  buildLeaseRevocation,
  buildTokenRevocation,
  recordRevocations,
  type Revocation,
  type SourceRuntime,
} from './revocations.ts';

/** Maximum namespaces that one round scans. */
const namespacesPerRoundMax = 64;

/** Scans each namespace that apply has marked, with its descendants, and then removes the mark. */
export class ChangedSourceScanner {
  readonly #runtime: SourceRuntime;
  /** Monotonic time before which no scan starts. */
  #pausedUntilMs = 0;
  /** The key at which the next round starts, so that a busy namespace delays no other. */
  #from = changedSourcesPrefix;

  constructor(runtime: SourceRuntime) {
    this.#runtime = runtime;
  }

  async run(signal: AbortSignal): Promise<void> {
    const runtime = this.#runtime;
    if (performance.now() < this.#pausedUntilMs) return;
    const mount = clusterMounts.token;
    const range = { prefix: changedSourcesPrefix, from: this.#from, limit: namespacesPerRoundMax };
    const keys = await runtime.state(mount).keys(range);
    this.#from = keys.length < range.limit ? changedSourcesPrefix : `${keys.at(-1)}\0`;
    for (const key of keys) {
      const call = { now: await runtime.confirmRead(performance.now() + requestDeadlineMs), signal };
      const version = runtime.state(mount).version(key);
      const namespace = NamespaceId(key.slice(changedSourcesPrefix.length));
      const scope = findScope(runtime, namespace);
      if (scope !== undefined && !(await this.#scan(call, scope))) continue;
      const fact = tokenFacts.encode({ type: 'sourcesScanned', namespace });
      // After a change during the scan, the mark stays.
      await tryRecordInBatches(runtime, [key], {
        build: () => ({
          facts: [{ mount, factVersion: runtime.factVersion, fact }],
          expects: [{ kind: 'unchanged', mount, key, version }],
        }),
      });
    }
  }

  /** Returns false if a revocation has failed. */
  async #scan(call: ScanCall, top: Scope): Promise<boolean> {
    const pending: Revocation[] = [];
    let isComplete = true;
    let busyMs = 0;
    let startMs = performance.now();
    const flush = async (): Promise<void> => {
      busyMs += performance.now() - startMs;
      if (pending.length > 0 && !(await recordRevocations(this.#runtime, pending.splice(0)))) isComplete = false;
      startMs = performance.now();
    };
    for await (const revocation of scanRevocations(this.#runtime, call, top))
      if (revocation() !== undefined && pending.push(revocation) === revocationsPerBatchMax) await flush();
    await flush();
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, startMs) + scanPauseFactor * busyMs;
    return isComplete;
  }
}

async function* scanRevocations(runtime: SourceRuntime, call: ScanCall, top: Scope): AsyncGenerator<Revocation> {
  for await (const scope of scanScopes(runtime, top)) {
    for await (const { token } of scanTokens(runtime, call, scope)) yield () => buildTokenRevocation(runtime, token);
    for await (const lease of scanLeases(runtime, call, scope))
      yield () => buildLeaseRevocation(runtime, lease, call.now);
  }
}
