import { status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { WireError } from '@lockstep/contract/wire';
import type {
  Backend,
  BackendOptions,
  BackendPlugin,
  ExistenceResult,
  PluginRequest,
  PluginResult,
} from './backend.ts';
import { BackendSession } from './backend-session.ts';
import { createPluginUnavailableError } from './go-plugin/await-plugin.ts';
import { PluginCallError } from './go-plugin/plugin-client.ts';
import { VaultPlugin } from './go-plugin/vault-plugin.ts';
import {
  backendTypes,
  existenceCheckMethod,
  handleRequestMethod,
  initializeMethod,
  invalidateMethod,
  specialPathsMethod,
  typeMethod,
  versionMethod,
} from './wire/backend-messages.ts';
import { checkNames, decodeError, decodeReply } from './wire/decode-reply.ts';
import { encodeRequest } from './wire/encode-request.ts';

/** Maximum size of a response from a secret or auth plugin. Fits the OpenAPI document of the largest known plugin. */
const backendResponseBytesMax = 4 * 1024 * 1024;

const protocol = {
  name: 'backend',
  cookie: { VAULT_BACKEND_PLUGIN: '6669da05-b1c8-4f49-97d9-c8e5bed98e20' },
  versions: [5],
  multiplexingVersion: 5,
  responseBytesMax: backendResponseBytesMax,
  // The secrets that a backend holds are unknown here, so they cannot be redacted.
  quotesOutput: false,
};

/**
 * Opens an unmodified Vault or OpenBao secret or auth plugin. The first backend verifies the file's hash and starts it.
 *
 * @throws {LockstepError} `failed-precondition` if the path is empty because the node has no `plugin_directory`.
 * @example
 * const plugin = openBackendPlugin({ name: 'ldap', path: '/etc/lockstep/plugins/ldap', sha256 });
 * const backend = await plugin.openBackend({ backendUuid, config: {}, storage, system }, signal);
 * await backend.initialize(signal);
 * const result = await backend.handleRequest({ id, operation: 'read', path: 'creds/web', data: {}, mount }, signal);
 */
export function openBackendPlugin(file: PluginFile): BackendPlugin {
  if (file.path === '')
    throw new LockstepError(
      'failed-precondition',
      `the plugin "${file.name}" is in the catalog, but this node has no plugin_directory in its configuration`,
    );
  const plugin = new VaultPlugin(file, protocol);
  return {
    openBackend: (options, signal) => openBackend(plugin, options, signal),
    close: () => plugin.close(),
  };
}

async function openBackend(plugin: VaultPlugin, options: BackendOptions, signal: AbortSignal): Promise<Backend> {
  const opening = plugin.acquireSlot().then((slot) => new BackendSession(plugin.name, slot, options));
  const session = await untilAborted(opening, signal, (late) => void late.close()).catch((error: unknown) => {
    throw signal.aborted ? createPluginUnavailableError(plugin.name, 'did not start in time') : error;
  });
  try {
    await session.setUp(signal);
    return {
      ...(await describeBackend(session, signal)),
      isMultiplexed: session.isMultiplexed,
      ended: session.ended,
      initialize: (deadline) => initialize(session, deadline),
      handleRequest: (request, deadline) => handleRequest(session, request, deadline),
      checkExistence: (request, deadline) => checkExistence(session, request, deadline),
      invalidate: async (key, deadline) => {
        await session.call(invalidateMethod, { key }, deadline).catch((error: unknown) => session.fail(error));
      },
      close: () => session.close(),
    };
  } catch (error) {
    void session.close();
    return session.fail(error);
  }
}

async function describeBackend(
  session: BackendSession,
  signal: AbortSignal,
): Promise<Pick<Backend, 'type' | 'version' | 'specialPaths'>> {
  const { type } = await session.call(typeMethod, {}, signal);
  if (type !== backendTypes.secret && type !== backendTypes.auth) throw new WireError('its type is unknown');
  const { paths } = await session.call(specialPathsMethod, {}, signal);
  const { version } = await session.call(versionMethod, {}, signal).catch((error: unknown) => {
    if (error instanceof PluginCallError && error.status === status.UNIMPLEMENTED) return { version: '' };
    throw error;
  });
  if (!/^[!-~]{0,128}$/.test(version)) throw new WireError('its version is not a short word');
  return {
    type: type === backendTypes.auth ? 'auth' : 'secret',
    version,
    specialPaths: {
      root: checkNames(paths?.root ?? [], 'root paths'),
      unauthenticated: checkNames(paths?.unauthenticated ?? [], 'unauthenticated paths'),
    },
  };
}

async function initialize(session: BackendSession, signal: AbortSignal): Promise<void> {
  const { error } = await session.call(initializeMethod, {}, signal).catch((cause: unknown) => session.fail(cause));
  if (error !== undefined) throw session.createError('unavailable', 'failed to initialize', error.text);
}

async function handleRequest(
  session: BackendSession,
  request: PluginRequest,
  signal: AbortSignal,
): Promise<PluginResult> {
  const reply = session.call(handleRequestMethod, { request: encodeRequest(request) }, signal);
  // Only a failure after this point leaves the outcome unknown: `call` throws at once if it sends nothing.
  return await reply.then(decodeReply).catch((error: unknown) => session.fail(error, 'outcome-unknown'));
}

async function checkExistence(
  session: BackendSession,
  request: PluginRequest,
  signal: AbortSignal,
): Promise<ExistenceResult> {
  const { hasCheck, exists, error } = await session
    .call(existenceCheckMethod, { request: encodeRequest({ ...request, operation: 'create' }) }, signal)
    .catch((cause: unknown) => session.fail(cause));
  if (error !== undefined) {
    const failure = decodeError(error, 500);
    // The request itself reports an unknown path, after it has been authorized.
    return failure.reason === 'unsupported' ? { kind: 'unchecked' } : failure;
  }
  if (!hasCheck) return { kind: 'unchecked' };
  return { kind: exists ? 'exists' : 'absent' };
}
