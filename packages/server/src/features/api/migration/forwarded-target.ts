import { legacyTokenFields } from '@lockstep/auth/roles/legacy-token-fields';
import { RouteTable } from '@lockstep/contract/route-table';
import { tokenSettingFields } from '@lockstep/contract/token-settings';
import type { ApiRequest } from '../../../request/api-request.ts';
import * as engines from '../../../engines.ts';
import { canonicalizeRequestTarget, getUnnormalizedRequestTarget } from '../../../request/routing/canonicalize.ts';
import type { MountRouter } from '../../../request/runtime-interfaces.ts';
import { resolveMount } from '../../../request/routing/resolve-mount.ts';
import { rootScope } from '../../../request/scope.ts';
import type { CanonicalRequestTarget } from '../../../request/resolution.ts';

/**
 * Route tables of all engines, used to guess the type of a forwarded mount. Catch-all routes are omitted because they
 * match any path.
 */
const tables = Object.values(engines).map((engine) => ({
  isAuth: engine.class === 'auth',
  routes: new RouteTable(engine.routes.filter(({ path }) => !path.startsWith(':'))),
}));

/**
 * Returns the paths and field definitions needed to authorize a forwarded request. Includes both the normalized path
 * and the original path, which Vault receives. If the mount's engine is unknown, combines the fields of every engine
 * that has a matching route.
 */
export function canonicalizeForwardedRequest(
  runtime: MountRouter,
  request: ApiRequest,
  mountPath: string,
): CanonicalRequestTarget {
  const literal = getUnnormalizedRequestTarget(request);
  const isAuth = request.path.startsWith('auth/');
  const local = resolveMount(runtime, rootScope, request.operation, request.path);
  const prefix = local?.view.path ?? mountPath;
  const candidates = local === undefined ? tables.filter((table) => table.isAuth === isAuth) : [local];
  const targets = candidates.flatMap(({ routes }) => {
    const found = routes.find(request.operation, request.path.slice(prefix.length));
    return found.kind === 'found' ? [canonicalizeRequestTarget(request, prefix, found.match)] : [];
  });
  const fields = Object.fromEntries(targets.flatMap((target) => Object.entries(target.fields)));
  const equivalentPaths = targets.flatMap((target) => target.equivalentPaths ?? []);
  if (!isAuth) return { ...(targets[0] ?? literal), path: literal.path, equivalentPaths, fields };
  // Most of Vault's auth methods lowercase names. Match Go, which lowercases U+0130 to a plain "i".
  const canonicalPath = literal.path.replaceAll('\u0130', 'i').toLowerCase();
  return {
    ...literal,
    canonicalPath,
    equivalentPaths,
    fields: { ...tokenSettingFields, ...legacyTokenFields, ...fields },
  };
}
