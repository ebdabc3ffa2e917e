import { TimeMs } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { listPlaceGroups } from '@lockstep/contract/service-place';
import type { RevisionSecret } from '../../../apply/services/facts.generated.ts';
import { readRevisions, revisionsPrefix } from '../../../apply/services/records.ts';
import type { RetainedSecret } from '../../../request/runtime-features.ts';
import { scanGroupHosts } from '../../hosts/read-hosts.ts';
import { getScanState } from '../../inventory/credentials.ts';
import { readService } from '../read-services.ts';
import { classifySecret, isWithdrawn, type RolloutContext } from './revisions.ts';
import { Rollout } from './rollout.ts';

/** Lists the versions that a namespace's rollouts retain, among those that `isWanted` selects. No read is tracked. */
export async function listRetainedSecrets(
  given: RolloutContext,
  isWanted: (secret: RevisionSecret) => boolean,
): Promise<readonly RetainedSecret[]> {
  const context: RolloutContext = { ...given, runtime: { state: (mount) => getScanState(given.runtime, mount) } };
  const state = context.runtime.state(context.scope.mounts.service);
  const isOld = (one: RevisionSecret): boolean => isWanted(one) && classifySecret(context, one) !== 'latest';
  const groups = new Set<string>();
  const found = new Map<string, Candidate>();
  for await (const key of scanKeys(state, revisionsPrefix)) {
    const name = key.slice(revisionsPrefix.length);
    const hasOld = readRevisions(state, name).some(({ secrets }) => secrets.some(isOld));
    const service = hasOld ? readService(context.runtime, context.scope, name) : undefined;
    if (service === undefined || !('hosts' in service.definition.runs_on)) continue;
    const { revisions, starting, updating } = new Rollout(context, service);
    const places = listPlaceGroups(service.definition.runs_on);
    for (const group of places) groups.add(group);
    for (const one of revisions.filter((revision) => !isWithdrawn(context, revision))) {
      const isOffered = one.id === starting.id || (one === revisions.at(-1) && updating.length > 0);
      found.set(`${name} ${one.id}`, {
        name,
        places,
        secrets: one.secrets.filter(isOld),
        isOffered,
        hostEntityIds: [],
      });
    }
  }
  const call = { namespace: context.scope, now: TimeMs(context.nowMs) };
  for (const group of groups)
    for await (const host of scanGroupHosts(context.runtime, call, group))
      for (const { name, revision } of ['enrolled', 'silent'].includes(host.state) ? host.services : []) {
        const candidate = found.get(`${name} ${revision}`);
        if (candidate?.places.includes(group) === true) candidate.hostEntityIds.push(host.entity_id);
      }
  return [...found.values()].flatMap(({ name: service, secrets, isOffered, hostEntityIds }) =>
    isOffered || hostEntityIds.length > 0 ? secrets.map((secret) => ({ service, secret, hostEntityIds })) : [],
  );
}

/** A revision of the service `name`, with its old secrets. */
interface Candidate {
  readonly name: string;
  readonly places: readonly string[];
  readonly secrets: readonly RevisionSecret[];
  readonly isOffered: boolean;
  readonly hostEntityIds: string[];
}
