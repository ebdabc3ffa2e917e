// Ends the leases that a service may no longer obtain. A lease is lost if its place is, or if neither its token nor the
// owner has its path. `request/services/review-grant.ts` decides what the owner still grants.
import { readTokenRecord } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { mapYielding } from '@lockstep/contract/work-budget';
import { type Lease, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import { getServiceRoleName } from '@lockstep/service/names';
import { clusterMounts } from '@lockstep/storage/mounts';
import { recordInBatches } from '../../../background/batches.ts';
import { type ScanCall, scanLeases } from '../../../background/credential-scans.ts';
import type { Round } from '../../../background/leader-tasks.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import { resolveCurrentPermissions } from '../../../request/authorize/authenticate.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import type { Scope } from '../../../request/scope.ts';
import { findPlaceLoss, type ServiceGrant } from '../../../request/service-grants.ts';
import { createOwnerCheck } from '../../../request/services/owner-access.ts';
import { resolveOwnerName } from '../../../request/services/owner-records.ts';
import { leaseScanDutyCycle } from './health/limits.ts';
import { scanServiceScopes } from './health/scan.ts';
import { listServiceNames, readService } from './read-services.ts';

/** Maximum leases whose revocation one transaction starts. */
const leasesPerRevocationMax = 256;

/**
 * Scans a namespace's leases whenever the grant of one of its services has been computed again. The transaction that
 * creates a lease depends on the keys of the grant, so no lease commits under the former grant after the scan.
 *
 * A lease ends once two scans in a row find it lost. Moving a rule to another policy takes two writes, and ends none.
 */
export class ServiceLeaseRevoker {
  /** The grants under which every lease has been checked. */
  readonly #scanned = new WeakSet<ServiceGrant>();
  /** The IDs of the leases that the previous pass has found lost. */
  #suspected: ReadonlySet<string> = new Set();
  /** Monotonic time before which no pass starts. */
  #pausedUntilMs = 0;

  async run(runtime: Runtime, { signal, isCurrent }: Pick<Round, 'signal' | 'isCurrent'>): Promise<void> {
    const startMs = performance.now();
    if (startMs < this.#pausedUntilMs) return;
    const errors: unknown[] = [];
    const found = new Set<string>();
    for await (const scope of scanServiceScopes(runtime)) {
      if (!isCurrent()) return;
      // A failure in one namespace must not spare the leases of the others.
      await this.#revokeIn(runtime, scope, signal, found).catch((error: unknown) => errors.push(error));
    }
    this.#suspected = found;
    if (errors.length > 0) throw errors[0];
    this.#pausedUntilMs = startMs + (performance.now() - startMs) / leaseScanDutyCycle;
  }

  /** @param found - Receives the IDs of the lost leases. */
  async #revokeIn(runtime: Runtime, scope: Scope, signal: AbortSignal, found: Set<string>): Promise<void> {
    if (countLeases(runtime.state(scope.mounts.lease)) === 0) return;
    const changed = new Map<string, { readonly name: string; readonly grant: ServiceGrant }>();
    await mapYielding(await listServiceNames(runtime, scope), (name) => {
      const grant = runtime.acls.services.find(runtime, scope, name);
      if (grant !== undefined && !this.#scanned.has(grant)) changed.set(grant.principal, { name, grant });
    });
    if (changed.size === 0) return;

    const call = { now: await runtime.confirmRead(performance.now() + requestDeadlineMs), signal };
    const ids: string[] = [];
    for await (const { lease } of scanLeases(runtime, call, scope)) {
      const link = lease.links.findLast(({ principal, isHandedOver }) => !isHandedOver && changed.has(principal));
      const name = link && changed.get(link.principal)?.name;
      if (name !== undefined && !lease.isRevoking && isLost(runtime, { ...call, scope, name }, lease))
        ids.push(lease.id);
    }
    for (const id of ids) found.add(id);
    const confirmed = ids.filter((id) => this.#suspected.has(id));
    await recordInBatches(runtime, confirmed, {
      countMax: leasesPerRevocationMax,
      build: (part) => {
        const fact = leaseFacts.encode({ type: 'leaseRevocationsStarted', ids: part });
        return { facts: [{ mount: scope.mounts.lease, factVersion: runtime.factVersion, fact }] };
      },
    });
    if (confirmed.length < ids.length) return;
    for (const { grant } of changed.values()) this.#scanned.add(grant);
  }
}

interface LeaseHolder extends ScanCall {
  readonly scope: Scope;
  /** The service to which the lease links. */
  readonly name: string;
}

const issuingCapabilities = ['read', 'update'] as const;

function isLost(runtime: Runtime, holder: LeaseHolder, lease: Lease): boolean {
  const { scope, name } = holder;
  const grant = runtime.acls.services.find(runtime, scope, name);
  if (grant === undefined) return false;
  if (findPlaceLoss(grant, lease.links) !== undefined) return true;
  const path = lease.id.slice(0, lease.id.lastIndexOf('/'));
  if (mayTokenRequest(runtime, holder, lease, path)) return false;
  // A lease's ID has the canonical spelling of its path.
  if (grant.lostRules.some((rule) => rule.path.toLowerCase() === path.toLowerCase())) return true;
  if (grant.policy?.rules.some(({ pattern }) => pattern.text.toLowerCase() === path.toLowerCase()) === true)
    return false;
  // The definition no longer has the path. Its lease lasts for a rollout, but only while the owner has the path.
  if (path.endsWith(`/${getServiceRoleName(name)}`)) return false;
  const owner = resolveOwnerName(runtime, scope, readService(runtime, scope, name)?.definition.owner ?? '');
  const hasOwnerAccess = createOwnerCheck(runtime, scope, owner);
  return !issuingCapabilities.some((capability) => hasOwnerAccess({ keyPath: [], apiPath: path, capability }));
}

/** An administrator may have given the path to the service's entity. A batch token has no record. */
function mayTokenRequest(runtime: Runtime, { scope, now }: LeaseHolder, { tokenId }: Lease, path: string): boolean {
  const token = readTokenRecord(runtime.state(clusterMounts.token), tokenId);
  try {
    const granted = (token && resolveCurrentPermissions(runtime, token, scope, now)?.acl.capabilities(path)) ?? [];
    return granted.some((name) => name === 'read' || name === 'update' || name === 'create' || name === 'root');
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'denied') return false;
    throw error;
  }
}
