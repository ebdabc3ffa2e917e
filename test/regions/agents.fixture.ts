import { type ChildProcess, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { JsonObject } from '@lockstep/client/client';
import { docCommandEnv } from '../docs/page-commands.ts';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { pollUntil } from '../support/wait.ts';
import type { RegionCluster } from './region-cluster.fixture.ts';
import { lockstepArguments } from './region-node.fixture.ts';

const regions = ['east', 'west'];
const svidTtlSeconds = 180;
const secretId = 'a-secret-id-for-this-test';
const policy = `
path "spiffe/role/hosts/mint*" { capabilities = ["update"] }
path "spiffe/trust_bundle/report" { capabilities = ["update"] }
path "sys/events/subscribe/*" { capabilities = ["read"] }
path "spiffe/trust_bundle/web" {
  capabilities          = ["list", "subscribe"]
  subscribe_event_types = ["*"]
}`;

/**
 * Half of an SVID's lifetime must outlast a promotion on a busy machine, and the agent's retry delay of up to 30
 * seconds.
 */
const setupWrites: { readonly [path: string]: JsonObject } = {
  'sys/policies/acl/hosts': { policy },
  'sys/auth/approle': { type: 'approle' },
  'auth/approle/role/hosts': { role_id: 'hosts', token_policies: 'hosts', token_ttl: '180s' },
  'auth/approle/role/hosts/custom-secret-id': { secret_id: secretId },
  'sys/mounts/pki': { type: 'pki' },
  'pki/root/generate/internal': { common_name: 'Root', key_type: 'ec', ttl: '240h' },
  'pki/config/rotation': { enabled: true, ttl: '240h' },
  'pki/roles/web': { allow_any_name: true, key_type: 'ec', max_ttl: '1h' },
  'sys/mounts/spiffe': { type: 'spiffe' },
  'pki/delegations/spiffe': { mount: 'spiffe', common_name: 'Workloads', max_ttl: '48h' },
  'spiffe/config': {
    trust_domain: 'example.org',
    parent: 'pki',
    key_lifetime: '24h',
    bundle_refresh_hint: '5s',
    jwt_signing_algorithm: 'ES256',
  },
  'spiffe/role/hosts': { template: '/{{workload.name}}', allowed_workloads: 'web', ttl: svidTtlSeconds },
};

/**
 * One `lockstep agent` in each region. Checks continuously that each workload's SVID is valid for the other workload.
 */
export class Agents implements AsyncDisposable {
  /** Each distinct reason for which a workload would have rejected its peer. */
  readonly violations: Set<string> = new Set();
  /** The serial numbers of all SVIDs that the agents have delivered. */
  readonly serials: Set<string> = new Set();
  readonly #cluster: RegionCluster;
  readonly #children: readonly ChildProcess[];
  #timer: NodeJS.Timeout | undefined;

  private constructor(cluster: RegionCluster) {
    this.#cluster = cluster;
    this.#children = regions.map((region) => this.#spawn(region));
  }

  /**
   * Mounts a rotating root at `pki` with the role `web`, a SPIFFE issuer below it, and AppRole. Then starts the agents.
   */
  static async start(cluster: RegionCluster): Promise<Agents> {
    const client = cluster.openClient('east');
    for (const [path, data] of Object.entries(setupWrites)) await requestOrThrow(client, ['write', path, data]);
    writeFileSync(join(cluster.folder, 'secret-id'), secretId);
    const agents = new Agents(cluster);
    await cluster
      .waitUntil('the first SVIDs', () => regions.every((region) => existsSync(agents.#locate(region, 'svid.pem'))))
      .catch(async (error: unknown) => {
        await agents[Symbol.asyncDispose]();
        throw error;
      });
    agents.#timer = setInterval(() => agents.#check(), 500);
    return agents;
  }

  /** Waits until both agents have replaced the SVIDs that they have now. */
  async waitForRenewal(): Promise<void> {
    const read = (region: string): string => readFileSync(this.#locate(region, 'svid.pem'), 'utf8');
    const before = regions.map(read);
    const isRenewed = (): boolean => regions.every((region) => !before.includes(read(region)));
    // A renewal is due after about half of the lifetime, which can exceed the deadline of a wait.
    await pollUntil((svidTtlSeconds * 1_000) / 2, isRenewed, 100);
    await this.#cluster.waitUntil('new SVIDs', isRenewed);
    this.#check();
  }

  /** Waits until both agents trust `count` roots. */
  async waitForRoots(count: number): Promise<void> {
    await this.#cluster.waitUntil(`${count} roots in the agents' bundles`, () =>
      regions.every((region) => this.#readCertificates(region, 'bundle.pem').length === count),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#children.filter((child) => child.kill('SIGKILL')).map((child) => once(child, 'exit')));
  }

  #spawn(region: string): ChildProcess {
    const cluster = this.#cluster;
    const config = {
      region,
      address: Object.fromEntries(regions.map((name) => [name, cluster.listNodes(name).map(({ address }) => address)])),
      ca_cert: cluster.caFile,
      directory: `${region}-workloads`,
      login: { method: 'approle', role_id: 'hosts', secret_id_file: 'secret-id' },
      workloads: { web: { spiffe: 'spiffe/role/hosts', token: false } },
    };
    const file = join(cluster.folder, `${region}-agent.yaml`);
    writeFileSync(file, JSON.stringify(config));
    const env = { ...process.env, ...docCommandEnv };
    const args = [...lockstepArguments, 'agent', '-config', file];
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
    createInterface(child.stderr).on('line', (line) => cluster.addLine(`${region}-agent ${line}`));
    return child;
  }

  #check(): void {
    for (const region of regions) {
      const chain = this.#readCertificates(region, 'svid.pem');
      const roots = this.#readCertificates(region === 'east' ? 'west' : 'east', 'bundle.pem');
      const serial = chain[0]?.serialNumber ?? '';
      this.serials.add(serial);
      if (chain.some(({ validToDate }) => validToDate.getTime() <= Date.now()))
        this.violations.add(`${serial} in ${region} has expired`);
      if (!isTrusted(chain, roots)) this.violations.add(`${serial} in ${region} does not verify in the other region`);
    }
  }

  #readCertificates(region: string, name: string): readonly X509Certificate[] {
    const blocks = readFileSync(this.#locate(region, name), 'utf8').match(/-----BEGIN[^]+?END CERTIFICATE-----/g);
    return (blocks ?? []).map((pem) => new X509Certificate(pem));
  }

  #locate(region: string, name: string): string {
    return join(this.#cluster.folder, `${region}-workloads`, 'web', name);
  }
}

function isTrusted([first, ...rest]: readonly X509Certificate[], roots: readonly X509Certificate[]): boolean {
  const isSignedBy = (issuer: X509Certificate | undefined): boolean =>
    issuer !== undefined && first?.checkIssued(issuer) === true && first.verify(issuer.publicKey);
  return roots.some(isSignedBy) || (isSignedBy(rest[0]) && isTrusted(rest, roots));
}
