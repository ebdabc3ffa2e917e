// Lists what people who have lost their access still know, and what they have left behind. It uses the record of uses
// like a containment, but names only the team's own objects. Nothing is stored.
import { groupHostsPrefix, readHost } from '@lockstep/auth/identity/hosts/records';
import { readEntity } from '@lockstep/auth/identity/read-identity';
import { type Containment, containmentCodec } from '@lockstep/auth/token/facts.generated';
import { toLinkedEntities } from '@lockstep/auth/token/links';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import { derivePrincipal } from '@lockstep/contract/provenance';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { filterYielding, mapYielding, withoutWorkBudget } from '@lockstep/contract/work-budget';
import type { CopySearchGap } from '@lockstep/reports/access-reports';
import type { TeamExposure, TeamExposures } from '@lockstep/reports/team-people';
import { getServicePath } from '@lockstep/service/names';
import { parseOwnedName } from '@lockstep/service/team-names';
import { useResolutionMs } from '../../../apply/inventory/limits.ts';
import { readServiceRecord } from '../../../apply/services/records.ts';
import { resolveKvPath } from '../../../request/routing/kv-path.ts';
import { resolveMount } from '../../../request/routing/resolve-mount.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope, getTenantId, type Scope } from '../../../request/scope.ts';
import { listDirectMemberIds, listEntityIds } from '../../../request/teams/group-members.ts';
import { type Exposed, listExposures } from '../containment/exposures.ts';
import type { ListDependencies } from '../containment/status.ts';
import { type CopySource, findCopies } from '../inventory/copies/find-copies.ts';
import { scanCertificates } from './certificates.ts';
import { isOwnedPath, selectEnvironments, type TeamGroups } from './team-groups.ts';

export interface ExposureRequest extends ListDependencies {
  /** An entity, which may have been deleted, or a group. Empty stands for the members who lack `environments`. */
  readonly id: string;
  /** Empty stands for all. */
  readonly environments: readonly string[];
}

interface Search {
  readonly runtime: Runtime;
  readonly call: Call;
  readonly scope: Scope;
  readonly team: TeamGroups;
  readonly environments: readonly string[];
  /** The people, with the entities that were merged into them. */
  readonly entityIds: ReadonlySet<string>;
}

const copyGapTexts: Record<CopySearchGap, string> = {
  'unreadable-source': 'Copies of the secrets that you cannot read are not listed.',
  'missing-version': 'Copies of the values of deleted versions are not listed.',
  'unreadable-secrets': 'Copies in the secrets that you cannot read are not listed.',
  quota: 'A rate limit has stopped the search for copies.',
  limit: 'The search for copies has stopped at a limit of its size or time.',
};

/** Call it within `Runtime.withoutTracking`. */
export async function listTeamExposures(
  runtime: Runtime,
  call: Call,
  team: TeamGroups,
  request: ExposureRequest,
): Promise<TeamExposures> {
  const { environments, flushMembers, queues } = request;
  const scope = getCallScope(call);
  const search = { runtime, call, scope, team, environments, entityIds: await selectPeople(call, team, request) };
  if (search.entityIds.size === 0) return { replace: [], review: [], gaps: [] };
  const flush = await flushMembers();
  return await queues.run(getTenantId(scope), async () => {
    // The uses of a folder may stand for those of the team's secrets.
    const coversTeam = (path: string): boolean =>
      path.endsWith('*') && `secret/data/${team.name}/`.startsWith(path.slice(0, -1));
    const includes = (path: string): boolean => isOwnedPath(team, environments, path) || coversTeam(path);
    const principal = await describePeople(search);
    // A host that has been removed is not listed for review, so its reads count as those of its inviter.
    const countsHandover = (entityId: string): boolean => readEntity(call.state, entityId) === undefined;
    // The search yields, and has limits of its own.
    const { exposed, gaps } = await withoutWorkBudget(() =>
      listExposures(runtime, call, principal, {
        flush,
        blockedMs: flush.nowMs,
        includes,
        countsWrites: true,
        countsHandover,
      }),
    );
    const current = await omitMovedSecrets(search, exposed);
    const used = (await mapYielding(current, (one) => describeUse(search, one))).flat();
    const secrets = current.filter(({ kind, path }) => kind === 'secret' && !path.endsWith('*'));
    const copied = await findCopies(runtime, call, await mapYielding(secrets, (one) => toCopySource(search, one)));
    const copies = copied.copies.map(
      ({ path, field, source }): TeamExposure => ({
        kind: 'copy',
        name: `${path}#${field}`,
        detail: `a copy of ${source.path}#${source.field}`,
      }),
    );
    const services = used.filter(({ kind }) => kind === 'service');
    const known = used.filter(({ kind }) => kind !== 'service');
    return {
      replace: [known, copies, await listCertificates(search, search.entityIds.has(request.id))].flatMap(sortByName),
      review: [await listHosts(search), services, await listInvitedPeople(search)].flatMap(sortByName),
      gaps: [...gaps, ...copied.gaps.map((gap) => copyGapTexts[gap])],
    };
  });
}

const sortByName = (items: readonly TeamExposure[]) => items.toSorted((a, b) => (a.name < b.name ? -1 : 1));

/** Returns the IDs of the people that a request names, and of the entities that were merged into them. */
export async function selectPeople(
  call: Call,
  team: TeamGroups,
  request: Pick<ExposureRequest, 'id' | 'environments'>,
): Promise<ReadonlySet<string>> {
  let ids = await listEntityIds(call.state, request.id || team.members.id);
  if (request.id === '') {
    const admitted: ReadonlySet<string>[] = [];
    for (const { group } of selectEnvironments(team, request.environments))
      admitted.push(await listEntityIds(call.state, group.id));
    ids = new Set([...ids].filter((id) => !admitted.every((one) => one.has(id))));
  }
  const merged = await mapYielding([...ids], (id) => readEntity(call.state, id)?.mergedIds ?? []);
  return new Set([...ids, ...merged.flat()]);
}

