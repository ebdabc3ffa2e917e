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

/**
 * Returns the routes for `sys/internal/specs/openapi` and for path help. The listener redirects `?help=1` requests
 * here.
 */
export function describeRoutes(host: Host): readonly Route<never>[] {
  return [
    ...(['read', 'write'] as const).map((operation) =>
      route({
        operation,
        path: 'internal/specs/openapi',
        summary: 'Generate an OpenAPI document of the paths visible to the caller',
        // As in Vault, an unauthenticated client gets a document without paths.
        isPublic: true,
        fields: {
          generic_mount_paths: booleanField({
            description: 'Not supported: the document uses actual mount paths',
            default: false,
          }),
        },
        handle: async (call, fields) => {
          if (fields.generic_mount_paths)
            throw new LockstepError(
              'invalid-input',
              'generic_mount_paths is not supported: the document uses actual mount paths',
            );
          const body = await serializeOpenApi(await seenBy(host, call), version);
          return { reply: { raw: { contentType: 'application/json', body } } };
        },
      }),
    ),
    route({
      operation: 'write',
      path: 'internal/unserved',
      summary: 'Check which of the given Vault requests have no route in Lockstep',
      fields: {
        requests: listField({ description: 'Requests in the form "read database db/ creds/app"', required: true }),
      },
      handle: (_call, { requests }) => ({ reply: { data: { requests: unserved(host, requests) } } }),
    }),
    route({
      operation: 'read',
      path: 'internal/help/:path*',
      summary: 'Read the help for a path; also available as ?help=1 on that path',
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
    // At the mount's root, list all paths instead of describing a catch-all route.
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

/** Returns JSON without the `data` envelope, as Vault does for these routes. */
function plain(body: JsonObject): Reply {
  return { raw: { contentType: 'application/json', body: Buffer.from(JSON.stringify(body)) } };
}
