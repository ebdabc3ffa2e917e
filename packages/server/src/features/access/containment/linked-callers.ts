// Selects the recorded callers that may derive from a contained principal. A caller names entities and not credentials,
// so this selects more callers than the block refuses:
//
// - every caller that has, or derives from, the principal's entity or the holder of a contained credential;
// - the callers of each former entity of a blocked login name or secret ID;
// - the callers of each host that has enrolled itself through a blocked login name;
// - for a token without an entity, the callers that derive from a token of its series.
import type { Containment } from '@lockstep/auth/token/facts.generated';
import { stampSecretIdAccessor } from '@lockstep/auth/token/links';
import { NamespaceId } from '@lockstep/contract/ids';
import { parsePrincipal } from '@lockstep/contract/provenance';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { UseCaller } from '../../../apply/inventory/facts.generated.ts';
import { readStoredCaller } from '../../../apply/inventory/records.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findScope, getRoutingState, isWithin, type Scope } from '../../../request/scope.ts';
import { getUsesState, iterateCallers, iterateUsesOfPath, type Use } from '../inventory/uses/read-uses.ts';

export interface CallerSearch {
  readonly runtime: StateReader;
  /** The namespace of the containment. */
  readonly home: Scope;
  readonly containment: Containment;
  /** Selects callers also if the containment spares their handover. It gets the entity that received the handover. */
  readonly countsHandover?: (entityId: string) => boolean;
  /** Ends a scan of the record when the search is out of time. */
  readonly limit: <T>(records: AsyncIterable<T>) => AsyncIterable<T>;
}

export interface LinkedCallers {
  readonly includes: (caller: UseCaller) => boolean;
  /** False if nothing in the record leads to the credentials that derive from the principal. */
  readonly isTraceable: boolean;
  /** The cluster time before which the principal made no request. */
  readonly fromMs: number;
}

/**
 * Callers record entities and not credentials, so a contained credential also selects the other callers of its holder.
 */
export async function findLinkedCallers(search: CallerSearch): Promise<LinkedCallers> {
  const { runtime, containment, countsHandover } = search;
  const { kind, callerId, sparedUntilMs, blockedMs, createdMs } = containment;
  const principals = new Set(containment.principals);
  const named = [containment.entityId, ...containment.principals.map((one) => parsePrincipal(one, 'entity')?.id ?? '')];
  const entityIds = new Set(named);
  // The logins of a certificate link its requester as a handover.
  const includesHandovers = kind === 'certificate' || sparedUntilMs < blockedMs;
  for await (const id of scanLoginEntities(search, includesHandovers)) entityIds.add(id);
  entityIds.delete('');
  const own = readStoredCaller(getUsesState(runtime), callerId)?.caller;
  // The descendants of a token without an entity record its series instead.
  const series = own?.entityId === '' ? own.tokenSeries.at(-1) : undefined;
  const predecessorId = await findUnnamedPredecessor(search);
  const isUnusedToken = callerId !== '' && own === undefined;
  return {
    includes: ({ id, login, entityId, linkedEntities, tokenSeries }) =>
      id === callerId ||
      principals.has(login) ||
      entityIds.has(entityId) ||
      linkedEntities.some(
        (one, at) =>
          (entityIds.has(one.entityId) || one.entityId === predecessorId) &&
          (includesHandovers ||
            !one.isHandedOver ||
            countsHandover?.(linkedEntities[at + 1]?.entityId ?? entityId) === true),
      ) ||
      (series !== undefined && tokenSeries.slice(0, entityId === '' ? -1 : undefined).includes(series)),
    isTraceable: entityIds.size > 0 || series !== undefined || isUnusedToken || kind === 'spiffe-id',
    // A former entity is older than the one whose creation the containment has recorded.
    fromMs: entityIds.isSubsetOf(new Set(named)) ? createdMs - runtime.time.offsetMs : 0,
  };
}

/** Yields the recorded logins at a namespace's auth mounts, or at those of one method. */
export async function* iterateLogins(runtime: StateReader, scope: Scope, method?: string): AsyncGenerator<Use> {
  for (const { kind, path } of readMountTable(getRoutingState(runtime, scope.mounts)).mounts) {
    if (!path.startsWith('auth/') || kind !== (method ?? kind)) continue;
    for await (const use of iterateUsesOfPath(runtime, scope, `${path}login`))
      if (use.capability === 'login') yield use;
  }
}

/**
 * Yields the entities that a blocked login name or secret ID has had. It gets another if its alias is moved or deleted.
 * With `includesHandovers`, also yields the entities of the hosts that have enrolled themselves through such a name.
 */
async function* scanLoginEntities(
  { runtime, home, containment, limit }: CallerSearch,
  includesHandovers: boolean,
): AsyncGenerator<string> {
  const { kind, name, principals } = containment;
  const isEnrolledHost = ({ enrollmentLogins }: UseCaller): boolean =>
    includesHandovers && enrollmentLogins.some((login) => principals.includes(login));
  if (kind === 'secret-id') {
    const accessor = name.slice(name.lastIndexOf('/') + 1);
    // A merged login records no accessor, and neither does a secret ID's last use.
    for await (const { caller, credentialAccessor } of limit(iterateLogins(runtime, home, 'approle')))
      if ((credentialAccessor || stampSecretIdAccessor(accessor, caller.login)) === accessor) yield caller.entityId;
  } else if (kind === 'spiffe-id') {
    // Each namespace that trusts the issuer gives the ID an entity of its own.
    // An unrelated one may also issue the same ID.
    const spiffeId = parsePrincipal(principals[0] ?? '', 'login')?.id ?? '';
    for await (const caller of limit(iterateCallers(runtime))) {
      const { login, entityId, namespace, linkedEntities } = caller;
      if (isEnrolledHost(caller)) yield entityId;
      if (parsePrincipal(login, 'login')?.id !== spiffeId && !principals.includes(login)) continue;
      const scope = findScope(runtime, NamespaceId(namespace));
      if ((scope && isWithin(scope, home.id)) || linkedEntities.some((one) => one.namespace === home.id))
        yield entityId;
    }
  } else if (principals.some((one) => parsePrincipal(one, 'login') !== undefined))
    for await (const caller of limit(iterateCallers(runtime, home.id)))
      if (principals.includes(caller.login) || isEnrolledHost(caller)) yield caller.entityId;
}

/**
 * From the third certificate without a name in a chain, each login drops its predecessor's entity. If the holder of a
 * contained credential may have such an entity, returns the ID of the last entity that its successors keep.
 */
async function findUnnamedPredecessor({
  runtime,
  home,
  containment,
  limit,
}: CallerSearch): Promise<string | undefined> {
  for await (const { caller, subject } of limit(iterateLogins(runtime, home, 'cert')))
    if (caller.entityId === containment.entityId && subject === '' && caller.linkedEntities.length >= 2)
      return caller.linkedEntities.at(-1)?.entityId;
  return undefined;
}
