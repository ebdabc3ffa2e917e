// The certificates that people have obtained from a team's roles. They may still have the private keys.
import { toLinkedEntities } from '@lockstep/auth/token/links';
import type { Call, Decision } from '@lockstep/contract/engine';
import type { StoredCredential } from '@lockstep/contract/credential-store';
import { type Credential, scanMount } from '../../../background/credential-scans.ts';
import { listCredentialMounts } from '../../../request/routing/resolve-mount.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { recordsPerBatchMax } from '../containment/limits.ts';
import { buildRevocations } from '../containment/revoke-matching.ts';
import { isOwnedPath, type TeamGroups } from './team-groups.ts';

interface CertificateSearch {
  readonly runtime: Runtime;
  readonly call: Call;
  readonly team: TeamGroups;
  /** Empty stands for all. */
  readonly environments: readonly string[];
  readonly entityIds: ReadonlySet<string>;
}

/** Yields the valid certificates. Call it within `Runtime.withoutTracking`. */
export async function* scanCertificates(
  search: CertificateSearch,
): AsyncGenerator<Credential & { readonly stored: StoredCredential }> {
  const { runtime, call, team, environments, entityIds } = search;
  const scope = getCallScope(call);
  const mount = listCredentialMounts(runtime, scope.id).find(({ view }) => view.path === 'pki/');
  for await (const one of mount === undefined ? [] : scanMount(runtime, call, scope, mount)) {
    if (!('stored' in one) || !isOwnedPath(team, environments, `pki/${one.stored.issuePath ?? ''}`)) continue;
    if (entityIds.has(toLinkedEntities(one.links).at(-1)?.entityId ?? '')) yield one;
  }
}

/** Revokes as many as fit in a transaction, and says whether more remain. Call it within `Runtime.withoutTracking`. */
export async function revokeCertificates(search: CertificateSearch): Promise<Decision<never>> {
  const batch: Credential[] = [];
  for await (const one of scanCertificates(search)) if (batch.push(one) > recordsPerBatchMax) break;
  const revoked = batch.slice(0, recordsPerBatchMax);
  const warnings = batch.length > revoked.length ? ['more certificates remain; repeat the request'] : [];
  return {
    parentFacts: await buildRevocations(search.runtime, search.call, revoked),
    reply: { data: { revoked_certificates: revoked.length }, warnings },
  };
}
