import { type Call, type Reply, type Route, routesOf } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, listField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { RouteTable } from '@lockstep/contract/route-table';
import { filterYielding } from '@lockstep/contract/work-budget';
import { version } from '../../version.ts';
import type { Host } from '../host.ts';
import { mountsOf } from '../resolve-mount.ts';
import { nodePaths } from './node-paths.ts';
import { type DescribedMount, openApiOf, serializeOpenApi } from './openapi.ts';
import { helpOnMount, helpOnPath } from './path-help.ts';
import { unserved } from './unserved.ts';

const route = routesOf<never>();
const operations = ['read', 'list', 'scan', 'write', 'patch', 'delete'] as const;

/** The API tells about itself: `sys/internal/specs/openapi`, and `?help=1` on any path, which the door brings here. */
export function describeRoutes(host: Host): readonly Route<never>[] {
  return [
    ...(['read', 'write'] as const).map((operation) =>
      route({
        operation,
        path: 'internal/specs/openapi',
        summary: 'Every path that the caller may know of, as an OpenAPI document',
        // As Vault has it: who has no token gets a document without paths.
        isPublic: true,
        fields: {
          generic_mount_paths: booleanField({
            description: 'Not served: paths are those of the mounts',
            default: false,
          }),
        },
        handle: async (call, fields) => {
          if (fields.generic_mount_paths)
            throw new LockstepError(
              'invalid-input',
              'generic_mount_paths is not served: paths are those of the mounts',
            );
          const body = await serializeOpenApi(await seenBy(host, call), version);
          return { reply: { raw: { contentType: 'application/json', body } } };
        },
      }),
    ),
    route({
      operation: 'write',
      path: 'internal/unserved',
      summary: 'Of requests that another server was sent, those that nothing here would answer',
      fields: {
        requests: listField({ description: 'Each as in "read database db/ creds/app"', required: true }),
      },
      handle: (_call, { requests }) => ({ reply: { data: { requests: unserved(host, requests) } } }),
    }),
    route({
      operation: 'read',
      path: 'internal/help/:path*',
      summary: 'What a path does; asked as ?help=1 on the path itself',
      isPublic: true,
      fields: { path: textField({ description: 'The path, with its mount', default: '' }) },
      handle: async (call, { path }) => {
        if (call.caller === undefined) throw new LockstepError('denied', 'missing client token');
        return { reply: helpOn(await seenBy(host, call), path) };
      },
    }),
  ];
}

function seenBy(host: Host, call: Call): Promise<readonly DescribedMount[]> {
  return filterYielding([nodePaths, ...mountsOf(host)], ({ path }) => call.caller?.mayUseBelow(path) === true);
}

function helpOn(mounts: readonly DescribedMount[], path: string): Reply {
  const asked = `${path.replace(/\/$/, '')}/`;
  const around = mounts.filter((mount) => asked.startsWith(mount.path));
  for (const mount of around) {
    const table = new RouteTable(mount.engine.routes);
    const found = operations.flatMap((operation) => {
      const lookup = table.find(operation, asked.slice(mount.path.length, -1));
      return lookup.kind === 'found' ? [lookup.match.route] : [];
    });
    // One that takes any path in the mount says less than the list of them all.
    if (found.length > 0 && asked !== mount.path)
      return plain({
        help: helpOnPath(mount.path, found),
        see_also: null,
        openapi: openApiOf([{ path: mount.path, engine: { ...mount.engine, routes: found } }], version),
      });
  }
  const [first] = around;
  if (first === undefined) throw new LockstepError('not-found', `nothing is mounted at "${path}"`);
  const routes = around.filter((mount) => mount.path === first.path).flatMap((mount) => mount.engine.routes);
  const whole = { path: first.path, engine: { ...first.engine, routes } };
  return plain({ help: helpOnMount(whole), see_also: null, openapi: openApiOf([whole], version) });
}

/** Not below `data`, as Vault answers these. */
function plain(body: JsonObject): Reply {
  return { raw: { contentType: 'application/json', body: Buffer.from(JSON.stringify(body)) } };
}
