// A go-spiffe client talks to Envoy, and psql queries PostgreSQL, with everything that they need from one
// `lockstep agent`. Meanwhile every credential rotates on its own schedule, leaders are killed and the agent restarts.
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { Client, JsonObject } from '@lockstep/client/client';
import { nextBasePort } from '../support/cluster/ports.ts';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import { type DevPostgresql, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { expect, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import {
  clientInstallDirectory,
  createGoInstallation,
  installClient,
} from '../compatibility/clients/runner/install.ts';
import { buildEnvoyConfig } from '../compatibility/workload-api/envoy-config.ts';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { openFailoverClient } from '../support/pki-cluster.ts';
import { pause } from '../support/wait.ts';
import { buildAgentConfig, listSetupWrites, secretId } from './cluster-setup.fixture.ts';

const run = promisify(execFile);
const stepTimeoutMs = 300_000;

test('no connection fails while everything rotates, and no lease is left', async ({ annotate }) => {
  await installClient(createGoInstallation('workload-api'));
  await using resources = new AsyncDisposableStack();
  const story = await Story.start(resources);
  const firstRoot = story.readBundle();
  const client = await story.startConversation();
  const queries = story.startQueries();

  await story.waitForSuccessor('spiffe');
  await story.killLeader();
  await story.restartAgent('SIGKILL');
  await story.waitForSuccessor('pki');
  await Promise.all([story.killLeader(), story.restartAgent('SIGTERM')]);
  await story.waitUntil('the first root to leave the bundle', () => !story.readBundle().includes(firstRoot));

  const accounts = await queries.stop();
  client.stdin?.end();
  const summary = JSON.parse(await story.waitForOutput(client));
  await annotate(`${JSON.stringify(summary)}; ${accounts.length} queries with ${new Set(accounts).size} accounts`);
  for (const side of [summary.client, summary.envoy]) {
    expect(side.leaves).toBeGreaterThanOrEqual(10);
    expect(side.intermediates).toBeGreaterThanOrEqual(4);
    expect(side.roots).toBe(2);
  }
  expect(new Set(accounts).size).toBeGreaterThanOrEqual(3);
  expect(await story.read('spiffe/rotation')).toMatchObject({ reporter_count: 1, problem: '' });

  // The agent has revoked the earlier accounts. It may still hold the last but one.
  expect(await story.listAccounts()).toContain(accounts.at(-1));
  expect((await story.listAccounts()).length).toBeLessThanOrEqual(2);
  await story.revokeAgent();
  // The current lease would be valid for longer than this.
  await expect.poll(() => story.listAccounts(), { timeout: 10_000 }).toEqual([]);
  await expect.poll(() => story.listLeases(), { timeout: 5_000 }).toEqual([]);
});

interface StoryParts {
  readonly folder: string;
  readonly cluster: TestCluster;
  readonly root: Client;
  readonly postgresql: DevPostgresql;
}

/** The cluster and the programs. After the setup, it only reads from the cluster. */
class Story {
  readonly #parts: StoryParts;
  readonly #agentArguments: readonly string[];
  readonly #outputs = new Map<ChildProcess, string[]>();
  /** The lines of all programs, and the test's own steps. */
  readonly #log: string[] = [];
  #agent: ChildProcess | undefined;
  /** The first failure of a client. It ends the current wait. */
  #failure: string | undefined;

  private constructor(parts: StoryParts) {
    this.#parts = parts;
    const cli = join(repositoryRoot, 'scripts/bundle/cli.cjs');
    this.#agentArguments = [cli, 'agent', '-config', join(parts.folder, 'agent.yaml')];
  }

  static async start(resources: AsyncDisposableStack): Promise<Story> {
    const folder = resources.use(mkdtempDisposableSync(join(tmpdir(), 'lockstep-agent-'))).path;
    const postgresql = await startDevPostgresql(nextBasePort());
    if ('missing' in postgresql) throw new Error(`cannot start PostgreSQL: ${postgresql.missing}`);
    resources.defer(postgresql.stop);
    const config = { directory: join(folder, 'cluster'), nodes: 3, hasTls: true, hasKv: true };
    const cluster = resources.adopt(await TestCluster.start(config), (one) => one.stop());
    const root = resources.adopt(openFailoverClient(cluster, cluster.nodes, 'http'), (one) => one.close());
    for (const [path, data] of listSetupWrites(postgresql)) await requestOrThrow(root, ['write', path, data]);
    const addresses = cluster.nodes.map(({ http }) => http);
    writeFileSync(join(folder, 'agent.yaml'), JSON.stringify(buildAgentConfig(addresses, cluster.caFile, postgresql)));
    writeFileSync(join(folder, 'secret-id'), secretId);
    const story = resources.adopt(new Story({ folder, cluster, root, postgresql }), (one) => one.#stopPrograms());
    await story.#startAgent();
    return story;
  }

  /** Starts Envoy and the go-spiffe client, and returns the client. It exits at its first failed connection. */
  async startConversation(): Promise<ChildProcess> {
    const listener = join(this.#parts.folder, 'envoy');
    const config = JSON.stringify(buildEnvoyConfig(this.#locate('envoy/socket'), { ROOTCA: listener }));
    const envoy = this.#spawn('envoy', ['--concurrency', '1', '--disable-hot-restart', '--config-yaml', config]);
    await this.waitUntil(
      'Envoy',
      () => this.#outputs.get(envoy)?.join().includes('starting workers') === true && existsSync(listener),
    );
    const client = this.#spawn(join(clientInstallDirectory, 'workload-api', 'checks'), [
      this.#locate(''),
      'converse',
      listener,
    ]);
    client.once('exit', (status) => (this.#failure ??= status === 0 ? undefined : 'a connection to Envoy failed'));
    return client;
  }

  /** Runs psql repeatedly. `stop` returns the account of each query. */
  startQueries(): { readonly stop: () => Promise<readonly string[]> } {
    const env = { PGSERVICEFILE: this.#locate('web/pg_service.conf'), PGSERVICE: 'orders' };
    const accounts: string[] = [];
    const stopping = new AbortController();
    const query = async (): Promise<void> => {
      while (!stopping.signal.aborted) {
        accounts.push(...(await runQuery('SELECT current_user', env)));
        await pause(100);
      }
    };
    const querying = query().catch((error: unknown) => (this.#failure ??= String(error)));
    return {
      stop: async () => {
        stopping.abort();
        await querying;
        this.#requireNoFailure();
        return accounts;
      },
    };
  }

  async killLeader(): Promise<void> {
    const { cluster } = this.#parts;
    const leader = await cluster.waitForLeader();
    this.#log.push(`${new Date().toISOString()} killing ${leader.name}`);
    await leader.process.kill();
    await cluster.waitForLeader();
    await leader.open();
    await leader.waitUntilReady();
  }

  async restartAgent(signal: NodeJS.Signals): Promise<void> {
    const agent = this.#agent;
    this.#log.push(`${new Date().toISOString()} sending ${signal} to the agent`);
    if (agent?.kill(signal) !== true) throw new Error(this.#describe('the agent was not running'));
    expect(await once(agent, 'exit')).toEqual(signal === 'SIGKILL' ? [null, signal] : [0, null]);
    await this.#startAgent();
  }

  async revokeAgent(): Promise<void> {
    await run(process.execPath, [...this.#agentArguments, 'revoke']);
  }

  waitForSuccessor(mount: string): Promise<void> {
    return this.waitUntil(
      `a successor in ${mount}`,
      async () => (await this.read(`${mount}/rotation`))['stage'] === 'prepared',
    );
  }

  async waitUntil(description: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + stepTimeoutMs;
    while (!(await isMet())) {
      if (performance.now() > deadlineMs) this.#failure ??= `waited too long for ${description}`;
      this.#requireNoFailure();
      await pause(250);
    }
    this.#requireNoFailure();
  }

  /** Returns the last line that a program prints before it exits. */
  async waitForOutput(program: ChildProcess): Promise<string> {
    await this.waitUntil(
      'a program to exit',
      () => program.exitCode !== null && program.stdout?.readableEnded === true,
    );
    return this.#outputs.get(program)?.at(-1) ?? '';
  }

  async read(path: string): Promise<JsonObject> {
    return (await requestOrThrow(this.#parts.root, ['read', path])).data;
  }

  readBundle(): string {
    return readFileSync(this.#locate('web/bundle.pem'), 'utf8');
  }

  /** Returns the accounts that the cluster has created in PostgreSQL. */
  listAccounts(): Promise<readonly string[]> {
    const { port, login } = this.#parts.postgresql;
    const env = {
      PGHOST: '127.0.0.1',
      PGPORT: String(port),
      PGDATABASE: 'postgres',
      PGUSER: login.username,
      PGPASSWORD: login.password,
    };
    return runQuery('SELECT rolname FROM pg_roles WHERE rolcanlogin AND rolname <> current_user', env);
  }

  async listLeases(): Promise<unknown> {
    const outcome = await this.#parts.root.request('list', 'sys/leases/lookup/database/creds/orders');
    if (outcome.kind === 'applied') return outcome.data['keys'];
    return outcome.kind === 'refused' && outcome.code === 'not-found' ? [] : outcome.message;
  }

  async #startAgent(): Promise<void> {
    const agent = this.#spawn(process.execPath, this.#agentArguments);
    this.#agent = agent;
    await this.waitUntil(
      'the agent',
      () => agent.exitCode !== null || this.#outputs.get(agent)?.join().includes('"started"') === true,
    );
    await run(process.execPath, [...this.#agentArguments, 'status', '-wait=60s']).catch((error: unknown) => {
      throw new Error(this.#describe(String(error)));
    });
  }

  #locate(path: string): string {
    return join(this.#parts.folder, 'workloads', path);
  }

  #spawn(program: string, args: readonly string[]): ChildProcess {
    const child = spawn(program, args);
    this.#outputs.set(child, []);
    child.on('error', (error) => (this.#failure ??= error.message));
    for (const stream of [child.stdout, child.stderr])
      createInterface(stream).on('line', (line) => {
        this.#outputs.get(child)?.push(line);
        this.#log.push(line);
      });
    return child;
  }

  async #stopPrograms(): Promise<void> {
    await Promise.all(
      [...this.#outputs.keys()].map(async (child) => child.kill('SIGKILL') && (await once(child, 'exit'))),
    );
  }

  #requireNoFailure(): void {
    if (this.#failure !== undefined) throw new Error(this.#describe(this.#failure));
  }

  #describe(problem: string): string {
    return [problem, ...this.#log.filter((line) => !line.includes('[info]')).slice(-30)].join('\n');
  }
}

async function runQuery(sql: string, env: { readonly [name: string]: string }): Promise<readonly string[]> {
  const options = { env: { PATH: process.env['PATH'], ...env }, timeout: 30_000 };
  const { stdout } = await run(
    'psql',
    ['--no-psqlrc', '--no-password', '--no-align', '--tuples-only', '--command', sql],
    options,
  );
  return stdout.split('\n').filter((line) => line !== '');
}
