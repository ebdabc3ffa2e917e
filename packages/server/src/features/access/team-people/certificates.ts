// The certificates that people have obtained from a team's roles. They may still have the private keys.
import type { CertificateHolders, HeldCertificate } from '@lockstep/contract/credential-store';
import type { Call, Decision } from '@lockstep/contract/engine';
import type { RemovedPerson } from '@lockstep/reports/team-people';
import type { FactRecord } from '../../../apply/transaction.ts';
import { createScanCall } from '../../../background/credential-scans.ts';
import { type CredentialMount, listCredentialMounts } from '../../../request/routing/resolve-mount.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { recordsPerBatchMax } from '../containment/limits.ts';
import { toFactRecords } from '../containment/revoke-matching.ts';
import { selectEnvironments, type TeamGroups } from './team-groups.ts';

interface CertificateSearch {
  readonly runtime: Runtime;
  readonly call: Call;
  readonly team: TeamGroups;
  /** Empty stands for all. */
  readonly environments: readonly string[];
  readonly entityIds: ReadonlySet<string>;
}

/** Yields the certificates that have not expired, including the revoked ones. */
export async function* scanCertificates(search: CertificateSearch): AsyncGenerator<HeldCertificate> {
  const { runtime, call } = search;
  const mount = findPkiMount(search);
  if (mount?.store.scanHeld === undefined) return;
  yield* mount.store.scanHeld(createScanCall(runtime, call, mount.view), toHolders(search));
}

/** Builds a removal's part: the first revocations, and the job with which the leader revokes the others. */
export async function startRevocation(search: CertificateSearch): Promise<{
  readonly facts: readonly FactRecord[];
  readonly summary: Partial<RemovedPerson>;
}> {
  const { runtime, call } = search;
  const mount = findPkiMount(search);
  const start = await mount?.store.revokeHeld?.(createScanCall(runtime, call, mount.view), toHolders(search));
  if (mount === undefined || start === undefined) return { facts: [], summary: {} };
  return {
    facts: toFactRecords(mount.view, start.decision, runtime.factVersion),
    summary: { revoked_certificates: start.revokedCount, may_have_more_certificates: !start.isComplete },
  };
}

/**
 * Revokes as many as fit in a transaction, and says whether more remain. It starts no job, because the people of a
 * group need not fit in one record.
 */
export async function revokeCertificates(search: CertificateSearch): Promise<Decision<never>> {
  const { runtime, call } = search;
  const found: string[] = [];
  for await (const { key, revokedAtMs } of scanCertificates(search))
    if (revokedAtMs === undefined && found.push(key) > recordsPerBatchMax) break;
  const keys = found.slice(0, recordsPerBatchMax);
  const warnings = found.length > keys.length ? ['more certificates remain; repeat the request'] : [];
  const reply = { data: { revoked_certificates: keys.length }, warnings };
  const mount = findPkiMount(search);
  if (mount === undefined || keys.length === 0) return { reply };
  const decision = await mount.store.revoke(createScanCall(runtime, call, mount.view), keys);
  return { parentFacts: toFactRecords(mount.view, decision, runtime.factVersion), reply };
}

function findPkiMount({ runtime, call }: CertificateSearch): CredentialMount | undefined {
  return listCredentialMounts(runtime, getCallScope(call).id).find(({ view }) => view.path === 'pki/');
}

function toHolders({ team, environments, entityIds }: CertificateSearch): CertificateHolders {
  return { entityIds, roles: selectEnvironments(team, environments).map(({ group }) => group.name) };
}
