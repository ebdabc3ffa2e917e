import {
  findRetirement,
  isRetired,
  isRetiring,
  parseRetirementKey,
  retirementExpiryPrefix,
  retiringPrefix,
} from '@lockstep/auth/token/containment/retirements';
import type { Block } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { filterYielding } from '@lockstep/contract/work-budget';
import { internalMountId } from '@lockstep/storage/mounts';
import { listTimeGaps, sumTimeGaps } from '../../../apply/cluster-time.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { recordInBatches } from '../../../background/batches.ts';
import type { Credential } from '../../../background/credential-scans.ts';
import { writeLoggedRetirements } from './logged-blocks.ts';
import { recordsPerBatchMax, rescanPauseFactor } from './limits.ts';
import { revokeMatching } from './revoke-matching.ts';
import { getStore, toFactRecord } from './store.ts';

/** Scans for retirements take at most this fraction of the leader's time. Unused time accumulates for `windowMs`. */
const retirementScanBudget = { fraction: 0.05, windowMs: 600_000 } as const;

/**
 * Revokes the credentials of retired principals, and deletes their expired blocks.
 * The blocks already refuse the tokens, so scans are spaced out, and one serves many retirements.
 */
export class RetirementScanner {
  readonly #runtime: Runtime;
  /** Monotonic time before which no scan starts. */
  #pausedUntilMs = 0;
  /** Monotonic time up to which earlier scans have used the budget. */
  #spentUntilMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  async run(signal: AbortSignal): Promise<void> {
    const runtime = this.#runtime;
    const startMs = performance.now();
    await writeLoggedRetirements(runtime);
    const store = getStore(runtime);
    const pending = startMs < this.#pausedUntilMs ? [] : await store.keys({ prefix: retiringPrefix, limit: 1 });
    const oldest = await store.keys({ prefix: retirementExpiryPrefix, limit: recordsPerBatchMax });
    const isExpired = (nowMs: number) => (key: string) => {
      const { timeMs, principal } = parseRetirementKey(key);
      const stableMs = nowMs - sumTimeGaps(listTimeGaps(runtime.state(internalMountId), nowMs));
      return timeMs <= stableMs && !isRetiring(store, principal);
    };
    if (pending.length === 0 && !oldest.some(isExpired(runtime.estimateNowMs(0)))) return;
    const call = { now: await runtime.confirmRead(startMs + requestDeadlineMs), signal };
    await recordInBatches(runtime, oldest.filter(isExpired(call.now)), {
      build: (keys) => ({ facts: [toFactRecord(runtime, { type: 'retirementsExpired', keys })] }),
    });
    if (pending.length === 0) return;
    const scanStartMs = performance.now();
    try {
      await this.#scan(call);
    } finally {
      const { fraction, windowMs } = retirementScanBudget;
      const durationMs = performance.now() - scanStartMs;
      this.#spentUntilMs = Math.max(this.#spentUntilMs, scanStartMs - windowMs) + durationMs / fraction;
      this.#pausedUntilMs = Math.max(this.#spentUntilMs, performance.now() + rescanPauseFactor.min * durationMs);
    }
  }

  /** Serves all unscanned retirements, so that those of one team do not wait for those of another. */
  async #scan(call: Pick<Call, 'now' | 'signal'>): Promise<void> {
    const runtime = this.#runtime;
    const { restoredIndex } = runtime;
    const retiring = new Map<string, string>();
    for await (const key of scanKeys(getStore(runtime), retiringPrefix))
      retiring.set(parseRetirementKey(key).principal, key);
    const findBlock = (principal: string): Block | undefined =>
      retiring.has(principal) ? findRetirement(getStore(runtime), principal) : undefined;
    const match = (credential: Credential): readonly string[] =>
      isRetired('stored' in credential ? credential.stored : credential, findBlock)
        ? credential.links.map(({ principal }) => principal)
        : [];
    const { isComplete, failed } = await revokeMatching(runtime, { kind: 'retired', call, match });
    // A restore may have brought back credentials that the scan had passed.
    if (runtime.restoredIndex !== restoredIndex) return;
    // Nothing can derive from a blocked principal, so one scan without a failure is enough.
    const finished = await filterYielding(
      isComplete ? [...retiring.values()] : [],
      (key) => !failed.has(parseRetirementKey(key).principal),
    );
    await recordInBatches(runtime, finished, {
      countMax: recordsPerBatchMax,
      build: (part) => ({ facts: [toFactRecord(runtime, { type: 'retirementsScanned', keys: part })] }),
    });
  }
}
