import type { Call, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import { getMountView, readMountTable } from '@lockstep/engine-system/mount-table';
import { pluginDescriptionTimeoutMs, requestDeadlineMs } from '../../limits.ts';
import { version } from '../../version.ts';
import type { MountRouter } from '../runtime-interfaces.ts';
import { getCallScope } from '../scope.ts';
import { buildOpenApiDocument } from './openapi.ts';
import { convertPluginPaths } from './plugin-openapi.ts';

/** Returns a plugin's own help for a path, which is relative to the mount. */
export async function readPluginHelp(runtime: MountRouter, mount: MountView, path: string): Promise<JsonObject> {
  const answer = await runtime.features.plugins.readHelp(mount.id, path, performance.now() + requestDeadlineMs);
  const openapi = { ...buildOpenApiDocument([], version), paths: getPaths(answer, mount) };
  return { help: answer['help'] ?? '', see_also: null, openapi };
}

/** Returns the OpenAPI paths of each plugin mount that the caller may see. Omits a plugin that does not answer. */
export function describePlugins(runtime: MountRouter, call: Call): Promise<readonly JsonObject[]> {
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
