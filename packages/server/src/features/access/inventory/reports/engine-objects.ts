// Relates the requests that consume a secret, role or key to that object.
// Reading an object's settings does not consume it.
import type { ResolvedMount } from '../../../../request/resolution.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { JsonObject } from '@lockstep/contract/json';
import type { Scope } from '../../../../request/scope.ts';
import type { ReportContext } from './context.ts';
import { findTarget, readAsServer } from '../../../../request/nested-requests.ts';
import type { ObjectType } from '@lockstep/contract/inventory';
import { listUsedRoutes, type UsedPath } from '../../../../request/inventory/used-routes.ts';

/** Lists the types of objects that an engine's routes use. A change to anything else is reported as not evaluated. */
export function listObjectTypes({ engine }: Pick<ResolvedMount, 'engine'>): readonly ObjectType[] {
  const types = engine.routes.flatMap(({ uses = {} }) => Object.values(uses));
  return [...new Map(types.map((type) => [type.folder, type])).values()];
}

/** Reports whether an engine has a route without a declaration, which may use any of its objects. */
export function hasUndeclaredRoute({ engine }: Pick<ResolvedMount, 'engine'>): boolean {
  return engine.routes.some(({ exposes }) => exposes === undefined);
}

/** Lists the API paths of the objects that a use has consumed. A folder stands for any object below it. */
export function listConsumedObjects({ runtime }: ReportContext, use: UsedPath): readonly string[] {
  return listUsedRoutes(runtime, use).flatMap(({ route, parameters }) =>
    Object.entries(route.uses ?? {}).map(([field, type]) => {
      const folder = `${resolveMount(runtime, use.scope, 'read', use.path)?.view.path}${type.folder}`;
      const isSubfolder = use.isMerged === true && type.kind === 'secret' && use.path.startsWith(folder);
      return isSubfolder ? use.path : folder + (parameters[field] ?? '');
    }),
  );
}

/**
 * Reports whether a use may have obtained something with a TTL.
 * Only a harmless route that uses and issues nothing cannot.
 */
export function mayIssue({ runtime }: ReportContext, use: UsedPath): boolean {
  return listUsedRoutes(runtime, use).some(
    ({ route }) => route.exposes !== 'nothing' || route.issues !== undefined || route.uses !== undefined,
  );
}

/** Returns the API path of the first object that a read or write of a path consumes by name. */
export function findConsumedObject(context: ReportContext, scope: Scope, path: string): string | undefined {
  return (['read', 'update'] as const)
    .flatMap((capability) => listConsumedObjects(context, { scope, path, capability }))
    .find((object) => !object.endsWith('/'));
}

/** Runs the read route of a role, key or configuration. Never pass a path that the client has chosen freely. */
export async function readSettings(
  { runtime, call }: ReportContext,
  scope: Scope,
  path: string,
): Promise<JsonObject | undefined> {
  const target = findTarget(runtime, scope, 'read', path);
  return target && (await readAsServer(runtime, call, target));
}

/** Reports whether a mount serves ACME clients. They have no token, so their requests are not recorded. */
export async function hasAcmeClients(
  context: ReportContext,
  scope: Scope,
  { engine, view }: ResolvedMount,
): Promise<boolean> {
  return engine.kind === 'pki' && (await readSettings(context, scope, `${view.path}config/acme`))?.['enabled'] === true;
}

/** Lists the folders that contain a path, such as `a/` and `a/b/` for `a/b/c`. */
export function listFolders(path: string): readonly string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
}
