import { createReadStream, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { Json, JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import type { OpenNode } from '@lockstep/server/node/open-node';
import { type Api, isObject, openApi } from '../api.ts';
import { exitRemote, Failure, localFailure } from '../failure.ts';
import { spelled } from '../output.ts';
import { readSettings, type Settings } from '../settings.ts';
import type { Terminal } from '../terminal.ts';

const withinMs = 180_000;
const askEveryMs = 100;
const uploadTriesMax = 20;
const logTailMax = 2_000;

/** What opens a snapshot: the seals of a node's configuration, or key shares, which are asked for one by one. */
export type Opener =
  | { readonly by: 'seals'; readonly configFile: string }
  | { readonly by: 'shares'; readonly nextShare: (given: number, needed: number) => Promise<string> };

/** A node that holds what the file held, and nothing that is newer. */
export interface Aside {
  readonly settings: Settings;
  /** Whoever opened the file may read all that is in it. */
  readonly createRootToken: () => Promise<Secret>;
}

/**
 * Restores a saved snapshot into a node that is thrown away when `use` has ended: in this process, on loopback, and without a call to any
 * other system, as after every restore into another cluster. Throws where it can't be opened, or doesn't serve.
 */
export async function restoreAside<T>(
  terminal: Terminal,
  of: { readonly file: string; readonly opener: Opener },
  use: (aside: Aside) => Promise<T>,
): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-proof-'));
  const { address, ...throwAway } = await openThrowAway(folder, of.opener);
  try {
    const caFile = join(folder, 'data', 'identity', 'ca.pem');
    const settings = readSettings({ address, caCert: caFile }, { ...terminal, environment: {} });
    const api = openApi({ ...settings, token: undefined });
    await fill(api, of, throwAway.requireSound);
    return await use({ settings, createRootToken: throwAway.node.createRootToken });
  } finally {
    await throwAway.node.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Until it serves what the file holds. */
async function fill(
  api: Api,
  { file, opener }: { readonly file: string; readonly opener: Opener },
  requireSound: () => string,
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
  await until('the node answers', () => answers(api, 'sys/init'));
  const shares = opener.by === 'shares' ? { secret_shares: 1, secret_threshold: 1 } : {};
  const { data = {} } = await api.call('write', 'sys/init', shares);
  const [share] = Array.isArray(data['keys']) ? data['keys'] : [];
  if (share !== undefined) await api.call('write', 'sys/unseal', { key: share });
  const mine = api.withToken(spelled(data['root_token']));
  await until('it leads', async () => (await read(mine, 'sys/leader'))?.['is_self'] === true);
  await until('it serves', () => answers(mine, 'sys/mounts'));
  await upload(mine, file);
  // The token that was made here is none of what the file holds.
  await until('the snapshot is restored', async () => !(await answers(mine, 'sys/mounts')));
  if (opener.by === 'shares') await unseal(api, opener.nextShare);
  await until('the node unseals and serves requests', async () => {
    const health = await read(api, 'sys/health');
    return health?.['sealed'] === false && health['state'] === 'sound' && !(await answers(mine, 'sys/mounts'));
  });
}

/** A node that has just been founded first writes down which disk it has. It takes no file meanwhile. */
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
  /** Throws where it ended by itself; tells the end of its log otherwise. */
  readonly requireSound: () => string;
}

async function openThrowAway(folder: string, opener: Opener): Promise<ThrowAway> {
  const { foundCluster } = await import('@lockstep/server/members/found-cluster');
  const { enterCluster } = await import('@lockstep/server/members/enter-cluster');
  const { readStart } = await import('@lockstep/server/node/config');
  const { openLog } = await import('@lockstep/server/node/log');
  const { openNode } = await import('@lockstep/server/node/open-node');
  const configFile = join(folder, 'node.json');
  const given = opener.by === 'seals' ? readConfig(opener.configFile) : {};
  const { config, address } = await throwAwayConfig(folder, given);
  writeFileSync(configFile, JSON.stringify(config), { mode: 0o600 });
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
    await foundCluster(configFile, { nowMs: wallMs(), isDryRun: false });
    const log = openLog({ node: 'proof', wallMs, write });
    const own = await enterCluster(readStart(configFile), { log, wallMs, signal: new AbortController().signal });
    if (own === 'stopping') throw localFailure('the node did not start');
    const node = await openNode(own, log, (error) => {
      fault ??= error;
    });
    const requireSound = (): string => {
      if (fault !== undefined) throw failed(fault);
      return logged;
    };
    return { node, address, requireSound };
  } catch (cause) {
    rmSync(folder, { recursive: true, force: true });
    throw cause instanceof LockstepError ? failed(cause) : cause;
  }
}

function readConfig(file: string): JsonObject {
  try {
    const config: unknown = JSON.parse(readFileSync(file, 'utf8'));
    if (isObject(config)) {
      const { seal, dev } = config;
      return { ...(dev === undefined ? {} : { dev }), seal: absolute(seal, dirname(resolve(file))) };
    }
  } catch (cause) {
    throw localFailure(`cannot read ${file}: ${cause instanceof Error ? cause.message : String(cause)}`);
  }
  throw localFailure(`${file} is not a valid configuration: it must be a JSON object`);
}

/** Files that a seal names lie beside the node's own configuration. */
function absolute(value: Json | undefined, folder: string): Json {
  if (Array.isArray(value)) return value.map((one) => absolute(one, folder));
  if (!isObject(value)) return value ?? null;
  const own = Object.entries(value).map(([name, one]) => [
    name,
    typeof one === 'string' && /_file$|^credentials$|^tls_ca_cert$/.test(name) ? resolve(folder, one) : one,
  ]);
  return Object.fromEntries(own);
}

async function throwAwayConfig(
  folder: string,
  given: JsonObject,
): Promise<{ readonly config: JsonObject; readonly address: string }> {
  const { anyBasePort, pickPorts } = await import('@lockstep/server/dev/free-ports');
  const [ports] = await pickPorts(1, anyBasePort());
  const at = (port: number | undefined): JsonObject => ({ address: `127.0.0.1:${port}` });
  mkdirSync(join(folder, 'audit'));
  const config = {
    ...given,
    node: { name: 'proof' },
    data_dir: join(folder, 'data'),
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
