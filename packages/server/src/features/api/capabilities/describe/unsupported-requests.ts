import type { Operation } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { RouteTable } from '@lockstep/contract/route-table';
import type { MountRouter } from '../../../../request/runtime-interfaces.ts';
import { listMountedEngines } from '../../../../request/routing/resolve-mount.ts';
import { describeNodeLocalRoutes } from './node-paths.ts';
import type { DocumentedMount, DocumentedRoute } from './openapi.ts';
import { findEngine } from '../../../../apply/mount-engines.ts';
import { rootScope } from '../../../../request/scope.ts';

type DescribedEngine = DocumentedMount['engine'];

const operations: readonly Operation[] = ['read', 'write', 'patch', 'delete', 'list', 'scan'];
/** Built-in mounts, whose routes are resolved by path rather than by engine type. */
const builtInMounts = /^(?:sys|identity|cubbyhole|auth\/token)\/$/;

/**
 * Returns the requests for which Lockstep has no route, whether or not their mounts exist in this cluster.
 *
 * @param requests - Strings of the form `operation type mount/ path`, such as `read database db/ creds/app`.
 */
export function findUnsupportedRequests(runtime: MountRouter, requests: readonly string[]): readonly string[] {
  const nodeLocal = describeNodeLocalRoutes(runtime, rootScope.id);
  const tables = new Map<DescribedEngine, RouteTable<DocumentedRoute>>();
  const serves = (engine: DescribedEngine, operation: Operation, path: string): boolean => {
    const table = tables.get(engine) ?? new RouteTable(engine.routes);
    tables.set(engine, table);
    return table.find(operation, path).kind === 'found';
  };
  return requests.filter((request) => {
    const [, operation, kind = '', mount = '', path = ''] = /^(\S+) (\S+) (.+?\/)(?: (.*))?$/.exec(request) ?? [];
    const parsedOperation = operations.find((item) => item === operation);
    if (parsedOperation === undefined)
      throw fieldError('requests', `must be like "read database db/ creds/app", not "${request}"`);
    const fullPath = `${mount}${path}`;
    if (builtInMounts.test(mount))
      return ![nodeLocal, ...listMountedEngines(runtime, rootScope)].some(
        (known) =>
          fullPath.startsWith(known.path) && serves(known.engine, parsedOperation, fullPath.slice(known.path.length)),
      );
    const engine = findEngine({ class: mount.startsWith('auth/') ? 'auth' : 'secret', kind });
    return engine === undefined || !serves(engine, parsedOperation, path);
  });
}
