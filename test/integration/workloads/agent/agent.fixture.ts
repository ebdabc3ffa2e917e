import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type AgentConfig, readAgentConfig } from '@lockstep/agent/config/agent-config';
import { type Agent, type AgentEnvironment, revokeAgent, startAgent } from '@lockstep/agent/daemon/agent';
import type { ItemStatus } from '@lockstep/agent/workload/options';
import { type JsonObject, requireApplied } from '@lockstep/client';
import { requireText } from '@lockstep/client/rotation/responses';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait.ts';
import { SecretsCluster } from './secrets-cluster.fixture.ts';

/**
 * Starts a cluster with a SPIFFE mount and login, and a rotating root at `pki/`.
 * Hosts and workloads may use `secret/shared/…`, `database/` and `pki/`.
 */
export async function startAgentCluster(): Promise<SecretsCluster> {
  const cluster = await SecretsCluster.start();
  const shared = `path "secret/data/shared/*" { capabilities = ["read"] }
    path "secret/metadata/shared/*" { capabilities = ["list"] }
    path "database/creds/*" { capabilities = ["read"] }
    path "+/sign/*" { capabilities = ["update"] }`;
  await Promise.all([
    enableSpiffe(cluster, 'spiffe'),
    enablePki(cluster, 'pki'),
    cluster.write('sys/auth/spiffe', { type: 'spiffe' }),
    cluster.write('sys/policies/acl/workloads', { policy: shared }),
    cluster.write('sys/policies/acl/hosts', {
      policy: `${shared}\npath "+/role/hosts/mint*" { capabilities = ["update"] }`,
    }),
  ]);
  await cluster.write('auth/spiffe/config', {
    trust_domain: 'example.org',
    profile: 'local',
    mount: 'spiffe',
    audience: 'lockstep',
  });
  await cluster.write('auth/spiffe/role/all', {
    workload_id_patterns: 'host/*',
    token_policies: 'workloads',
    token_ttl: '1h',
  });
  return cluster;
}

export async function enableSpiffe(cluster: SecretsCluster, mount: string, role: JsonObject = {}): Promise<void> {
  await cluster.write(`sys/mounts/${mount}`, { type: 'spiffe' });
  await cluster.write(`${mount}/config`, { trust_domain: 'example.org' });
  const template = '/host/{{identity.entity.name}}/{{workload.name}}';
  await cluster.write(`${mount}/role/hosts`, {
    template,
    allowed_workloads: 'orders,billing,batch-*',
    ttl: '1h',
    ...role,
  });
}

export async function enablePki(cluster: SecretsCluster, mount: string): Promise<void> {
  await cluster.write(`sys/mounts/${mount}`, { type: 'pki', config: { max_lease_ttl: '8760h' } });
  await cluster.write(`${mount}/root/generate/internal`, { common_name: 'Root', key_type: 'ec', ttl: '720h' });
  await cluster.write(`${mount}/roles/web`, {
    allow_any_name: true,
    allow_ip_sans: true,
    allowed_uri_sans: '*',
    key_type: 'any',
    max_ttl: '1h',
  });
}

const machinesFolder = createTemporaryFolder('lockstep-agent-').path;
chmodSync(machinesFolder, 0o755);

/** One machine with an agent in the test's process. Its host logs in with a secret ID that works once. */
export class Machine {
  readonly folder: string = mkdtempSync(join(machinesFolder, 'machine-'));
  readonly configFile: string = join(this.folder, 'agent.yaml');
  readonly logged: string[] = [];
  readonly #cluster: SecretsCluster;
  /** Top-level settings of the configuration. */
  settings: JsonObject;
  agent: Agent | undefined;
  clockOffsetMs = 0;
  /** Below what a file can set, so that the tests are fast. */
  refreshIntervalMs = 200;

  private constructor(cluster: SecretsCluster, name: string) {
    this.#cluster = cluster;
    const { addresses: address, caFile: ca_cert } = cluster.connection;
    this.settings = {
      address,
      ca_cert,
      directory: 'run',
      login: { method: 'approle', role_id: name, secret_id_file: 'secret-id' },
    };
  }

  static async create(cluster: SecretsCluster, name: string, role: JsonObject = {}): Promise<Machine> {
    const machine = new Machine(cluster, name);
    chmodSync(machine.folder, 0o755);
    await cluster.write(`auth/approle/role/${name}`, {
      role_id: name,
      token_policies: 'hosts',
      token_ttl: '1h',
      secret_id_num_uses: 1,
      ...role,
    });
    const issued = await cluster.write(`auth/approle/role/${name}/secret-id`);
    writeFileSync(join(machine.folder, 'secret-id'), `${requireText(issued, 'secret_id')}\n`, { mode: 0o600 });
    const { accessor } = requireApplied(await cluster.admin.request('read', 'sys/auth/approle'));
    const { id } = await cluster.write('identity/entity', { name });
    await cluster.write('identity/entity-alias', { name, canonical_id: id, mount_accessor: accessor });
    mkdirSync(join(machine.folder, 'run'), 0o755);
    return machine;
  }

  writeConfig(workloads: JsonObject): void {
    writeFileSync(this.configFile, JSON.stringify({ ...this.settings, workloads }, undefined, 1));
  }

  readonly readConfig = (): AgentConfig => ({
    ...readAgentConfig(this.configFile),
    refreshIntervalMs: this.refreshIntervalMs,
  });

  get environment(): AgentEnvironment {
    return {
      connection: {
        ...this.#cluster.connection,
        addresses: this.readConfig().addresses ?? [],

        attemptsMax: 2,
      },
      now: () => Date.now() + this.clockOffsetMs,
      log: (...line) => void this.logged.push(JSON.stringify(line)),
    };
  }

  /** Starts the agent, after stopping the previous one. */
  async start(workloads?: JsonObject): Promise<void> {
    await this.stop();
    if (workloads !== undefined) this.writeConfig(workloads);
    this.agent = await startAgent(this.readConfig(), this.environment);
  }

  async reload(workloads: JsonObject): Promise<void> {
    this.writeConfig(workloads);
    await this.agent?.reload(this.readConfig);
  }

  async stop(): Promise<void> {
    await this.agent?.stop();
  }

  revoke(): Promise<void> {
    return revokeAgent(this.readConfig(), this.environment);
  }

  /** Throws the agent's status unless `condition` becomes true. */
  async waitFor(condition: () => boolean | Promise<boolean>): Promise<void> {
    await waitUntil(condition).catch((error: unknown) => {
      throw new Error(`${String(error)}: ${JSON.stringify(this.agent?.status())}\n${this.logged.join('\n')}`);
    });
  }

  waitUntilReady(...names: readonly string[]): Promise<void> {
    const isReady = (name: string): boolean =>
      this.agent?.status().workloads.some((one) => one.name === name && one.isReady) === true;
    return this.waitFor(() => names.every(isReady));
  }

  findItem(workload: string, item: string): ItemStatus | undefined {
    return this.agent
      ?.status()
      .workloads.find(({ name }) => name === workload)
      ?.items.find(({ name }) => name === item);
  }

  getPath(file: string): string {
    return join(this.folder, 'run', file);
  }

  has(file: string): boolean {
    return existsSync(this.getPath(file));
  }

  read(file: string): string {
    return readFileSync(this.getPath(file), 'utf8');
  }

  readJson(file: string): { readonly [field: string]: string } {
    return JSON.parse(this.read(file));
  }
}
