import type { Need } from '@lockstep/service/needs';
import { resolveMount } from '../../../request/routing/resolve-mount.ts';
import type { MountRouter } from '../../../request/runtime-interfaces.ts';
import type { Scope } from '../../../request/scope.ts';

/**
 * Returns why a service cannot have an entry of `allow`, as a clause that follows the entry's key, or else undefined.
 */
export function findRequestViolation(runtime: MountRouter, scope: Scope, need: Need): string | undefined {
  const operation = need.capability === 'update' ? 'write' : 'read';
  const mount = resolveMount(runtime, scope, operation, need.apiPath);
  const found = mount?.routes.find(operation, mount.relativePath);
  if (found?.kind !== 'found' || found.match.route.isPathHint)
    return `is not a path that ${need.mount} can ${need.capability}; write it as in a policy`;
  const { route, parameters, equivalentPatterns } = found.match;
  if (route.needsSudo) return 'needs sudo, which a service cannot have';
  if (route.authorizedAs !== undefined) return "is authorized by another path's rule; allow that path instead";
  // The owner's rules for such a path would bind the owner's requests, and not the service's.
  const names = equivalentPatterns.flatMap((pattern) => pattern.match(/(?<=:)\w+/g) ?? []);
  const inBody = names.find((name) => name in route.fields && !(name in parameters));
  return inBody && `is not exact, because the field ${inBody} selects its object`;
}
