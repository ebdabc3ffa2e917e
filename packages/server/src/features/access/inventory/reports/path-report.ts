import { getServiceRoleName } from '@lockstep/service/names';
import type { CopySearchReport, PathReport, SearchedValues } from '@lockstep/reports/access-reports';
import type { Operation } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { SecretSummary } from '@lockstep/contract/inventory';
import { mayMatchBelow } from '@lockstep/contract/route-table';
import { useResolutionMs } from '../../../../apply/inventory/limits.ts';
import { requestPathSegmentsMax } from '../../../../limits.ts';
import { resolveKvPath } from '../../../../request/routing/kv-path.ts';
import { findValidToken } from '../../../../request/authorize/authenticate.ts';
import { explainTeamDenial } from '../../../../request/authorize/team-denials.ts';
import { findNodeRoute } from '../../../../request/node-route.ts';
import { canonicalizePath, canonicalizeRequestTarget } from '../../../../request/routing/canonicalize.ts';
import { descendByPath } from '../../../../request/routing/resolve-scope.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { Scope } from '../../../../request/scope.ts';
import { findCopies } from '../copies/find-copies.ts';
import { sliceToPage } from './pages.ts';
import { formatTime, listForwardedPaths, type ReportBody, type ReportContext } from './context.ts';
import { findConsumedObject, readSettings } from './engine-objects.ts';
import { isUseVisible, UseCollector } from './format-uses.ts';
import { isContained, listHostIds, type Use } from './recorded-uses.ts';
import { iterateUsesAndCarriedReads } from './secret-readers.ts';
import { findWhoCan } from './who-can.ts';
import { hasEnded } from './dependents.ts';
import { readHostReportJson } from '@lockstep/auth/identity/hosts/records';
import type { HostServiceReport } from '@lockstep/reports/service-reports';
import { parseRetainedVersion, type RetainedVersion } from '@lockstep/service/retained-version';
import { readRevisions } from '../../../../apply/services/records.ts';

/** A path that the client may see. */
export interface LocatedPath {
  readonly scope: Scope;
  readonly path: string;
  readonly target: PathReport['target'];
  /** The spelling under which uses are recorded, if it differs. */
  readonly storedPath?: string;
  readonly isPublic?: boolean;
  readonly needsCapability?: boolean;
  readonly secret?: SecretSummary;
}

/** Reports who can use a path, who did, and who has not read the current version of a secret. */
export async function reportPath(
  context: ReportContext,
  located: LocatedPath,
  searched: SearchedValues | undefined,
): Promise<ReportBody<PathReport>> {
  const { scope, path, target, storedPath = path, secret } = located;
  const { runtime } = context;
  const { shortPath } = resolveKvPath(runtime, scope, path);
  await addNotes(context, located, shortPath);
  const did = new UseCollector(context);
  const outdated = new UseCollector(context);
  const readers = new Map<string, Use>();
  // A program keeps the version that `lockstep run` gave it, whatever the same person reads or writes later.
  const runs = new Map<string, Use>();
  const writers = new Set<string>();
  // The author of a patch knows the whole secret only if it has read the previous version.
  const isAuthor = (use: Use): boolean =>
    !use.isRun &&
    writers.size === 1 &&
    writers.has(identifyReader(use)) &&
    (secret?.author?.operation !== 'patch' || use.revision?.version === secret.version - 1);
  const isCurrent = (revision: Omit<RetainedVersion, 'path'> | undefined): boolean =>
    revision?.version === secret?.version && revision?.writtenMs === secret?.writtenMs;
  for await (const use of iterateUsesAndCarriedReads(context, scope, storedPath)) {
    if (use.isMissing && target !== 'missing-secret') continue;
    did.add(use);
    if (secret !== undefined && mayHaveWritten(use, secret)) writers.add(identifyReader(use));
    // The readers of a copy do not need this secret's next version.
    if (secret === undefined || use.capability !== 'read' || use.carriedFrom?.isMoved === false) continue;
    for (const latest of use.isRun ? [readers, runs] : [readers]) {
      const known = latest.get(identifyReader(use));
      if (known === undefined || isCurrent(use.revision) || (!isCurrent(known.revision) && known.lastMs < use.lastMs))
        latest.set(identifyReader(use), use);
    }
  }
  for (const [reader, use] of runs) if (!isCurrent(use.revision)) readers.set(reader, use);
  let hasHiddenReaders = false;
  for (const use of readers.values()) {
    await context.pace();
    const isOutdated =
      (!isCurrent(use.revision) && !isAuthor(use)) ||
      !(await listReportedVersions(context, located, use)).every(isCurrent);
    if (!isOutdated || isContained(context, use) || (await hasEnded(context, use.caller))) continue;
    outdated.add(use);
    hasHiddenReaders ||= !isUseVisible(context, use);
  }
  return {
    kind: 'path',
    namespace: scope.path,
    path,
    display_path: shortPath,
    target,
    ...(await findWhoCan(context, scope, target === 'folder' ? { path } : canonicalizePath(runtime, scope, path))),
    did: await did.toPage(),
    current_version:
      secret === undefined || secret.version === 0
        ? null
        : {
            version: secret.version,
            created: formatTime(secret.writtenMs),
            not_read_by: await outdated.toPage(),
            ...(context.visibility.isOfOwnEnvironment(scope, path) && { has_hidden_readers: hasHiddenReaders }),
          },
    copies: searched && secret && (await reportCopies(context, located, searched)),
  };
}

