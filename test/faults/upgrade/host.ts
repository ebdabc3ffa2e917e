// A machine with an agent, and the services that it runs.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { PostgresqlTestServer } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { parseEnvFile } from '@lockstep/service/env-file/parse';
import { findHost, prepareForServices } from '../../integration/workloads/hosts/enrolled-host.fixture.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';
import { type Account, enableDatabase } from './application.ts';
import { type Build, getAdminSettings, getCliProgram, runCli } from './builds.ts';
import { LoggedProcess } from './logged-process.ts';

const serviceNames = ['orders', 'mail'];

/** `orders` has a database account, a certificate and a token. `mail` needs none of them. */
export async function declareServices(node: TestNode, postgresql: PostgresqlTestServer): Promise<void> {
  const policy = `path "secret/data/shop/*" { capabilities = ["read"] }
    path "database/creds/orders" { capabilities = ["read"] }
    path "database/creds/relayed" { capabilities = ["read"] }
    path "pki/*" { capabilities = ["update"] }`;
  const service = { owner: 'shop', runs_on: { hosts: 'web' } };
  const env = { API: 'secret/shop/api' };
  await prepareForServices(node);
  const root = node.client;
  await enableDatabase(root, postgresql);
  await root.write('sys/policies/acl/shop', { policy });
  await root.write('secret/data/shop/api', { data: { key: 'first' } });
  await root.write('sys/mounts/pki', { type: 'pki' });
  await root.write('pki/root/generate/internal', { common_name: 'Shop', key_type: 'ec', ttl: '700h' });
  await root.write('pki/roles/web', { allow_any_name: true, key_type: 'any', ttl: '24h' });
  await root.write('sys/services/orders', {
    ...service,
    env: { ...env, DB: 'database/creds/orders' },
    files: { 'tls.pem': { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' } },
    identity: ['token'],
  });
  await root.write('sys/services/mail', { ...service, env, identity: ['svid'] });
}

/** A machine of the group `web`, named after its folder. Its agent is a process of either build. */
export class Host implements AsyncDisposable {
  readonly name: string;
  readonly #folder: string;
  readonly #configFile: string;
  readonly #reloadsFile: string;
  #agent: LoggedProcess | undefined;

  constructor(folder: string) {
    this.name = basename(folder);
    this.#folder = folder;
    this.#configFile = join(folder, 'agent.yaml');
    this.#reloadsFile = join(folder, 'reloads');
    const services = serviceNames.map(
      (name) => `  ${name}: { reload: [sh, -c, 'echo ${name} >> ${this.#reloadsFile}'] }`,
    );
    mkdirSync(folder);
    writeFileSync(this.#reloadsFile, '');
    writeFileSync(this.#configFile, `directory: run\nrefresh_interval: 2s\nservices:\n${services.join('\n')}\n`);
  }

  /** The output of the agent since its last start. */
  get logged(): string {
    return this.#agent?.logged ?? '';
  }

  /** The service of each reload so far. */
  get reloads(): readonly string[] {
    return readFileSync(this.#reloadsFile, 'utf8').match(/\S+/g) ?? [];
  }

  /** The database account of `orders`. */
  get account(): Account {
    return { user: this.readVariable('orders', 'DB_USERNAME'), password: this.readVariable('orders', 'DB_PASSWORD') };
  }

  /** Invites the host with the CLI of `inviter`, and enrolls it with that of `agent`. */
  async enroll(node: TestNode, { inviter, agent }: { readonly inviter: Build; readonly agent: Build }): Promise<void> {
    const invitation = await runCli(inviter, ['host', 'invite', '--group', 'web', this.name], getAdminSettings(node));
    await runCli(agent, ['agent', 'enroll', '--config', this.#configFile, invitation.trim()], {});
  }

  /** Replaces the agent, and waits until the new one has reported to `node` that its services are ready. */
  async restart(build: Build, node: TestNode): Promise<void> {
    await this.#agent?.stop();
    const command = [process.execPath, getCliProgram(build), 'agent', '--config', this.#configFile];
    const agent = new LoggedProcess(command, {}, join(this.#folder, 'agent.log'));
    this.#agent = agent;
    await waitUntil(async () => {
      assert.equal(agent.exit, undefined, agent.logged);
      const host = await findHost(node, this.name);
      return host?.agent_version === build.name && host.services.filter(({ ready }) => ready).length === 2;
    }, `${this.name} reports two ready services with ${build.name}`);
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
    await this.#agent?.stop();
  }
}
