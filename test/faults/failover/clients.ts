import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { type Client, openClient, openHttpClient, type Outcome, requireApplied } from '@lockstep/client';
import { repositoryRoot } from '../../../scripts/source-tree.ts';
import { startBackgroundProgram } from '../../support/background-program.ts';
import { type ExampleLanguage, getBuiltExample } from '../../support/grpc-examples.ts';
import type { ListenerAddresses } from '../../support/haproxy.fixture.ts';
import type { Transport } from '../../support/pki-cluster.ts';
import { pollUntil, waitTimeoutMs, waitUntil } from '../../support/wait.ts';
import { type Sample, type Sampler, startSampler } from './samples.ts';
import { directory, hosts, ports, type Site } from './site.ts';

/** How a client is configured to reach the cluster. */
export interface Route {
  readonly name: string;
  readonly addresses: readonly ListenerAddresses[];
  readonly learnMembers: boolean;
}

export interface ClientContext {
  readonly site: Site;
  /** A root client, which prepares and changes the secrets. */
  readonly admin: Client;
  /** The TypeScript clients' pause between requests. */
  readonly intervalMs: number;
  /** The outcome of each write, by its path. No path is written twice. */
  readonly writes: Map<string, Outcome['kind']>;
}

export interface ClientKind {
  readonly name: string;
  /** @param id - A unique text for the paths of the client's requests, which identifies it in the audit log. */
  readonly start: (context: ClientContext, id: string) => Promise<Sampler>;
}

export const listRoute: Route = {
  name: 'list',
  addresses: hosts.slice(0, 3).map((host) => ({ http: `${host}:${ports.http}`, grpc: `${host}:${ports.grpc}` })),
  learnMembers: true,
};

const cli = [process.execPath, join(repositoryRoot, 'scripts/bundle/cli.cjs')];

export function defineLibraryClient(
  transport: Transport,
  route: Route,
  load: 'read' | 'keyed' | 'unkeyed',
): ClientKind {
  const start: ClientKind['start'] = async ({ site, admin, intervalMs, writes }, id) => {
    if (load === 'read') await writeSecret(admin, id, 0);
    const client = (transport === 'grpc' ? openClient : openHttpClient)({
      addresses: route.addresses.map((address) => address[transport]),
      caFile: site.cluster.caFile,
      token: site.token,
      learnMembers: route.learnMembers,
      idempotencyKeys: load === 'unkeyed' ? 'none' : 'each-write',
    });
    let count = 0;
    const send = async (): Promise<Outcome> => {
      if (load === 'read') return await client.request('read', `secret/data/${id}`);
      const path = `secret/data/${id}/${count++}`;
      const outcome = await client.request('write', path, { data: { count } });
      writes.set(path, outcome.kind);
      return outcome;
    };
    return startSampler(intervalMs, () => send().then(requireApplied), client.close);
  };
  return { name: `${transport} ${route.name} ${load}`, start };
}

export function defineCli(route: Route, verb: 'get' | 'put'): ClientKind {
  const start: ClientKind['start'] = async ({ site, admin, writes }, id) => {
    await writeSecret(admin, id, 0);
    const run = (...args: string[]): Promise<unknown> =>
      promisify(execFile)('env', [...buildCommand(site, route), 'kv', verb, ...args], { timeout: waitTimeoutMs });
    let count = 0;
    const put = async (): Promise<void> => {
      const key = `${id}/${count++}`;
      writes.set(`secret/data/${key}`, 'unknown');
      await run(`secret/${key}`, 'value=1');
      writes.set(`secret/data/${key}`, 'applied');
    };
    return startSampler(1_500, verb === 'put' ? put : () => run(`secret/${id}`));
  };
  return { name: `cli ${route.name} ${verb}`, start };
}

/**
 * The agent keeps its default refresh interval of a minute, so a change arrives in time only through its subscription.
 */
export function defineAgent(route: Route, deliveryMs: number): ClientKind {
  const start: ClientKind['start'] = async (context, id) => {
    // The token needs no renewal, which would also reveal a faulty node.
    const { auth } = await context.site
      .getNode(1)
      .data('POST', 'auth/token/create', { policies: ['client'], display_name: id });
    writeFileSync(join(directory, `${id}.token`), Object(auth).client_token, { mode: 0o600 });
    const config = {
      address: listUrls(route),
      learn_members: route.learnMembers,
      directory: id,
      login: { method: 'token', token_file: `${id}.token` },
      workloads: { app: { files: { value: { from: `secret/${id}`, field: 'value' } } } },
    };
    writeFileSync(join(directory, `${id}.json`), JSON.stringify(config));
    const command = [...buildCommand(context.site, route), 'agent', '--config', `${id}.json`];
    return await sampleDeliveries(context, id, { command, file: join(directory, id, 'app/value'), deliveryMs });
  };
  return { name: `agent ${route.name}`, start };
}

