import { setImmediate } from 'node:timers/promises';
import type { Call } from '@lockstep/contract/engine';
import { untilAborted } from '@lockstep/contract/until-aborted';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import { areRequestedCallsAllowed } from '../../../apply/external-calls.ts';
import { getLeaseIssuanceGroup } from '../../../apply/issuance-limits.ts';
import type { FactRecord } from '../../../apply/transaction.ts';
import { jobsPerExternalSystemMax, leasesPerExpiryBatchMax } from '../../../limits.ts';
import { tryRecordInBatches } from '../../../background/batches.ts';
import { findIssuingEngine } from '../../../request/routing/resolve-mount.ts';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../request/scope.ts';
import { revokeCredential } from './revoke-credential.ts';

/**
 * Revokes credentials for one request, and ignores failures. External calls start only in the first half of the
 * request's time, and each may take a sixth of it. A system that has timed out is not called again.
 */
export class RevocationAttempts {
  readonly #runtime: EngineRunner;
  readonly #call: Call;
  readonly #startDeadline: number;
  readonly #timeoutMs: number;
  readonly #hungSystems = new Set<string>();

  constructor(runtime: EngineRunner, call: Call) {
    const remainingMs = Math.max(1, call.deadline - performance.now());
    this.#runtime = runtime;
    this.#call = call;
    this.#startDeadline = call.deadline - remainingMs / 2;
    this.#timeoutMs = Math.ceil(remainingMs / 6);
  }

  /** Tries each lease at most once, and returns the IDs of those that remain. */
  async revoke(ids: readonly string[]): Promise<readonly string[]> {
    const revoked = new Map<string, readonly FactRecord[]>();
    const attempt = async (id: string): Promise<void> => {
      const facts = await this.#revokeCredential(id).catch(() => undefined);
      if (facts !== undefined) revoked.set(id, facts);
    };
    for (let at = 0; at < ids.length; at += jobsPerExternalSystemMax) {
      await Promise.all(ids.slice(at, at + jobsPerExternalSystemMax).map(attempt));
      await setImmediate();
    }
    // The scheduler revokes the same leases concurrently.
    const exists = (id: string): boolean => this.#readLease(id) !== undefined;
    await tryRecordInBatches(this.#runtime, [...revoked.keys()].filter(exists), {
      countMax: leasesPerExpiryBatchMax,
      build: (part) => ({ facts: part.flatMap((id) => revoked.get(id) ?? []) }),
    });
    return ids.filter(exists);
  }

  #readLease(id: string): Lease | undefined {
    return readLease(this.#runtime.state(getCallScope(this.#call).mounts.lease), id);
  }

  async #revokeCredential(id: string): Promise<readonly FactRecord[] | undefined> {
    const runtime = this.#runtime;
    const { now } = this.#call;
    const lease = this.#readLease(id);
    if (lease === undefined) return undefined;
    const system = findExternalSystem(runtime, lease);
    if (system === undefined) return (await revokeCredential(runtime, { lease, now, signal: this.#call.signal })).facts;
    if (!areRequestedCallsAllowed(runtime) || this.#hungSystems.has(system) || performance.now() > this.#startDeadline)
      return undefined;
    const signal = AbortSignal.timeout(this.#timeoutMs);
    try {
      return (await untilAborted(revokeCredential(runtime, { lease, now, signal }), signal)).facts;
    } finally {
      if (signal.aborted) this.#hungSystems.add(system);
    }
  }
}

function findExternalSystem(runtime: EngineRunner, lease: Lease): string | undefined {
  const mount = findIssuingEngine(runtime, runtime.state(getSiblingMounts(lease.mount).system), lease.mount);
  if (mount === undefined || (mount.plugin === undefined && mount.engine.isSelfContained === true)) return undefined;
  const { id } = mount.view;
  return getLeaseIssuanceGroup({ id, engine: mount.engine, state: runtime.state(id) }, lease.payload);
}
