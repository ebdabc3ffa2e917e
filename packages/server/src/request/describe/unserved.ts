import type { Operation } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { RouteTable } from '@lockstep/contract/route-table';
import type { Host } from '../host.ts';
import { mountsOf } from '../resolve-mount.ts';
import { nodePaths } from './node-paths.ts';
import type { DescribedMount } from './openapi.ts';
import { engineFor } from '../../apply/mount-engines.ts';

type Served = DescribedMount['engine'];

const operations: readonly Operation[] = ['read', 'write', 'patch', 'delete', 'list', 'scan'];
/** Built-in mounts, whose routes are resolved by path rather than by engine type. */
const fixed = /^(?:sys|identity|cubbyhole|auth\/token)\/$/;

/**
 * Returns the requests for which Lockstep has no route, whether or not their mounts exist in this cluster.
 *
 * @param requests - Strings of the form `operation type mount/ path`, such as `read database db/ creds/app`.
 */
export function unserved(host: Host, requests: readonly string[]): readonly string[] {
  const tables = new Map<Served, RouteTable<unknown>>();
  const serves = (engine: Served, operation: Operation, path: string): boolean => {
    const table = tables.get(engine) ?? new RouteTable(engine.routes);
    tables.set(engine, table);
    return table.find(operation, path).kind === 'found';
  };
  return requests.filter((request) => {
    const [, operation, kind = '', mount = '', path = ''] = /^(\S+) (\S+) (\S+\/) ?(.*)$/.exec(request) ?? [];
    const asked = operations.find((one) => one === operation);
    if (asked === undefined)
      throw fieldError('requests', `must be like "read database db/ creds/app", not "${request}"`);
    const whole = `${mount}${path}`;
    if (fixed.test(mount))
      return ![nodePaths, ...mountsOf(host)].some(
        (known) => whole.startsWith(known.path) && serves(known.engine, asked, whole.slice(known.path.length)),
      );
    const engine = engineFor({ class: mount.startsWith('auth/') ? 'auth' : 'secret', kind });
    return engine === undefined || !serves(engine, asked, path);
  });
}
