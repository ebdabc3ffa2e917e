// A revision is a version of a service's definition, with the versions of its KV secrets and public certificates.
import { hash } from 'node:crypto';
import { MountId, rootNamespace } from '@lockstep/contract/ids';
import type { VersionCatalog } from '@lockstep/contract/inventory';
import { readForwardedMounts } from '@lockstep/engine-system/forwarding/records';
import { findMountById, findMountByPath } from '@lockstep/engine-system/mount-table';
import { isVersionedNeed, type Need, resolveNeeds } from '@lockstep/service/needs';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { listCertificateNames } from '@lockstep/service/pki-role';
import { ServiceError } from '@lockstep/service/service-error';
import { clusterMounts } from '@lockstep/storage/mounts';
import { findEngine } from '../../../../apply/mount-engines.ts';
import { type Revision, revisionCodec, type RevisionSecret } from '../../../../apply/services/facts.generated.ts';
import { createMountFinder } from '../../../../request/routing/mount-finder.ts';
import type { StateReader } from '../../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../../request/scope.ts';
import type { StoredService } from '../read-services.ts';

export interface RolloutContext {
  readonly runtime: Pick<StateReader, 'state' | 'rollback' | 'areExternalCallsAllowed'>;
  readonly scope: Scope;
  readonly nowMs: number;
}

