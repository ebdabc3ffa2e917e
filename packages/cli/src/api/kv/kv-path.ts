import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import { command, type CommandSession } from '../../program/command.ts';
import type { CliCommand } from '../../program/command-properties.ts';
import { CliConnectionError, CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { mountHint } from '../../connection/request-failure.ts';

export interface KvMountOption {
  readonly mount?: string;
}

export interface KvWriteOptions extends KvMountOption {
  readonly cas?: number;
  readonly force?: boolean;
}

export const forceHelp = 'write even if that removes a field that a service requires, or adds a reserved one';

/** Returns the `options` member of a write's body, if it needs one. */
export function formatWriteOptions({ cas, force }: KvWriteOptions): JsonObject {
  const options = { ...(cas === undefined ? {} : { cas }), ...(force === true ? { force } : {}) };
  return Object.keys(options).length === 0 ? {} : { options };
}

export function createKvSubcommand(
  name: string,
  summary: string,
  examples: readonly string[],
  path = '<path>',
): CliCommand {
  return command(name, summary, examples)
    .argument(path, 'includes the mount path, unless --mount is set')
    .option('--mount <path>', 'where the engine is mounted');
}

/** The location of a secret in a KV mount. */
export interface KvLocation {
  /** The mount's path, without a final slash. */
  readonly mount: string;
  /** True for KV version 2. */
  readonly hasVersions: boolean;
  /** Returns the API path. KV version 2 inserts `kind`: `secret/app/db` becomes `secret/data/app/db`. */
  readonly path: (kind: string) => string;
}

/** Looks up the secret's mount path, which may contain slashes, and its KV version. */
export async function resolveKvLocation(
  session: Pick<CommandSession, 'api'>,
  path: string,
  { mount }: KvMountOption,
): Promise<KvLocation> {
  const fullPath = trimSlashes(path);
  const found = await lookupMount(session, mount === undefined ? fullPath : `${trimSlashes(mount)}/${fullPath}`);
  const mountPath = mount === undefined ? found.mount : trimSlashes(mount);
  const rest = mount === undefined ? fullPath.slice(mountPath.length) : fullPath;
  return {
    mount: mountPath,
    hasVersions: found.hasVersions,
    path: (kind) => {
      if (kind === 'data' && rest === '' && found.isUnknown === true)
        throw new CliError(remoteErrorExitCode, `"${path}" is not the path of a secret`, mountHint);
      return joinPath(mountPath, found.hasVersions ? kind : '', rest);
    },
  };
}

/** Returns the API path of a KV version 2 operation. Throws for a version 1 mount. */
export async function resolveKvV2Path(
  session: CommandSession,
  kind: string,
  path: string,
  option: KvMountOption,
): Promise<string> {
  const location = await resolveKvLocation(session, path, option);
  requireKvV2(location);
  return location.path(kind);
}

export function requireKvV2(location: KvLocation): void {
  if (!location.hasVersions)
    throw createLocalError(
      'the secrets there have no versions (kv version 1)',
      'Enable versioning with lockstep kv enable-versioning <mount>.',
    );
}

async function lookupMount(
  { api }: Pick<CommandSession, 'api'>,
  path: string,
): Promise<{ mount: string; hasVersions: boolean; isUnknown?: boolean }> {
  const fallback = { mount: path.split('/', 1)[0] ?? path, hasVersions: true };
  try {
    const { data } = await api.forLookup().call('read', `sys/internal/ui/mounts/${path}`);
    const mount = data?.['path'];
    if (data === undefined || typeof mount !== 'string' || !`${path}/`.startsWith(mount)) return fallback;
    return { mount: trimSlashes(mount), hasVersions: getObjectField(data, 'options')?.['version'] === '2' };
  } catch (error) {
    // The token may lack permission to look up the mount. Fall back to using the first path segment as the mount path.
    if (error instanceof CliError && !(error instanceof CliConnectionError)) return { ...fallback, isUnknown: true };
    throw error;
  }
}

function trimSlashes(path: string): string {
  return path.replace(/^\/+|\/+$/g, '');
}

function joinPath(...parts: readonly string[]): string {
  return parts
    .map(trimSlashes)
    .filter((part) => part !== '')
    .join('/');
}
