// A host that is removed by hand is barred: its name cannot enroll itself until an administrator allows that. A bar
// covers only the name, so a machine that has a second identity with another name can enroll under that.
//
// The record lasts for ever, but a promotion can lose it. A retirement, which a failback repeats, therefore also bars
// the name in the host's own group for 32 days. `allow` deletes both.
import type { IdentityFact, StoredHost } from '@lockstep/auth/identity/facts.generated';
import { barredHostPrefix, findBarringGroup, isBarredByRemoval } from '@lockstep/auth/identity/hosts/records';
import { buildRetirementDeletion, findRetirement, readRetirement } from '@lockstep/auth/token/containment/retirements';
import { shell } from '@lockstep/contract/command-line';
import type { ParentFact } from '@lockstep/contract/delegation';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { derivePrincipal } from '@lockstep/contract/provenance';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { BarredHostList } from '@lockstep/reports/service-reports';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../../../../request/runtime-interfaces.ts';
import { buildRetirement } from '../../../access/containment/retire.ts';
import { toFactRecord } from '../../../access/containment/store.ts';
import { listedNamesMax } from '../limits.ts';

type NamedHost = Pick<StoredHost, 'group' | 'name'>;

/** Bars a host, if {@link isBarredByRemoval} holds. */
export function buildBar(
  runtime: StateReader,
  call: Call,
  stored: StoredHost,
): { readonly facts: readonly IdentityFact[]; readonly parentFacts: readonly ParentFact[] } {
  const { group, name } = stored;
  if (!isBarredByRemoval(call.state, stored)) return { facts: [], parentFacts: [] };
  const principal = deriveBarPrincipal(call, stored);
  const team = { kind: 'host group', name: group } as const;
  return {
    // Whoever may allow the names of this group must not be able to lift the bar of another.
    facts: [{ type: 'hostBarred', name, group: findBarringGroup(call.state, name) ?? group }],
    parentFacts: [buildRetirement(runtime, call, { principal, team, createdMs: 0, allowsLaterLinks: false })],
  };
}

/** @throws {LockstepError} `failed-precondition` if the name is barred, whichever group it was removed from. */
export function requireUnbarred(runtime: StateReader, call: Call, host: NamedHost): void {
  const group = findBarringGroup(call.state, host.name) ?? (isRetired(runtime, call, host) ? host.group : undefined);
  if (group !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `host "${host.name}" was removed by hand; to let it enroll again, an administrator can run ${shell`lockstep host allow --group ${group} ${host.name}`}`,
    );
}

/** Lets a barred name enroll itself again. */
export function allowHost(runtime: StateReader, call: Call, host: NamedHost): Decision<IdentityFact> {
  const { group, name } = host;
  const isRecorded = findBarringGroup(call.state, name) === group;
  const retirement = readRetirement(runtime.state(clusterMounts.token), deriveBarPrincipal(call, host));
  if (retirement === undefined && isRetired(runtime, call, host))
    throw new LockstepError('unavailable', 'the cluster is still completing a restore; try again');
  if (!isRecorded && retirement === undefined)
    throw new LockstepError(
      'not-found',
      `host group "${group}" has no barred host "${name}"; see lockstep host list --barred, or lockstep contain status`,
    );
  return {
    facts: isRecorded ? [{ type: 'hostAllowed', name }] : [],
    parentFacts: retirement === undefined ? [] : [toFactRecord(call, buildRetirementDeletion(retirement))],
    reply: { data: { name, group } },
  };
}

export async function listBarredHosts({ state }: Call, page: PageRequest): Promise<BarredHostList> {
  const keys = await listPage(state, barredHostPrefix, page, listedNamesMax);
  const entries = await mapYielding(keys, (name) => [name, { group: findBarringGroup(state, name) ?? '' }] as const);
  return { keys, key_info: Object.fromEntries(entries) };
}

function isRetired(runtime: StateReader, call: Call, host: NamedHost): boolean {
  return findRetirement(runtime.state(clusterMounts.token), deriveBarPrincipal(call, host)) !== undefined;
}

/** No credential links to this principal, so deleting its retirement brings none back. */
function deriveBarPrincipal({ namespace }: Call, { group, name }: NamedHost): string {
  return derivePrincipal(namespace.id, 'login', `barred-host ${group} ${name}`);
}
