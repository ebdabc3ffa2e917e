// Runs the agent of one release against the server of another, with the commands that an operator uses.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { parseEnvFile } from '@lockstep/service/env-file';
import pg from 'pg';
import { repositoryRoot } from '../../../scripts/source-tree.ts';
import { findHost, prepareForServices } from '../../integration/hosts/enrolled-host.fixture.ts';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { getServerProgram, installRevision } from '../../support/install-revision.ts';
import { waitUntil } from '../../support/wait.ts';

/** Advance it after each release. */
const previousRelease = { name: '0.1.0-rc.2', commit: '9727c3136e88eb39951e20e6b6925705fcd3972f' };

interface Build {
  readonly name: string;
  readonly checkout: string;
}

interface Options {
  /** It must not exist. */
  readonly directory: string;
  readonly report: (line: string) => void;
}

/** Builds the previous release from the repository's history, and pairs its agent and its server with this tree's. */
export async function runAgentsAcrossReleases({ directory, report }: Options): Promise<void> {
  mkdirSync(directory);
  const previous = { name: previousRelease.name, checkout: join(directory, 'previous') };
  const current = { name: 'this tree', checkout: repositoryRoot };
  report(`installing ${previous.name}`);
  installRevision(previousRelease.commit, previous.checkout);
  for (const [folder, agent, server] of [
    ['old-agent', previous, current],
    ['old-server', current, previous],
  ] as const) {
    await followHost(agent, server, join(directory, folder));
    report(`the agent of ${agent.name} works with the server of ${server.name}`);
  }
}

/** Enrolls a host, delivers its services, changes a secret, revokes an account and removes the host. */
async function followHost(agent: Build, server: Build, directory: string): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const program = getServerProgram(server.checkout);
  const cluster = resources.use(await TestCluster.start({ directory, hasTls: true, program }));
  const postgresql = resources.adopt(await startPostgresql(), (one) => one.stop());
  const node = cluster.first;
  await declareServices(node, postgresql);

  const host = resources.use(new Host(agent, join(directory, 'host')));
  const admin = { LOCKSTEP_ADDR: node.http, LOCKSTEP_CACERT: node.caFile, LOCKSTEP_TOKEN: node.rootToken };
  const invitation = await runCli(server, ['host', 'invite', '--group', 'web', 'web-1'], admin);
  await host.enroll(invitation.trim(), ['orders', 'mail']);
  host.start();
  const hasReadyServices = async (): Promise<boolean> =>
    (await findHost(node, 'web-1'))?.services.filter(({ ready }) => ready).length === 2;
  await waitUntil(hasReadyServices, 'the host reports two ready services');
  for (const service of ['orders', 'mail']) assert.equal(host.readVariable(service, 'API_KEY'), 'first');
  const svid = new X509Certificate(host.read('mail', 'svid.pem'));
  assert(svid.checkPrivateKey(createPrivateKey(host.read('mail', 'svid.key'))));
  const readAccount = (): Account => ({
    user: host.readVariable('orders', 'DB_USERNAME'),
    password: host.readVariable('orders', 'DB_PASSWORD'),
  });
  const firstAccount = readAccount();
  assert(await canLogIn(postgresql, firstAccount));
  const readAsService = (token: string): Promise<number> =>
    node.client.status('GET', 'secret/data/shop/api', { token });
  assert.equal(await readAsService(host.read('orders', 'token').trim()), 200);

  await node.client.write('secret/data/shop/api', { data: { key: 'second' } });
  for (const service of ['orders', 'mail'])
    await waitUntil(() => host.readVariable(service, 'API_KEY') === 'second', `${service} has the changed secret`);
  // The polls would hide a refused subscription or report.
  await waitUntil(() => host.logged.includes('subscribed to changes'), 'the agent subscribes');
  assert.doesNotMatch(host.logged, /\bwarn\b/i);

  await node.client.write('sys/leases/revoke-prefix/database/creds/orders', {});
  await waitUntil(() => readAccount().user !== firstAccount.user, 'the agent replaces the revoked account');
  await waitUntil(async () => !(await canLogIn(postgresql, firstAccount)), 'the revoked account is dropped');
  const secondAccount = readAccount();
  assert(await canLogIn(postgresql, secondAccount));

  const token = host.read('orders', 'token').trim();
  await node.client.write('sys/hosts/groups/web/remove', { name: 'web-1' });
  await waitUntil(async () => (await readAsService(token)) === 403, "the service's token is revoked");
  await waitUntil(async () => !(await canLogIn(postgresql, secondAccount)), "the removed host's account is dropped");
  await waitUntil(() => host.logged.includes('removed or contained'), 'the agent notices its removal');
}

