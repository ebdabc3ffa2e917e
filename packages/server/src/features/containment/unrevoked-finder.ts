import { refusesLinks } from '@lockstep/auth/token/containment/blocks';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { readForgottenLeaseMs, scanAbandonedLeases } from '@lockstep/engine-system/leases/read-leases';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { PathAcl } from './reach.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { getRoutingState, type Scope } from '../../request/scope.ts';
import { resolveServiceLinks } from '../../request/service-links.ts';
import { getScanState, scanScopes } from '../inventory/credentials.ts';
import { sourceVaultUseIntervalMs } from '../migration/limits.ts';
import type { CredentialTally } from './credential-tally.ts';
import { findItemMount, type ItemDraft } from './items.ts';
import { describeLease } from './lease-items.ts';
import type { UnlinkedCredentials } from './unlinked-credentials.ts';
import { parseContainmentKey, readScan } from '@lockstep/auth/token/containment/records';
import type { Containment } from '@lockstep/auth/token/facts.generated';
import { rootNamespace } from '@lockstep/contract/ids';
import {
  readSourceVaultConfig,
  readSourceVaultUse,
  sourceVaultUseKey,
} from '@lockstep/engine-system/forwarding/records';
import { clusterMounts } from '@lockstep/storage/mounts';
import { getStore } from './store.ts';
import type { UseSummary } from './use-summary.ts';

interface UnrevokedSearch {
  readonly runtime: StateReader;
  readonly tally: CredentialTally;
  readonly unlinked: UnlinkedCredentials;
}

const forgottenProblem =
  'Too many leases were deleted with revoke-force to record their owners. Check that their credentials have been removed.';

const sourceVaultProblem =
  "The source Vault's tokens are not blocked, and their uses are not listed. Revoke the principal's tokens there, and find their requests in both audit logs.";

/**
 * Yields the items of the certificates and leases that may work elsewhere after a scan, and the problems of their evidence.
 *
 * @param summary - The principal's uses, which show what its former policies allowed.
 * @param listAcls - Returns the principal's ACLs in a namespace. An imported credential is listed if one allows its path.
 */
export async function* findUnrevoked(
  search: UnrevokedSearch,
  summary: UseSummary,
  listAcls: (scope: Scope) => Promise<ReadonlySet<PathAcl | undefined>>,
): AsyncGenerator<ItemDraft | string> {
  const { runtime, tally } = search;
  const pacer = { yieldedAtMs: performance.now() };
  yield* tally.certificates.list();
  for await (const scope of scanScopes(runtime, tally.scope)) {
    const forgottenMs = readForgottenLeaseMs(getScanState(runtime, scope.mounts.lease));
    if (forgottenMs > Math.max(0, tally.containment.createdMs - runtime.time.offsetMs)) yield forgottenProblem;
    let acls: ReadonlySet<PathAcl | undefined> | undefined;
    for await (const item of scanCandidates(search, scope)) {
      await yieldIfTimeSliceElapsed(pacer);
      acls ??= await listAcls(scope);
      const wasAllowed = summary.hasUsed(scope, item.kind === 'lease' ? getLeasePath(item.name) : item.mount);
      if (
        item.isCertain === true ||
        wasAllowed ||
        [...acls].some((acl) => acl !== undefined && mayObtain(runtime, acl, item))
      )
        yield item;
    }
  }
}

/** Returns a problem if the cluster accepts the tokens of a source Vault, or has accepted one in the principal's lifetime. */
export function explainSourceVaultTokens(runtime: StateReader, containment: Containment): readonly string[] {
  const { kind, key, createdMs } = containment;
  if (kind === 'token' || parseContainmentKey(key).namespace !== rootNamespace) return [];
  const state = getScanState(runtime, clusterMounts.forwarding);
  const use = readSourceVaultUse(state, sourceVaultUseKey({ kind: 'token', mount: '' }));
  const wasAccepted =
    readScan(getStore(runtime), key).problems.includes(sourceVaultProblem) ||
    (use !== undefined && use.timeMs + sourceVaultUseIntervalMs + runtime.time.offsetMs >= createdMs);
  return wasAccepted || readSourceVaultConfig(state)?.isTrusted === true ? [sourceVaultProblem] : [];
}

async function* scanCandidates({ runtime, tally, unlinked }: UnrevokedSearch, scope: Scope): AsyncGenerator<ItemDraft> {
  const { containment } = tally;
  // Tokens are not imported, so a token obtained nothing from the source Vault except through recorded uses.
  const hasImports = containment.kind !== 'token';
  for await (const { id, mount, links, issuedMs } of scanAbandonedLeases(getScanState(runtime, scope.mounts.lease))) {
    const isCertain = refusesLinks(containment, resolveServiceLinks(runtime, links));
    if (isCertain || (hasImports && links.length === 0))
      yield { ...describeLease(scope, findItemMount(runtime, mount), id), isCertain, lastUsedMs: issuedMs };
  }
  for (const { id } of hasImports ? readMountTable(getRoutingState(runtime, scope.mounts)).mounts : []) {
    const mount = findItemMount(runtime, id);
    if (mount !== undefined) yield* unlinked.scanImported(runtime, scope, mount);
  }
}

const getLeasePath = (id = ''): string => id.slice(0, id.lastIndexOf('/'));

function mayObtain(runtime: StateReader, acl: PathAcl, { kind, mount, name = '' }: ItemDraft): boolean {
  if (kind !== 'lease') return acl.grantsBelow(findItemMount(runtime, mount)?.path ?? '');
  return acl.capabilities(getLeasePath(name)).some((one) => one !== 'deny' && one !== 'list');
}
