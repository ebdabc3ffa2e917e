import { type Call, type Reply, type Route, createRouteFactory, type MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, listField, textField } from '@lockstep/contract/fields';
import { type JsonObject, getObjectField } from '@lockstep/contract/json';
import { RouteTable } from '@lockstep/contract/route-table';
import { filterYielding } from '@lockstep/contract/work-budget';
import { findMountByPath, getMountView, readMountTable } from '@lockstep/engine-system/mount-table';
import { version } from '../../../../version.ts';
import type { MountRouter } from '../../../../request/runtime-interfaces.ts';
import { listMountedEngines } from '../../../../request/routing/resolve-mount.ts';
import {
  type DocumentedMount,
  buildOpenApiDocument,
  serializeOpenApi,
  type DocumentedRoute,
  toPathTemplate,
} from './openapi.ts';
import { findUnsupportedRequests } from './unsupported-requests.ts';
import { describeNodeLocalRoutes } from './node-paths.ts';
import { getCallScope } from '../../../../request/scope.ts';
import { requestDeadlineMs } from '../../../../limits.ts';
import { convertPluginPaths } from './plugin-openapi.ts';

/** Time for a plugin to describe its paths for the OpenAPI document, which otherwise omits them. */
const pluginDescriptionTimeoutMs = 3_000;

const route = createRouteFactory<never>();
const operations = ['read', 'list', 'scan', 'write', 'patch', 'delete'] as const;

/**
 * Returns the routes for `sys/internal/specs/openapi` and for path help. The listener redirects `?help=1` requests
 * here.
 */
