import { randomUUID, randomInt } from 'node:crypto';
import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { disableCoreDumps } from '@lockstep/platform/core-dumps';
import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { RunningNode } from '@lockstep/server/node/running-node';
import { type ApiClient, createApiClient } from '../../connection/api.ts';
import { remoteErrorExitCode, CliError, createLocalError } from '../../program/failure.ts';
import { readSealSettings } from '../bootstrap/node-config-file.ts';
import { formatValue } from '../../program/output.ts';
import { resolveClientSettings, type ClientSettings } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { withTemporaryFolder } from './temporary-folder.ts';
import { readFileChunks } from './read-file-chunks.ts';
import { writePrivateFile } from '../../program/user-files.ts';

/** Timeout of each step: a fixed part, and two minutes per GiB of the file, for installing the state. */
const timeoutMsMin = 180_000;
const timeoutMsPerByte = 120_000 / 2 ** 30;
const pollIntervalMs = 100;
const uploadTriesMax = 20;
const logTailMax = 2_000;

/**
 * How to decrypt a snapshot: with the auto-unseal settings in a node configuration, with the key of a static seal, or
 * with key shares requested one at a time.
 */
export type UnsealMethod =
  | { readonly by: 'seals'; readonly configFile: string }
  | { readonly by: 'key'; readonly sealName: string; readonly key: Buffer }
  | { readonly by: 'shares'; readonly nextShare: (provided: number, needed: number) => Promise<string> };

/**
 * Restores a snapshot into a temporary in-process node, and calls `use` with the node's address and a root token. The
 * node listens on loopback and serves no other client. Its only outbound connections are for auto-unseal. Throws if the
 * snapshot cannot be decrypted or served.
 */
export async function withRestoredNode<T>(
  terminal: Terminal,
  options: { readonly file: string; readonly opener: UnsealMethod },
  use: (settings: ClientSettings) => Promise<T>,
): Promise<T> {
  disableCoreDumps();
  return await withTemporaryFolder('lockstep-proof-', async (folder) => {
    const temporaryNode = await openTemporaryNode(folder, options.opener);
    const { address, node, allow } = temporaryNode;
    try {
      const caFile = join(folder, 'data', 'identity', 'ca.pem');
      const environment = { LOCKSTEP_TOKEN: allow(randomUUID()) };
      const settings = resolveClientSettings({ address, caCert: caFile }, { ...terminal, environment });
      const api = createApiClient(settings);
      await initializeAndRestore(api, options, temporaryNode);
      const token = allow((await node.createRootToken()).revealText());
      await api.withToken(token).call('read', 'sys/mounts');
      return await use({ ...settings, token });
    } finally {
      await node.close();
    }
  });
}

/** Initializes the temporary node, restores the snapshot and waits until the node serves the restored state. */
async function initializeAndRestore(
  api: ApiClient,
  { file, opener }: { readonly file: string; readonly opener: UnsealMethod },
  { requireRunning, allow }: TemporaryNode,
): Promise<void> {
  const timeoutMs = timeoutMsMin + statSync(file).size * timeoutMsPerByte;
  const until = async (description: string, condition: () => Promise<boolean>): Promise<void> => {
    const deadline = performance.now() + timeoutMs;
    while (!(await condition())) {
      const log = requireRunning();
      if (performance.now() > deadline)
        throw new CliError(
          remoteErrorExitCode,
          `the snapshot is not verified: timed out after ${Math.round(timeoutMs / 1_000)} s waiting until ${description}`,
          log,
        );
      await new Promise((done) => setTimeout(done, pollIntervalMs));
    }
  };
  await until('the node responds', () => isReadable(api, 'sys/init'));
  const shares = opener.by === 'shares' ? { secret_shares: 1, secret_threshold: 1 } : {};
  const { data = {} } = await api.call('write', 'sys/init', shares);
  const [share] = Array.isArray(data['keys']) ? data['keys'] : [];
  if (share !== undefined) await api.call('write', 'sys/unseal', { key: share });
  const rootApi = api.withToken(allow(formatValue(data['root_token'])));
  await until('the node is the leader', async () => (await read(rootApi, 'sys/leader'))?.['is_self'] === true);
  await until('the node serves requests', () => isReadable(rootApi, 'sys/mounts'));
  await upload(rootApi, file);
  // The temporary root token is not in the snapshot, so it stops working after the restore.
  await until('the snapshot is restored', async () => !(await isReadable(rootApi, 'sys/mounts')));
  if (opener.by === 'shares') await unseal(api, opener.nextShare);
  await until('the node unseals and serves requests', async () => {
    const health = await read(api, 'sys/health');
    return health?.['sealed'] === false && health['state'] === 'ok' && (await isDenied(rootApi));
  });
}

/** Uploads the snapshot with retries, because a newly bootstrapped node rejects restores for a short time. */
async function upload(api: ApiClient, file: string): Promise<void> {
  for (let left = uploadTriesMax; ; left--) {
    const data = readFileChunks(file);
    try {
      await api.upload('sys/storage/raft/snapshot-force', { bytes: statSync(file).size, data });
      return;
    } catch (failure) {
      const isRetryable = failure instanceof CliError && failure.status === 400;
      if (!isRetryable || left === 1) throw failure;
    }
    await new Promise((done) => setTimeout(done, pollIntervalMs));
  }
}

