// A revision is a version of a service's definition, with the versions of its KV secrets.
import { hash } from 'node:crypto';
import { MountId, rootNamespace } from '@lockstep/contract/ids';
import type { SecretCatalog } from '@lockstep/contract/inventory';
import { readForwardedMounts } from '@lockstep/engine-system/forwarding/records';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { type Need, resolveNeeds } from '@lockstep/service/needs';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { listCertificateNames } from '@lockstep/service/pki-role';
import { ServiceError } from '@lockstep/service/service-error';
import { clusterMounts } from '@lockstep/storage/mounts';
import { type Revision, revisionCodec, type RevisionSecret } from '../../../apply/services/facts.generated.ts';
import { kv } from '../../../engines.ts';
import { createMountFinder } from '../../../request/mount-finder.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../request/scope.ts';
import type { StoredService } from '../read-services.ts';

export interface RolloutContext {
  readonly runtime: Pick<StateReader, 'state' | 'rollback'>;
  readonly scope: Scope;
  readonly nowMs: number;
}

/** Returns the revision of the stored definition and the latest versions. Its ID derives from no secret value. */
export function buildNewestRevision(context: RolloutContext, service: StoredService): Revision {
  const { name, definition, version, updatedMs, deliveryJson } = service;
  const resolved = resolveNeeds(parseDefinition(name, definition), createMountFinder(context.runtime, context.scope));
  const needs = resolved.filter((need): need is Need => !(need instanceof ServiceError));
  const secrets = needs.flatMap((need) => (need.kind === 'kv-v2' ? (findLatestVersion(context, need) ?? []) : []));
  return {
    ...revisionCodec.initial,
    id: computeDigest([version, updatedMs, secrets]),
    version,
    deliveryJson,
    secrets,
    needs: needs.map((need) =>
      computeDigest([need.apiPath, need.kind === 'certificate' && listCertificateNames(need)]),
    ),
  };
}

export const computeDigest = (value: unknown): string => hash('sha256', JSON.stringify(value)).slice(0, 16);

/**
 * Compares a revision's secret with the state.
 *
 * - `pruned`: `max_versions` has removed the version. Nobody decided that, so hosts may keep it.
 * - `withdrawn`: the version is deleted, destroyed or lost, or a missing secret has been written.
 */
export function classifySecret(
  context: RolloutContext,
  secret: RevisionSecret,
): 'latest' | 'superseded' | 'pruned' | 'withdrawn' {
  const { path, name, version, writtenMs } = secret;
  const latest = findLatestVersion(context, { path, mount: path.slice(0, -name.length) });
  if (latest?.mount !== secret.mount) return 'withdrawn';
  if (latest.version === version && latest.writtenMs === writtenMs) return 'latest';
  if (version === 0 || latest.createdMs !== secret.createdMs) return 'withdrawn';
  const versions = listVersions(context, secret.mount, name);
  if (version < (versions[0]?.version ?? 0)) return 'pruned';
  const found = versions.find((one) => one.version === version);
  return found?.writtenMs === writtenMs && found.isReadable ? 'superseded' : 'withdrawn';
}

/** Reports whether hosts must leave a revision without waiting for a slot. */
export function isWithdrawn(context: RolloutContext, { secrets }: Revision): boolean {
  return secrets.some((secret) => classifySecret(context, secret) === 'withdrawn');
}

/** Reports whether a host can still obtain all of a revision. The policy and roles are always those of the newest. */
export function isReadable(context: RolloutContext, { needs, secrets }: Revision, newest: Revision): boolean {
  return (
    needs.every((need) => newest.needs.includes(need)) &&
    secrets.every((secret) => ['latest', 'superseded'].includes(classifySecret(context, secret)))
  );
}

/**
 * Returns `good` with the latest versions of only its withdrawn secrets, so that other changes still need a trial. Returns undefined
 * if there is no other change, or if hosts could not obtain the result.
 */
export function replaceWithdrawn(context: RolloutContext, good: Revision, newest: Revision): Revision | undefined {
  const secrets = good.secrets.map((secret) => {
    const latest = newest.secrets.find(({ path }) => path === secret.path);
    return latest !== undefined && classifySecret(context, secret) === 'withdrawn' ? latest : secret;
  });
  const isNewest = good.version === newest.version && secrets.every((one) => classifySecret(context, one) === 'latest');
  const repaired = { ...good, id: computeDigest([good.id, secrets]), secrets, haltedHost: '', haltReason: '' };
  return !isNewest && good.deliveryJson !== '' && isReadable(context, repaired, newest) ? repaired : undefined;
}

/**
 * Returns the version of the secret at `path` that a host had at `reportedMs`, unless it is the latest. A version that the state
 * lacks, or whose number was reused since, has no write time.
 */
export function findEarlierVersion(
  context: RolloutContext,
  path: string,
  version: number | 'last',
  reportedMs: number,
): RevisionSecret | undefined {
  const mount = createMountFinder(context.runtime, context.scope).findMount(path);
  const latest = mount && findLatestVersion(context, { path, mount: mount.path });
  if (latest === undefined) return undefined;
  const found = listVersions(context, latest.mount, latest.name).findLast(
    (one) => one.writtenMs <= reportedMs && (version === 'last' || one.version === version),
  );
  if (found?.version === latest.version) return undefined;
  return { ...latest, version: found?.version ?? 0, writtenMs: found?.writtenMs ?? 0 };
}

export const getApiPath = ({ path, name }: RevisionSecret): string => `${path.slice(0, -name.length)}data/${name}`;

function listVersions(
  { runtime, nowMs }: RolloutContext,
  mount: string,
  name: string,
): ReturnType<SecretCatalog['listVersions']> {
  return kv.inventory?.secrets?.listVersions(runtime.state(MountId(mount)), name, nowMs) ?? [];
}

/** Returns undefined unless this cluster serves the mount. */
function findLatestVersion(context: RolloutContext, need: Pick<Need, 'path' | 'mount'>): RevisionSecret | undefined {
  const { runtime, scope } = context;
  const { path } = need;
  const forwarded = scope.id === rootNamespace ? readForwardedMounts(runtime.state(clusterMounts.forwarding)) : [];
  const found = findMountByPath(runtime.state(scope.mounts.system), path);
  if (found?.kind !== 'kv' || found.view.path !== need.mount || forwarded.some((one) => path.startsWith(one.path)))
    return undefined;
  const [mount, name] = [found.view.id, path.slice(need.mount.length)];
  const last = listVersions(context, mount, name).at(-1);
  const { version = 0, writtenMs = 0 } = last?.isReadable === true ? last : {};
  return { path, mount, name, createdMs: last?.createdMs ?? 0, version, writtenMs };
}