/** `orders` has a database account and a token. `mail` needs neither. */
async function declareServices(node: TestNode, { connectionUrl, admin }: PostgresqlTestServer): Promise<void> {
  const policy = `path "secret/data/shop/*" { capabilities = ["read"] }
    path "database/creds/orders" { capabilities = ["read"] }`;
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: connectionUrl, allowed_roles: '*' };
  const role = { db_name: 'shop', creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'` };
  const service = { owner: 'shop', runs_on: { hosts: 'web' } };
  const env = { API: 'secret/shop/api' };
  await prepareForServices(node);
  const root = node.client;
  await root.write('sys/policies/acl/shop', { policy });
  await root.write('secret/data/shop/api', { data: { key: 'first' } });
  await root.write('sys/mounts/database', { type: 'database' });
  await root.write('database/config/shop', { ...connection, ...admin });
  await root.write('database/roles/orders', role);
  await root.write('sys/services/orders', {
    ...service,
    env: { ...env, DB: 'database/creds/orders' },
    identity: ['token'],
  });
  await root.write('sys/services/mail', { ...service, env, identity: ['svid'] });
}

/** A machine whose agent is a process of one build. */
class Host implements AsyncDisposable {
  readonly #build: Build;
  readonly #folder: string;
  readonly #configFile: string;
  readonly #logFile: string;
  #stop: (() => Promise<void>) | undefined;

  constructor(build: Build, folder: string) {
    this.#build = build;
    this.#folder = folder;
    this.#configFile = join(folder, 'agent.yaml');
    this.#logFile = join(folder, 'agent.log');
    mkdirSync(folder);
    writeFileSync(this.#configFile, 'directory: run\nrefresh_interval: 2s\n');
  }

  get logged(): string {
    return readFileSync(this.#logFile, 'utf8');
  }

  async enroll(invitation: string, services: readonly string[]): Promise<void> {
    const options = ['--config', this.#configFile, ...services.flatMap((name) => ['--service', name])];
    await runCli(this.#build, ['agent', 'enroll', ...options, invitation], {});
  }

  start(): void {
    const log = openSync(this.#logFile, 'a');
    const args = [getCliProgram(this.#build), 'agent', '--config', this.#configFile];
    const child = spawn(process.execPath, args, { stdio: ['ignore', log, log], env: buildEnvironment({}) });
    closeSync(log);
    const exited = once(child, 'exit');
    this.#stop = async () => {
      child.kill();
      await exited;
    };
  }

  /** Returns an empty string if the service has no such file. */
  read(service: string, name: string): string {
    const file = join(this.#folder, 'run', service, name);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  readVariable(service: string, name: string): string {
    return new Map(parseEnvFile(this.read(service, 'env')).variables).get(name) ?? '';
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop?.();
  }
}

const getCliProgram = ({ checkout }: Build): string => join(checkout, 'scripts/bundle/cli.cjs');

/** Omits the settings with which the user's own CLI reaches a cluster. */
function buildEnvironment(settings: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(LOCKSTEP|VAULT|BAO)_/.test(name));
  return { ...Object.fromEntries(inherited), ...settings };
}

async function runCli(build: Build, args: readonly string[], settings: NodeJS.ProcessEnv): Promise<string> {
  const options = { env: buildEnvironment(settings) };
  return (await promisify(execFile)(process.execPath, [getCliProgram(build), ...args], options)).stdout;
}

interface Account {
  readonly user: string;
  readonly password: string;
}

/** PostgreSQL's SQLSTATE class for an invalid authorization. */
const refusedLoginClass = '28';

async function canLogIn({ port }: PostgresqlTestServer, account: Account): Promise<boolean> {
  const client = new pg.Client({ host: '127.0.0.1', port, database: 'postgres', ...account });
  try {
    await client.connect();
    return true;
  } catch (error) {
    if (error instanceof pg.DatabaseError && error.code?.startsWith(refusedLoginClass) === true) return false;
    throw error;
  } finally {
    await client.end();
  }
}