async function unseal(api: ApiClient, nextShare: (provided: number, needed: number) => Promise<string>): Promise<void> {
  let { data: status = {} } = await api.call('read', 'sys/seal-status');
  while (status['sealed'] === true) {
    const key = await nextShare(Number(status['progress']), Number(status['t']));
    status = (await api.call('write', 'sys/unseal', { key })).data ?? {};
  }
}

interface TemporaryNode {
  readonly node: RunningNode;
  readonly address: string;
  /** Lets requests with this token reach the node. Returns the token. */
  readonly allow: (token: string) => string;
  /** Throws if the node has failed. Otherwise returns the tail of its log. */
  readonly requireRunning: () => string;
}

async function openTemporaryNode(folder: string, opener: UnsealMethod): Promise<TemporaryNode> {
  const { bootstrapCluster } = await import('@lockstep/server/node/bootstrap/bootstrap-cluster');
  const { resolveNodeConfig } = await import('@lockstep/server/node/bootstrap/resolve-node-config');
  const { readStartConfig } = await import('@lockstep/server/node/config/read-config');
  const { createLogger } = await import('@lockstep/server/telemetry/log');
  const { openNode } = await import('@lockstep/server/node/open-node');
  const provided = await buildSealSettings(folder, opener);
  const { config, address } = await buildTemporaryConfig(folder, provided);
  // Keep the configuration in memory, because the auto-unseal settings may contain credentials. Relative paths are
  // still resolved against the original configuration file.
  const source = { file: opener.by === 'seals' ? opener.configFile : folder, content: config };
  const onlyTokens: Secret[] = [];
  const allow = (token: string): string => {
    onlyTokens.push(Secret.fromText(token));
    return token;
  };
  const wallMs = (): number => Date.now();
  let logged = '';
  const write = (line: string): void => {
    logged = (logged + line).slice(-logTailMax);
  };
  let failure: unknown;
  const failed = (cause: unknown): CliError =>
    new CliError(remoteErrorExitCode, `the snapshot can't be opened: ${getErrorMessage(cause)}`, logged.trim());
  try {
    await bootstrapCluster(source, { nowMs: wallMs(), isDryRun: false });
    const log = createLogger({ node: 'proof', wallMs, write });
    const nodeConfig = await resolveNodeConfig(readStartConfig(source), {
      log,
      wallMs,
      signal: new AbortController().signal,
    });
    if (nodeConfig === 'stopping') throw createLocalError('the node did not start');
    // Disable tracing, because the environment may configure a collector.
    const node = await openNode({ ...nodeConfig, traces: undefined, onlyTokens }, log, (error) => {
      failure ??= error;
    });
    const requireRunning = (): string => {
      if (failure !== undefined) throw failed(failure);
      return logged;
    };
    return { node, address, allow, requireRunning };
  } catch (cause) {
    throw cause instanceof LockstepError ? failed(cause) : cause;
  }
}

async function buildSealSettings(folder: string, opener: UnsealMethod): Promise<JsonObject> {
  if (opener.by === 'seals') return await readSealSettings(opener.configFile);
  if (opener.by === 'shares') return { seal: { type: 'shamir' } };
  const file = join(folder, 'seal.key');
  writePrivateFile(file, opener.key);
  return { seal: { type: 'static', name: opener.sealName, key_file: file } };
}

async function buildTemporaryConfig(
  folder: string,
  provided: JsonObject,
): Promise<{ readonly config: JsonObject; readonly address: string }> {
  const { pickPorts } = await import('@lockstep/dev-cluster/free-ports');
  // The ports are just below the range from which the kernel numbers outbound connections.
  const [ports] = await pickPorts(1, randomInt(32_000, 32_760));
  const at = (port: number | undefined): JsonObject => ({ address: `127.0.0.1:${port}` });
  mkdirSync(join(folder, 'audit'));
  const config = {
    ...provided,
    node: { name: 'proof' },
    data_dir: join(folder, 'data'),
    disk: { ballast_bytes: 0 },
    ui: false,
    http: at(ports?.http),
    grpc: at(ports?.grpc),
    peer: at(ports?.peer),
    audit: [{ type: 'file', path: join(folder, 'audit', 'audit.log') }],
  };
  return { config, address: `https://127.0.0.1:${ports?.http}` };
}

async function read(api: ApiClient, path: string): Promise<JsonObject | undefined> {
  try {
    return (await api.call('read', path)).body;
  } catch (failure) {
    if (failure instanceof CliError) return undefined;
    throw failure;
  }
}

async function isReadable(api: ApiClient, path: string): Promise<boolean> {
  return (await read(api, path)) !== undefined;
}

/**
 * Returns whether the node rejects the client's token with HTTP 403. Used to detect that the snapshot has been
 * restored, because restoring invalidates the old token.
 */
async function isDenied(api: ApiClient): Promise<boolean> {
  return await api.call('read', 'sys/mounts').then(
    () => false,
    (failure: unknown) => failure instanceof CliError && failure.status === 403,
  );
}
