import { randomUUID } from 'node:crypto';
import { createReadStream, mkdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { OpenNode } from '@lockstep/server/node/open-node';
import { type Api, isObject, openApi } from '../api.ts';
import { exitRemote, Failure, localFailure, configFailure } from '../failure.ts';
import { spelled } from '../output.ts';
import { readSettings, type Settings } from '../settings.ts';
import type { Terminal } from '../terminal.ts';
import { withTemporaryFolder } from './temporary-folder.ts';

const withinMs = 180_000;
const askEveryMs = 100;
const uploadTriesMax = 20;
const logTailMax = 2_000;

/** The means of decrypting a snapshot: the seals in a node configuration, or key shares requested one at a time. */
export type Opener =
  | { readonly by: 'seals'; readonly configFile: string }
  | { readonly by: 'shares'; readonly nextShare: (given: number, needed: number) => Promise<string> };

/**
 * Restores a snapshot into a temporary node in this process, and gives `use` its address and a root token. The node listens on loopback,
 * serves no other client, and calls no system except its seals. Throws if the snapshot can't be decrypted or served.
 */
export async function restoreAside<T>(
  terminal: Terminal,
  of: { readonly file: string; readonly opener: Opener },
  use: (settings: Settings) => Promise<T>,
): Promise<T> {
  return await withTemporaryFolder('lockstep-proof-', async (folder) => {
    const throwAway = await openThrowAway(folder, of.opener);
    const { address, node, allow } = throwAway;
    try {
      const caFile = join(folder, 'data', 'identity', 'ca.pem');
      const environment = { LOCKSTEP_TOKEN: allow(randomUUID()) };
      const settings = readSettings({ address, caCert: caFile }, { ...terminal, environment });
      const api = openApi(settings);
      await fill(api, of, throwAway);
      const token = allow((await node.createRootToken()).revealText());
      await api.withToken(token).call('read', 'sys/mounts');
      return await use({ ...settings, token });
    } finally {
      await node.close();
    }
  });
}

/** Initializes the temporary node, restores the snapshot and waits until the node serves the restored state. */
async function fill(
  api: Api,
  { file, opener }: { readonly file: string; readonly opener: Opener },
  { requireSound, allow }: ThrowAway,
): Promise<void> {
  const until = async (what: string, isSo: () => Promise<boolean>): Promise<void> => {
    const deadline = performance.now() + withinMs;
    while (!(await isSo())) {
      const log = requireSound();
      if (performance.now() > deadline)
        throw new Failure(
          exitRemote,
          `the snapshot is not proven: timed out after ${withinMs / 1_000} s waiting until ${what}`,
          log,
        );
      await new Promise((done) => setTimeout(done, askEveryMs));
    }
  };
  await until('the node responds', () => answers(api, 'sys/init'));
  const shares = opener.by === 'shares' ? { secret_shares: 1, secret_threshold: 1 } : {};
  const { data = {} } = await api.call('write', 'sys/init', shares);
  const [share] = Array.isArray(data['keys']) ? data['keys'] : [];
  if (share !== undefined) await api.call('write', 'sys/unseal', { key: share });
  const mine = api.withToken(allow(spelled(data['root_token'])));
  await until('the node is the leader', async () => (await read(mine, 'sys/leader'))?.['is_self'] === true);
  await until('the node serves requests', () => answers(mine, 'sys/mounts'));
  await upload(mine, file);
  // The temporary root token is not in the snapshot, so it stops working after the restore.
  await until('the snapshot is restored', async () => !(await answers(mine, 'sys/mounts')));
  if (opener.by === 'shares') await unseal(api, opener.nextShare);
  await until('the node unseals and serves requests', async () => {
    const health = await read(api, 'sys/health');
    return health?.['sealed'] === false && health['state'] === 'sound' && (await isDenied(mine));
  });
}

/**
 * Uploads the snapshot with retries. A newly bootstrapped node rejects restores until it has recorded its disk
 * identity.
 */
async function upload(api: Api, file: string): Promise<void> {
  for (let left = uploadTriesMax; ; left--) {
    const data = createReadStream(file);
    try {
      await api.upload('sys/storage/raft/snapshot-force', { bytes: statSync(file).size, data });
      return;
    } catch (fault) {
      const mayPass = fault instanceof Failure && fault.status === 400;
      if (!mayPass || left === 1) throw fault;
    } finally {
      data.destroy();
    }
    await new Promise((done) => setTimeout(done, askEveryMs));
  }
}

async function unseal(api: Api, nextShare: (given: number, needed: number) => Promise<string>): Promise<void> {
  let { data: status = {} } = await api.call('read', 'sys/seal-status');
  while (status['sealed'] === true) {
    const key = await nextShare(Number(status['progress']), Number(status['t']));
    status = (await api.call('write', 'sys/unseal', { key })).data ?? {};
  }
}

interface ThrowAway {
  readonly node: OpenNode;
  readonly address: string;
  /** Lets requests with this token reach the node. Returns the token. */
  readonly allow: (token: string) => string;
  /** Throws if the node has failed. Otherwise returns the tail of its log. */
  readonly requireSound: () => string;
}

async function openThrowAway(folder: string, opener: Opener): Promise<ThrowAway> {
  const { foundCluster } = await import('@lockstep/server/node/bootstrap/found-cluster');
  const { enterCluster } = await import('@lockstep/server/node/bootstrap/enter-cluster');
  const { readStart } = await import('@lockstep/server/node/config');
  const { openLog } = await import('@lockstep/server/telemetry/log');
  const { openNode } = await import('@lockstep/server/node/open-node');
  const given = opener.by === 'seals' ? readSeals(opener.configFile) : { seal: { type: 'shamir' } };
  const { config, address } = await throwAwayConfig(folder, given);
  // Keep the configuration in memory, because a seal may have credentials. Its paths stay relative to the original
  // file.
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
  let fault: unknown;
  const failed = (cause: unknown): Failure =>
    new Failure(
      exitRemote,
      `the snapshot can't be opened: ${cause instanceof Error ? cause.message : String(cause)}`,
      logged.trim(),
    );
  try {
    await foundCluster(source, { nowMs: wallMs(), isDryRun: false });
    const log = openLog({ node: 'proof', wallMs, write });
    const own = await enterCluster(readStart(source), { log, wallMs, signal: new AbortController().signal });
    if (own === 'stopping') throw localFailure('the node did not start');
    // Disable tracing, because the environment may configure a collector.
    const node = await openNode({ ...own, traces: undefined, onlyTokens }, log, (error) => {
      fault ??= error;
    });
    const requireSound = (): string => {
      if (fault !== undefined) throw failed(fault);
      return logged;
    };
    return { node, address, allow, requireSound };
  } catch (cause) {
    throw cause instanceof LockstepError ? failed(cause) : cause;
  }
}

function readSeals(file: string): JsonObject {
  try {
    const config: unknown = JSON.parse(readFileSync(file, 'utf8'));
    if (isObject(config)) {
      const { seal, dev } = config;
      return { ...(dev === undefined ? {} : { dev }), ...(seal === undefined ? {} : { seal }) };
    }
  } catch (cause) {
    throw configFailure(file, cause);
  }
  throw localFailure(`${file} is not a valid configuration: it must be a JSON object`);
}

async function throwAwayConfig(
  folder: string,
  given: JsonObject,
): Promise<{ readonly config: JsonObject; readonly address: string }> {
  const { anyBasePort, pickPorts } = await import('@lockstep/dev-cluster/free-ports');
  const [ports] = await pickPorts(1, anyBasePort());
  const at = (port: number | undefined): JsonObject => ({ address: `127.0.0.1:${port}` });
  mkdirSync(join(folder, 'audit'));
  const config = {
    ...given,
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

async function read(api: Api, path: string): Promise<JsonObject | undefined> {
  try {
    return (await api.call('read', path)).body;
  } catch (fault) {
    if (fault instanceof Failure) return undefined;
    throw fault;
  }
}

async function answers(api: Api, path: string): Promise<boolean> {
  return (await read(api, path)) !== undefined;
}

/** Only the restored state denies the temporary root token. A timeout means that the restore is still running, or failing. */
async function isDenied(api: Api): Promise<boolean> {
  return await api.call('read', 'sys/mounts').then(
    () => false,
    (fault: unknown) => fault instanceof Failure && fault.status === 403,
  );
}
