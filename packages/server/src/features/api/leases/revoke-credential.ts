import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import { type Lease, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from '../../../apply/transaction.ts';
import { buildEventFacts } from '../../../apply/event-facts.ts';
import { disabledMountPurgeDelayMs } from '../../../limits.ts';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { findIssuingEngine } from '../../../request/routing/resolve-mount.ts';

/**
 * Revokes a lease's credential through the issuing engine and returns the facts to record, with the engine's warnings.
 * Throws if the external system does not confirm the revocation. The lease then remains for a retry.
 */
export async function revokeCredential(
  runtime: EngineRunner,
  options: { readonly lease: Lease; readonly now: TimeMs; readonly signal: AbortSignal },
): Promise<{ readonly facts: readonly FactRecord[]; readonly warnings: readonly string[] }> {
  const { lease, now, signal } = options;
  const { factVersion } = runtime;
  const fact = leaseFacts.encode({ type: 'leasesDeleted', ids: [lease.id] });
  const ended: FactRecord = { mount: getSiblingMounts(lease.mount).lease, factVersion, fact };
  const mount = findIssuingEngine(runtime, runtime.state(getSiblingMounts(lease.mount).system), lease.mount);
  // An engine without `revoke` has no external state to clean up.
  if (mount?.engine.revoke === undefined) return { facts: [ended], warnings: [] };
  const credential = { payload: lease.payload, issuedMs: TimeMs(lease.issuedMs), expiresMs: lease.expiresMs };
  const decision = await mount.engine.revoke(runtime.createInternalCall(mount.view, now, signal), credential);
  if (mount.leftMs !== undefined && now < mount.leftMs + disabledMountPurgeDelayMs)
    throw new LockstepError(
      'unavailable',
      'its mount was removed and a pending request may still complete: revocation is repeated until then',
    );
  const facts = (decision.facts ?? []).map((engineFact) => ({ mount: mount.view.id, factVersion, fact: engineFact }));
  const { warnings = [] } = typeof decision.reply === 'function' ? {} : decision.reply;
  return { facts: [ended, ...facts, ...buildEventFacts(mount.view, decision.events, factVersion)], warnings };
}