/** The result spares what they have handed over, so the reads of a host that they invited do not count as theirs. */
async function describePeople({ call, scope, entityIds }: Search): Promise<Containment> {
  const nowMs = getLogTimeMs(call);
  const created = await mapYielding([...entityIds], (id) => readEntity(call.state, id)?.createdMs ?? 0);
  return {
    ...containmentCodec.initial,
    kind: 'entity',
    principals: [...entityIds].map((id) => derivePrincipal(scope.id, 'entity', id)),
    createdMs: created.reduce((earliest, ms) => Math.min(earliest, ms)),
    blockedMs: nowMs,
    sparedUntilMs: nowMs,
  };
}

/** Omits the former path of a moved secret. A deleted secret stays, because its value may still be valid elsewhere. */
async function omitMovedSecrets(
  { runtime, call, scope }: Search,
  all: readonly Exposed[],
): Promise<readonly Exposed[]> {
  const moved = new Set(all.map(({ movedFrom }) => movedFrom));
  return await filterYielding(all, ({ path }) => {
    const secret = moved.has(path) ? resolveKvPath(runtime, scope, path).secret : undefined;
    return (
      secret === undefined ||
      secret.catalog.findSummary(runtime.state(secret.mount.id), secret.name, call.now) !== undefined
    );
  });
}

function describeUse({ runtime, call, scope }: Search, { kind, path, validUntilMs }: Exposed): readonly TeamExposure[] {
  if (kind === 'secret') return [{ kind, name: resolveKvPath(runtime, scope, path).shortPath, detail: '' }];
  if (kind === 'static-account') return [{ kind, name: path, detail: 'a database account' }];
  // Its role does not store it.
  if (kind === 'certificate' && validUntilMs > call.now)
    return [{ kind, name: path, detail: `a certificate${describeExpiry(validUntilMs)}` }];
  const name = path.slice(getServicePath('').length);
  const exists = kind === 'service' && readServiceRecord(runtime.state(scope.mounts.service), name) !== undefined;
  return exists ? [{ kind, name, detail: '' }] : [];
}

const formatDate = (ms: number): string => new Date(ms).toISOString().slice(0, 10);
const describeExpiry = (ms: number): string => (Number.isFinite(ms) ? `, valid until ${formatDate(ms)}` : '');

/** Selects the versions from the oldest that they read to the newest that existed at their last use. */
function toCopySource({ runtime, call, scope }: Search, { path, oldestWrittenMs, lastUsedMs }: Exposed): CopySource {
  const { secret } = resolveKvPath(runtime, scope, path);
  const catalog = resolveMount(runtime, scope, 'read', path)?.engine.inventory?.versions;
  const retained = (secret && catalog?.listVersions(runtime.state(secret.mount.id), secret.name, call.now)) ?? [];
  const findVersionAt = (ms: number) => retained.findLast(({ writtenMs }) => writtenMs <= ms)?.version;
  const from = oldestWrittenMs ? findVersionAt(oldestWrittenMs) : undefined;
  const to = findVersionAt(lastUsedMs + useResolutionMs);
  return { scope, path, versions: from === undefined || to === undefined ? 'all' : { from, to } };
}

/** @param includesRevoked - A person's removal has revoked her certificates, and a server may still use one. */
async function listCertificates(search: Search, includesRevoked: boolean): Promise<readonly TeamExposure[]> {
  const found: TeamExposure[] = [];
  for await (const { path, name, expiresMs, revokedAtMs } of scanCertificates(search)) {
    if (revokedAtMs !== undefined && !includesRevoked) continue;
    const state = revokedAtMs === undefined ? describeExpiry(expiresMs) : `, revoked on ${formatDate(revokedAtMs)}`;
    found.push({ kind: 'certificate', name: `pki/${path}`, detail: `for ${name}${state}` });
  }
  return found;
}

/** Whoever has invited a host may have enrolled a machine of her own. */
async function listHosts({ call, team, environments, entityIds }: Search): Promise<readonly TeamExposure[]> {
  const found: TeamExposure[] = [];
  for (const { name: environment, group } of selectEnvironments(team, environments))
    for await (const key of scanKeys(call.state, groupHostsPrefix(group.name).slice(0, -1))) {
      const host = readHost(call.state, key.slice(key.lastIndexOf('/') + 1));
      if (host === undefined || parseOwnedName(host.group)?.environment !== environment) continue;
      if (toLinkedEntities(host.links).some(({ entityId }) => entityIds.has(entityId)))
        found.push({ kind: 'host', name: host.name, detail: `in ${host.group}` });
    }
  return found;
}

/** Whoever has invited a person may have accepted the invitation herself. */
async function listInvitedPeople({ call, team, entityIds }: Search): Promise<readonly TeamExposure[]> {
  const ids = new Set<string>();
  for (const group of team.all) for (const id of await listDirectMemberIds(call.state, group)) ids.add(id);
  const found = await mapYielding([...ids], (id): readonly TeamExposure[] => {
    const entity = readEntity(call.state, id);
    const isListed = entity?.teamOrigin !== undefined && entityIds.has(entity.teamOrigin.inviterId);
    return isListed ? [{ kind: 'person', name: entity.name, detail: '' }] : [];
  });
  return found.flat();
}