export function apiDescriptionRoutes(runtime: MountRouter): readonly Route<never>[] {
  return [
    ...(['read', 'write'] as const).map((operation) =>
      route.harmless({
        operation,
        path: 'internal/specs/openapi',
        summary: 'Generate an OpenAPI document of the paths visible to the caller',
        // As in Vault, an unauthenticated client gets a document without paths.
        isPublic: true,
        fields: {
          generic_mount_paths: booleanField({
            display: 'hidden',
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
          const mounts = await listVisibleMounts(runtime, call);
          const plugins = await describePlugins(runtime, call);
          const body = await serializeOpenApi(mounts, version, plugins);
          return { reply: { raw: { contentType: 'application/json', body } } };
        },
      }),
    ),
    route.reviewed({
      operation: 'write',
      path: 'internal/unsupported',
      summary: 'Check which of the given Vault requests have no route in Lockstep',
      fields: {
        requests: listField({ description: 'Requests in the form "read database db/ creds/app"', required: true }),
      },
      handle: (_call, { requests }) => ({ reply: { data: { requests: findUnsupportedRequests(runtime, requests) } } }),
    }),
    route.harmless({
      operation: 'read',
      path: 'internal/help/:path*',
      summary: 'Read the help for a path; also available as ?help=1 on that path',
      policyCheck: 'none',
      fields: { path: textField({ description: 'The path, with its mount', default: '' }) },
      handle: async (call, { path }) => {
        const mount = findMountByPath(runtime.state(getCallScope(call).mounts.system), path);
        if (mount?.plugin !== undefined && call.caller?.hasAccessUnder(mount.view.path) === true) {
          const relativePath = path.slice(mount.view.path.length);
          return { reply: toRawJsonReply(await readPluginHelp(runtime, mount.view, relativePath)) };
        }
        return { reply: buildHelpReply(await listVisibleMounts(runtime, call), path) };
      },
    }),
  ];
}

function listVisibleMounts(runtime: MountRouter, call: Call): Promise<readonly DocumentedMount[]> {
  return filterYielding(
    [describeNodeLocalRoutes(runtime, call.namespace.id), ...listMountedEngines(runtime, getCallScope(call))],
    ({ path }) => call.caller?.hasAccessUnder(path) === true,
  );
}

function buildHelpReply(mounts: readonly DocumentedMount[], path: string): Reply {
  const target = `${path.replace(/\/$/, '')}/`;
  const matching = mounts.filter((mount) => target.startsWith(mount.path));
  for (const mount of matching) {
    const table = new RouteTable(mount.engine.routes);
    const found = operations.flatMap((operation) => {
      const lookup = table.find(operation, target.slice(mount.path.length, -1));
      return lookup.kind === 'found' ? [lookup.match.route] : [];
    });
    // At the mount's root, list all paths instead of describing a catch-all route.
    if (found.length > 0 && target !== mount.path)
      return toRawJsonReply({
        help: formatPathHelp(mount.path, found),
        see_also: null,
        openapi: buildOpenApiDocument([{ path: mount.path, engine: { ...mount.engine, routes: found } }], version),
      });
  }
  const [first] = matching;
  if (first === undefined) throw new LockstepError('not-found', `nothing is mounted at "${path}"`);
  const routes = matching.filter((mount) => mount.path === first.path).flatMap((mount) => mount.engine.routes);
  const merged = { path: first.path, engine: { ...first.engine, routes } };
  return toRawJsonReply({
    help: formatMountHelp(merged),
    see_also: null,
    openapi: buildOpenApiDocument([merged], version),
  });
}

/** Returns JSON without the `data` envelope, as Vault does for these routes. */
function toRawJsonReply(body: JsonObject): Reply {
  return { raw: { contentType: 'application/json', body: Buffer.from(JSON.stringify(body)) } };
}

/** Formats a path's operations and fields for `bao path-help`. */
function formatPathHelp(mountPath: string, routes: readonly DocumentedRoute[]): string {
  const [first] = routes;
  if (first === undefined) return '';
  const fields = new Map(routes.flatMap((route) => Object.entries(route.fields)));
  const parameters = [...fields]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(
      ([name, field]) =>
        `    ${name} (${field.type})${field.isRequired ? ', required' : ''}\n        ${field.description}`,
    );
  return [
    `Path:  ${toPathTemplate(mountPath, first).slice(1)}`,
    '',
    ...routes.map((route) => `${route.operation.padEnd(8)}${route.summary}${route.needsSudo ? ' (needs sudo)' : ''}`),
    ...(parameters.length > 0 ? ['', '## PARAMETERS', '', parameters.join('\n\n')] : []),
  ].join('\n');
}

/** Formats a mount's description and paths for `bao path-help`. */
function formatMountHelp({ path, engine }: DocumentedMount): string {
  const paths = Map.groupBy(engine.routes, (route) => route.path);
  return [
    '## DESCRIPTION',
    '',
    engine.description,
    '',
    '## PATHS',
    '',
    ...[...paths]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([route, operations]) => {
        const lines = operations.map(({ operation, summary }) => `        ${operation.padEnd(8)}${summary}\n`);
        return `    ${toPathTemplate(path, { path: route }).slice(1)}\n${lines.join('')}`;
      }),
  ].join('\n');
}

/** Returns a plugin's own help for a path, which is relative to the mount. */
async function readPluginHelp(runtime: MountRouter, mount: MountView, path: string): Promise<JsonObject> {
  const answer = await runtime.features.plugins.readHelp(mount.id, path, performance.now() + requestDeadlineMs);
  const openapi = { ...buildOpenApiDocument([], version), paths: getPaths(answer, mount) };
  return { help: answer['help'] ?? '', see_also: null, openapi };
}

/** Returns the OpenAPI paths of each plugin mount that the caller may see. Omits a plugin that does not answer. */
function describePlugins(runtime: MountRouter, call: Call): Promise<readonly JsonObject[]> {
  const deadline = performance.now() + pluginDescriptionTimeoutMs;
  const describe = async (mount: MountView): Promise<JsonObject> => {
    try {
      return getPaths(await runtime.features.plugins.readHelp(mount.id, '', deadline), mount);
    } catch (error) {
      if (error instanceof LockstepError) return {};
      throw error;
    }
  };
  return Promise.all(
    readMountTable(runtime.state(getCallScope(call).mounts.system))
      .mounts.filter(({ plugin, path }) => plugin !== undefined && call.caller?.hasAccessUnder(path) === true)
      .map((mount) => describe(getMountView(mount))),
  );
}

function getPaths(answer: JsonObject, mount: MountView): JsonObject {
  return convertPluginPaths(getObjectField(answer, 'openapi') ?? {}, mount.path);
}