async function reportCopies(
  { runtime, call, startMs, range }: ReportContext,
  { scope, path }: LocatedPath,
  searched: SearchedValues,
): Promise<CopySearchReport> {
  const versions = searched === 'current' ? searched : { replacedSinceMs: startMs };
  const { copies, folders, gaps } = await findCopies(runtime, call, [{ scope, path, versions }]);
  const items = copies.map((copy) => ({ path: copy.path, field: copy.field, source: copy.source }));
  return { ...sliceToPage(items, range), folder: folders[0] ?? '', gaps };
}

/**
 * Lists the versions of a secret that a service has, by its host's last report.
 * A host can read a version and fail to deliver it.
 */
async function listReportedVersions(
  { runtime, graph }: ReportContext,
  { scope, path }: LocatedPath,
  { caller }: Use,
): Promise<readonly RetainedVersion[]> {
  const entityId = listHostIds(caller).at(-1);
  if (entityId === undefined) return [];
  const logins = await graph.listEdges('to', { kind: 'entity', scope, name: entityId }, ['logs-in-as']);
  const host = logins.find(({ from }) => from.kind === 'host')?.from.name;
  const json = host === undefined ? '' : readHostReportJson(runtime.state(scope.mounts.identity), host);
  const services: readonly HostServiceReport[] = json === '' ? [] : JSON.parse(json).services;
  const report = services.find(({ name }) => getServiceRoleName(name) === caller.role?.name);
  if (report === undefined) return [];
  const revision = readRevisions(runtime.state(scope.mounts.service), report.name).find(
    ({ id }) => id === report.revision,
  );
  const { secret } = resolveKvPath(runtime, scope, path);
  return [...(report.retained ?? []).map(parseRetainedVersion), ...(revision?.secrets ?? [])].filter(
    (one) => one.version > 0 && secret !== undefined && one.path === secret.mount.path + secret.name,
  );
}

/** Adds notes that explain why an empty list of callers may not prove that the path is unused. */
async function addNotes(context: ReportContext, located: LocatedPath, shortPath: string): Promise<void> {
  const { scope, path, target, isPublic } = located;
  const { notes } = context;
  if (target === 'missing-secret') notes.add(`No secret exists at ${shortPath}. Check the spelling of the path.`);
  if (target === 'folder') notes.add(`${shortPath} is a folder. The report covers the paths below ${path}.`);
  if ((located.secret?.version ?? 0) > 1)
    notes.add(
      'Machines that share a login, such as an AppRole, are one caller. If one has read the current version, the others may still lack it.',
    );
  if (isPublic === true)
    notes.add('Anyone can use this path without a token. Of such requests, only logins are recorded.');
  if (located.needsCapability === false) notes.add('A token needs no capability to use this path.');
  if (listForwardedPaths(context, scope).some((mount) => path.startsWith(mount)))
    notes.add('The source Vault serves this mount. Requests that go there directly are not recorded.');
  const object = target === 'path' ? findConsumedObject(context, scope, path) : undefined;
  if (object !== undefined && (await readSettings(context, scope, object)) === undefined)
    notes.add(`${object} does not exist. Check the spelling of the path.`);
}