/** Returns the revision of the stored definition and the latest versions. Its ID derives from no secret value. */
export function buildNewestRevision(context: RolloutContext, service: StoredService): Revision {
  const { name, definition, version, updatedMs, deliveryJson } = service;
  const resolved = resolveNeeds(parseDefinition(name, definition), createMountFinder(context.runtime, context.scope));
  const needs = resolved.filter((need): need is Need => !(need instanceof ServiceError));
  const secrets = listLatestVersions(context, needs);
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

export function listLatestVersions(
  context: RolloutContext,
  needs: readonly (Need | ServiceError)[],
): readonly RevisionSecret[] {
  return needs.flatMap((need) =>
    need instanceof ServiceError || !isVersionedNeed(need) ? [] : (findLatestVersion(context, need) ?? []),
  );
}

/**
 * Gives a secret whose metadata is deleted its earlier creation time, which distinguishes it from one that never
 * existed.
 */
export function withCreationTimes(revision: Revision, earlier: readonly Revision[]): Revision {
  const known = earlier.flatMap(({ secrets }) => secrets);
  const secrets = revision.secrets.map((secret) => ({
    ...secret,
    createdMs: secret.createdMs || (known.findLast(({ path }) => path === secret.path)?.createdMs ?? 0),
  }));
  return { ...revision, secrets };
}

export const computeDigest = (value: unknown): string => hash('sha256', JSON.stringify(value)).slice(0, 16);

/**
 * Compares a revision's secret with the state.
 *
 * - `pruned`: `max_versions` has removed the version. Nobody decided that, so hosts may keep it.
 * - `rewritten`: the revision records a deletion, and a write has followed.
 *   Hosts keep their last value until its trial.
 * - `withdrawn`: the version is deleted, destroyed or lost, or a secret has been written for the first time.
 */
export function classifySecret(
  context: RolloutContext,
  secret: RevisionSecret,
): 'latest' | 'superseded' | 'pruned' | 'rewritten' | 'withdrawn' {
  const { path, name, version, writtenMs } = secret;
  const latest = findLatestVersion(context, { path, mount: path.slice(0, -name.length) });
  if (latest?.mount !== secret.mount) return 'withdrawn';
  if (latest.version === version && latest.writtenMs === writtenMs) return 'latest';
  if (version === 0) return secret.createdMs === 0 ? 'withdrawn' : 'rewritten';
  if (latest.createdMs !== secret.createdMs) return 'withdrawn';
  const versions = listVersions(context, secret.mount, name);
  if (version < (versions[0]?.version ?? 0) && findCatalog(context, secret.mount)?.allowsPrunedVersions === true)
    return 'pruned';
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

/** Like {@link isReadable}, for a running host. It needs no value of a deleted secret, because it has one. */
export function isDeliverable(context: RolloutContext, revision: Revision, newest: Revision): boolean {
  const secrets = revision.secrets.filter((secret) => classifySecret(context, secret) !== 'rewritten');
  return isReadable(context, { ...revision, secrets }, newest);
}

/**
 * Returns `good` with the latest versions of only its withdrawn secrets, so that other changes still need a trial.
 * Returns undefined if there is no other change, or if hosts could not obtain the result.
 */
export function replaceWithdrawn(context: RolloutContext, good: Revision, newest: Revision): Revision | undefined {
  const secrets = good.secrets.map((secret) => {
    const latest = newest.secrets.find(({ path }) => path === secret.path);
    if (latest === undefined || classifySecret(context, secret) !== 'withdrawn') return secret;
    return isDeletedBefore(context, secret, latest) ? { ...secret, version: 0, writtenMs: 0 } : latest;
  });
  const isNewest = good.version === newest.version && secrets.every((one) => classifySecret(context, one) === 'latest');
  const repaired = { ...good, id: computeDigest([good.id, secrets]), secrets, haltedHost: '', haltReason: '' };
  return !isNewest && good.deliveryJson !== '' && isDeliverable(context, repaired, newest) ? repaired : undefined;
}

/**
 * Reports whether `latest` was written after the deletion of `secret`. Whoever deleted it has then not chosen `latest`.
 */
function isDeletedBefore(context: RolloutContext, secret: RevisionSecret, latest: RevisionSecret): boolean {
  if (secret.version === 0 || latest.mount !== secret.mount) return false;
  if (latest.createdMs !== secret.createdMs) return true;
  const state = context.runtime.state(MountId(secret.mount));
  const catalog = findCatalog(context, secret.mount);
  return latest.version > 0 && catalog?.isDeletedBeforeLatest?.(state, secret.name, secret.version) === true;
}

/**
 * Returns `good` with each of its secrets that has been written since the last rollback at the last readable version. A
 * withdrawn secret is left to {@link replaceWithdrawn}.
 */
export function withWritesSinceRollback(context: RolloutContext, good: Revision, newest: Revision): Revision {
  const secrets = good.secrets.map((secret) => {
    const latest = newest.secrets.find(({ path }) => path === secret.path);
    if (latest === undefined || ['latest', 'withdrawn'].includes(classifySecret(context, secret))) return secret;
    const found = listVersions(context, latest.mount, latest.name).findLast((one) => one.isReadable);
    if (found === undefined || found.version === secret.version) return secret;
    const { version, writtenMs } = found;
    return writtenMs < context.runtime.rollback.timeMs ? secret : { ...latest, version, writtenMs };
  });
  if (secrets.every((secret, at) => secret === good.secrets[at])) return good;
  return { ...good, id: computeDigest([good.id, secrets]), secrets, haltedHost: '', haltReason: '' };
}

/** Lists the versions of the secrets of `newest` that were the latest at the last rollback. */
export function listRestoredVersions(context: RolloutContext, newest: Revision): readonly RevisionSecret[] {
  const { timeMs } = context.runtime.rollback;
  return newest.secrets.flatMap((secret) => {
    const found = listVersions(context, secret.mount, secret.name).findLast((one) => one.writtenMs < timeMs);
    return found === undefined ? [] : { ...secret, version: found.version, writtenMs: found.writtenMs };
  });
}

/** Reports whether a version's deletion was decided before the last rollback, or before its secret's latest write. */
export function isDeletionOutdated(context: RolloutContext, { mount, name, version }: RevisionSecret): boolean {
  const catalog = findCatalog(context, mount);
  if (catalog === undefined) return false;
  const state = context.runtime.state(MountId(mount));
  return (
    catalog.isDeletedBeforeRollback?.(state, name, version, context.runtime.rollback) === true ||
    catalog.isDeletedBeforeLatest?.(state, name, version) === true
  );
}

export function getApiPath(context: RolloutContext, { path, mount, name }: RevisionSecret): string {
  return path.slice(0, -name.length) + (findCatalog(context, mount)?.getReadPath(name) ?? name);
}

function findCatalog({ runtime, scope }: RolloutContext, mountId: string): VersionCatalog | undefined {
  const mount = findMountById(runtime.state(scope.mounts.system), mountId);
  return mount && findEngine({ class: 'secret', kind: mount.kind })?.inventory?.versions;
}

function listVersions(
  context: RolloutContext,
  mount: string,
  name: string,
): ReturnType<VersionCatalog['listVersions']> {
  return findCatalog(context, mount)?.listVersions(context.runtime.state(MountId(mount)), name, context.nowMs) ?? [];
}

/** Returns undefined unless this cluster serves the mount. */
function findLatestVersion(context: RolloutContext, need: Pick<Need, 'path' | 'mount'>): RevisionSecret | undefined {
  const { runtime, scope } = context;
  const { path } = need;
  const forwarded = scope.id === rootNamespace ? readForwardedMounts(runtime.state(clusterMounts.forwarding)) : [];
  const found = findMountByPath(runtime.state(scope.mounts.system), path);
  if (found?.view.path !== need.mount || forwarded.some((one) => path.startsWith(one.path))) return undefined;
  const mount = found.view.id;
  if (findCatalog(context, mount) === undefined) return undefined;
  const name = path.slice(need.mount.length);
  const last = listVersions(context, mount, name).at(-1);
  const { version = 0, writtenMs = 0 } = last?.isReadable === true ? last : {};
  return { path, mount, name, createdMs: last?.createdMs ?? 0, version, writtenMs };
}
