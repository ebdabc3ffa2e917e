import { refusesLink } from '@lockstep/auth/token/containment/blocks';
import {
  findRetirement,
  parseRetirementExpiryKey,
  retirementExpiryPrefix,
  retiringPrefix,
} from '@lockstep/auth/token/containment/retirements';
import type { Block } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parsePrincipal } from '@lockstep/contract/provenance';
import type { FactRecord } from '../../apply/transaction.ts';
import { requestDeadlineMs } from '../../limits.ts';
import type { Host } from '../../request/host.ts';
import { rootScope } from '../../request/scope.ts';
import { type Credential, scanCredentials } from '../access/credentials.ts';
import { recordsPerBatchMax, rescanPauseFactor, retirementsPerScanMax } from './limits.ts';
import { buildRevocations } from './revocations.ts';
import { getStore, toFactRecord } from './store.ts';

/**
 * Revokes the credentials of retired principals, and deletes their expired blocks. The blocks already refuse the tokens, so
 * scans are spaced out, and one serves many retirements.
 */
export class RetirementScanner {
  readonly #host: Host;
  readonly #signal: AbortSignal;
  /** Monotonic time before which no scan starts. */
  #pausedUntilMs = 0;

  /** @param signal - Aborts when the node stops. */
  constructor(host: Host, signal: AbortSignal) {
    this.#host = host;
    this.#signal = signal;
  }

  /** Only the leader calls it, one call at a time. */
  async run(): Promise<void> {
    const host = this.#host;
    const startMs = performance.now();
    if (startMs < this.#pausedUntilMs) return;
    const { restoredIndex } = host;
    const record = async (facts: readonly FactRecord[]): Promise<void> => {
      if (host.restoredIndex !== restoredIndex)
        throw new LockstepError('contended', 'a restore has replaced the scanned state');
      await host.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
    };
    const store = getStore(host);
    const [pending, oldest] = [
      await store.keys({ prefix: retiringPrefix, limit: retirementsPerScanMax }),
      await store.keys({ prefix: retirementExpiryPrefix, limit: recordsPerBatchMax }),
    ];
    const isExpired = (nowMs: number) => (key: string) => {
      const { expiresMs, principal } = parseRetirementExpiryKey(key);
      return expiresMs <= nowMs + host.time.offsetMs && store.get(retiringPrefix + principal) === undefined;
    };
    if (pending.length === 0 && !oldest.some(isExpired(host.estimateNowMs(0)))) return;
    const call = { now: await host.confirmRead(startMs + requestDeadlineMs), signal: this.#signal };
    try {
      if (pending.length > 0) await this.#scan(call, pending, record);
      const keys = oldest.filter(isExpired(call.now));
      if (keys.length > 0) await record([toFactRecord(host, { type: 'retirementsExpired', keys })]);
    } finally {
      this.#pausedUntilMs = performance.now() + rescanPauseFactor.min * (performance.now() - startMs);
    }
  }

  async #scan(
    call: Pick<Call, 'now' | 'signal'>,
    keys: readonly string[],
    record: (facts: readonly FactRecord[]) => Promise<void>,
  ): Promise<void> {
    const host = this.#host;
    const principals = keys.map((key) => key.slice(retiringPrefix.length));
    const retiring = new Set(principals);
    const findBlock = (principal: string): Block | undefined =>
      retiring.has(principal) ? findRetirement(getStore(host), principal) : undefined;
    const batch: Credential[] = [];
    for await (const credential of scanCredentials(host, call, rootScope)) {
      if (!isRetired(credential, findBlock) || (credential.kind === 'lease' && credential.lease.isRevoking)) continue;
      if (batch.push(credential) === recordsPerBatchMax)
        await record(await buildRevocations(host, call, batch.splice(0)));
    }
    await record(await buildRevocations(host, call, batch));
    // Nothing can derive from a blocked principal, and a failed batch has ended the scan. So one scan is complete.
    while (principals.length > 0)
      await record([
        toFactRecord(host, { type: 'retirementsScanned', principals: principals.splice(0, recordsPerBatchMax) }),
      ]);
  }
}

/** Spares what was handed over to others, such as the hosts that a provisioning service has invited, but not its own certificates. */
function isRetired({ kind, links }: Credential, findBlock: (principal: string) => Block | undefined): boolean {
  const requester = links.findLast(({ principal }) => parsePrincipal(principal, 'token') !== undefined);
  return links.some((link) => {
    const block = findBlock(link.principal);
    if (block === undefined) return false;
    return refusesLink(block, link) || (kind === 'certificate' && link.timeMs === requester?.timeMs);
  });
}