/** Reports whether a use can be the write of the current version. Its time alone is not exact enough. */
function mayHaveWritten({ caller, capability, lastMs, isMerged }: Use, { author, writtenMs }: SecretSummary): boolean {
  if (isMerged || author?.operation !== capability || lastMs + useResolutionMs <= writtenMs) return false;
  return author.entityId === caller.entityId && (author.entityId !== '' || author.actor === caller.displayName);
}

/**
 * Returns a key that identifies a workload across policy changes and enrollments, each of which creates a new caller.
 */
function identifyReader({ caller }: Use): string {
  const { id, entityId, role } = caller;
  if (entityId === '' || role === undefined) return id;
  return [entityId, role.path, ...listHostIds(caller)].join();
}

/**
 * Resolves either spelling of a path. A trailing `/` or `/*` selects a folder.
 *
 * @returns An error if no route serves the path. Without `sudo`, that error does not differ from the one for a hidden
 *   path.
 */
export async function locatePath(context: ReportContext, given: string): Promise<LocatedPath | LockstepError> {
  const { runtime, visibility } = context;
  if (given.split('/').length > requestPathSegmentsMax)
    return fieldError('path', `must have at most ${requestPathSegmentsMax} segments`);
  const normalized = given.replaceAll(/\/+/g, '/').replace(/^\//, '').replace(/\/\*$/, '/');
  const { scope, path } = descendByPath(runtime, context.scope, normalized);
  const located = (await locateSecret(context, scope, path)) ?? locateRoute(context, scope, path);
  if (located !== undefined && visibility.showsPath(scope, located.path.replace(/\/$/, '/*'))) return located;
  return visibility.showsAll(scope)
    ? new LockstepError('not-found', `no mount or route serves this path; check its spelling and namespace`)
    : createHiddenPathError(context, scope, path);
}

/** The error depends only on the client and on the path's spelling, and not on what exists there. */
function createHiddenPathError({ runtime, call }: ReportContext, scope: Scope, path: string): LockstepError {
  const token = call.presentedToken && findValidToken(runtime, call.presentedToken, call.now);
  const advice = token && explainTeamDenial(runtime, token, scope, resolveKvPath(runtime, scope, path).apiPath);
  return new LockstepError('denied', 'permission denied', {
    hint: advice ?? 'without sudo, name a path that you can read',
  });
}

async function locateSecret(context: ReportContext, scope: Scope, given: string): Promise<LocatedPath | undefined> {
  const { apiPath: path, secret } = resolveKvPath(context.runtime, scope, given);
  if (secret === undefined) return undefined;
  const name = secret.name.replace(/\/$/, '');
  const folder = { scope, path: path.replace(/\/?$/, '/'), target: 'folder' } as const;
  const state = context.runtime.state(secret.mount.id);
  const summary = secret.catalog.findSummary(state, secret.name, context.call.now);
  if (name === '') return folder;
  if (summary !== undefined) return { scope, path, target: 'secret', secret: summary };
  const { value: below } = await secret.catalog.iterateNames(state, `${name}/`).next();
  if (below.length > 0 && context.visibility.showsPath(scope, `${folder.path}*`)) return folder;
  return { scope, path, target: 'missing-secret' };
}

const operations: readonly Operation[] = ['read', 'write', 'delete', 'patch'];

function locateRoute(context: ReportContext, scope: Scope, path: string): LocatedPath | undefined {
  const { runtime } = context;
  for (const operation of path.endsWith('/') ? [] : operations) {
    if (findNodeRoute(runtime.features.nodeRoutes, { operation, path }).kind === 'found')
      return { scope, path, target: 'path' };
    const mount = resolveMount(runtime, scope, operation, path);
    const found = mount?.routes.find(operation, mount.relativePath);
    if (mount === undefined || found?.kind !== 'found') continue;
    const { storedPath } = canonicalizeRequestTarget({ operation, path }, mount.view.path, found.match);
    const isLogin = mount.engine.class === 'auth' && mount.relativePath.startsWith('login/');
    return {
      scope,
      path,
      storedPath: isLogin ? `${mount.view.path}login` : storedPath,
      target: 'path',
      isPublic: found.match.route.isPublic,
      needsCapability: found.match.route.policyCheck === 'capability',
    };
  }
  const mount = resolveMount(runtime, scope, 'list', path);
  return mount?.engine.routes.some((route) => mayMatchBelow(route.path, mount.relativePath)) === true
    ? { scope, path: path.replace(/\/?$/, '/'), target: 'folder' }
    : undefined;
}