export function defineRun(route: Route, deliveryMs: number): ClientKind {
  const start: ClientKind['start'] = (context, id) => {
    const file = join(directory, id);
    const options = ['--restart', '--poll-interval=1s', '--env', `VALUE=secret/${id}#value`];
    const script = `printf %s "$VALUE" >${file}; exec tail --pid=$PPID -f /dev/null`;
    const command = [...buildCommand(context.site, route), 'run', ...options, '--', 'sh', '-c', script];
    return sampleDeliveries(context, id, { command, file, deliveryMs });
  };
  return { name: `run ${route.name}`, start };
}

/** Each failed attempt counts as a failure, so that the example's retries cannot hide its use of the faulty node. */
export function defineExample(language: ExampleLanguage, route: Route): ClientKind {
  const start: ClientKind['start'] = async ({ site, admin }, id) => {
    requireApplied(
      await admin.request('write', `pki/roles/${id}`, { allow_any_name: true, key_type: 'ec', ttl: '1h' }),
    );
    const samples: Sample[] = [];
    const record = (error: string | undefined): void => {
      const endMs = performance.now();
      samples.push({ startMs: samples.at(-1)?.endMs ?? endMs, endMs, error });
    };
    const command = [...getBuiltExample(language), `dns:///${route.addresses[0]?.grpc}`, site.cluster.caFile, id];
    const program = startBackgroundProgram(command, directory, (line) => {
      appendLog(site, id, line);
      if (/^(issued|failed)/.test(line)) record(line.startsWith('failed') ? line : undefined);
    });
    const stop = async (): Promise<void> => {
      const { length } = samples;
      if (!(await pollUntil(10_000, () => samples.length > length))) record('the example has stopped');
      program[Symbol.dispose]();
    };
    return { samples, stop };
  };
  return { name: `${language} ${route.name}`, start };
}

/** Lists the writes whose number of versions contradicts their outcome. */
export async function findWrongWrites({ admin, writes }: ClientContext): Promise<readonly string[]> {
  const allowedVersions = { applied: [1], refused: [0], unknown: [0, 1] };
  const failures: string[] = [];
  const remaining = writes.entries();
  const check = async (): Promise<void> => {
    for (const [path, kind] of remaining) {
      const read = await admin.request('read', path);
      const isMissing = read.kind === 'refused' && read.code === 'not-found';
      const versions = isMissing ? 0 : Object(requireApplied(read)['metadata']).version;
      if (!allowedVersions[kind].includes(versions)) failures.push(`${path} was ${kind}, and has ${versions} versions`);
    }
  };
  await Promise.all(Array.from({ length: 32 }, check));
  return failures;
}

/**
 * Runs a program that delivers a secret to `file`. Each operation changes the secret, and waits `deliveryMs` for the
 * new value.
 */
async function sampleDeliveries(
  { site, admin }: ClientContext,
  id: string,
  {
    command,
    file,
    deliveryMs,
  }: { readonly command: readonly string[]; readonly file: string; readonly deliveryMs: number },
): Promise<Sampler> {
  let value = 0;
  await writeSecret(admin, id, value);
  const program = startBackgroundProgram(command, directory, (line) => appendLog(site, id, line));
  const hasArrived = (): boolean => existsSync(file) && readFileSync(file, 'utf8') === String(value);
  await waitUntil(hasArrived, `the first delivery of ${id}`);
  const change = async (): Promise<void> => {
    await writeSecret(admin, id, ++value);
    assert(await pollUntil(deliveryMs, hasArrived, 100), 'the changed secret did not arrive');
  };
  return startSampler(100, change, () => program[Symbol.dispose]());
}

async function writeSecret(admin: Client, id: string, value: number): Promise<void> {
  requireApplied(await admin.request('write', `secret/data/${id}`, { data: { value: String(value) } }));
}

function buildCommand({ cluster, token }: Site, route: Route): readonly string[] {
  const variables = { ADDR: listUrls(route).join(), CACERT: cluster.caFile, TOKEN: token };
  const assignments = Object.entries(variables).map(([name, value]) => `LOCKSTEP_${name}=${value}`);
  return ['env', `HOME=${directory}`, ...assignments, ...cli];
}

function listUrls(route: Route): readonly string[] {
  return route.addresses.map(({ http }) => `https://${http}`);
}

/** Keeps a program's output next to the nodes' logs. */
function appendLog({ cluster }: Site, id: string, line: string): void {
  const folder = join(dirname(cluster.first.logFile), 'clients');
  mkdirSync(folder, { recursive: true });
  appendFileSync(join(folder, `${id}.log`), `${(performance.now() / 1_000).toFixed(1)} ${line}\n`);
}
