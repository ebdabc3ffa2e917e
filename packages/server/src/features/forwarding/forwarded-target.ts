import { legacyTokenFields } from '@lockstep/auth/roles/legacy-token-fields';
import { RouteTable } from '@lockstep/contract/route-table';
import { tokenTermFields } from '@lockstep/contract/token-terms';
import type { ApiRequest } from '../../request/api-request.ts';
import * as engines from '../../engines.ts';
import { canonicalize, type CanonicalTarget, literalTarget } from '../../request/canonicalize.ts';
import type { Host } from '../../request/host.ts';
import { resolveMount } from '../../request/resolve-mount.ts';

/** Leaves out routes that match every path, because they say nothing about the type of a mount. */
const tables = Object.values(engines).map((engine) => ({
  isAuth: engine.class === 'auth',
  routes: new RouteTable(engine.routes.filter(({ path }) => !path.startsWith(':'))),
}));

/**
 * Canonicalizes a forwarded request for the ACL. The path is sent as it arrived, so it is also checked that way.
 * Without a local copy the mount's type is unknown, and the fields of every engine with such a route are used.
 */
export function canonicalizeForwarded(host: Host, request: ApiRequest, mountPath: string): CanonicalTarget {
  const literal = literalTarget(request);
  const isAuth = request.path.startsWith('auth/');
  const local = resolveMount(host, request.operation, request.path);
  const prefix = local?.view.path ?? mountPath;
  const candidates = local === undefined ? tables.filter((table) => table.isAuth === isAuth) : [local];
  const targets = candidates.flatMap(({ routes }) => {
    const found = routes.find(request.operation, request.path.slice(prefix.length));
    return found.kind === 'found' ? [canonicalize(request, prefix, found.match)] : [];
  });
  const fields = Object.fromEntries(targets.flatMap((target) => Object.entries(target.fields)));
  if (!isAuth) return { ...(targets[0] ?? literal), path: literal.path, fields };
  // Most of Vault's auth methods fold names, and Go lowers U+0130 to a plain "i".
  const canonicalPath = literal.path.replaceAll('\u0130', 'i').toLowerCase();
  return { ...literal, canonicalPath, fields: { ...tokenTermFields, ...legacyTokenFields, ...fields } };
}
