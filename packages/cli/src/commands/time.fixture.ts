import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CliResult, createTerminal, runCli } from '../run-cli.fixture.ts';
import { expect } from 'vitest';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { waitUntil } from '@lockstep/test/support/wait';

export const hourMs = 3_600_000;
export const yearMs: number = 8_760 * hourMs;

/** Starts nodes in this process, with a rotating root of three years and a rotating intermediate CA. */
export async function openClockCluster(count: number): Promise<ClockCluster> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-clock-'));
  const cluster = new ClockCluster(directory, await openRealNodes(directory, count));
  await cluster.waitUntilReady();
  for (const line of [
    'secrets enable -path=pki-root -max-lease-ttl=87600h pki',
    'pki generate-root -mount=pki-root Root key_type=ec ttl=26280h',
    'write pki-root/config/rotation enabled=true ttl=26280h',
    'secrets enable pki',
    'write pki-root/delegations/services mount=pki common_name=Services max_ttl=2160h',
    'write pki/config/rotation enabled=true ttl=2160h parent=pki-root',
    'pki role put web allow_any_name=true key_type=ec max_ttl=1h generate_lease=true',
  ])
    await cluster.run(line);
  return cluster;
}

export class ClockCluster implements AsyncDisposable {
  readonly directory: string;
  readonly nodes: readonly TestNode[];
  readonly first: TestNode;

  constructor(directory: string, nodes: readonly TestNode[]) {
    const [first] = nodes;
    if (first === undefined) throw new Error('the cluster has no nodes');
    this.directory = directory;
    this.nodes = nodes;
    this.first = first;
  }

  tryRun(line: string, token: string = this.first.rootToken): Promise<CliResult> {
    return runCli(line, createTerminal(this.directory, { LOCKSTEP_ADDR: this.first.http, LOCKSTEP_TOKEN: token }));
  }

  /** Runs a command that must succeed, and returns its output. */
  async run(line: string, token?: string): Promise<string> {
    const { code, out, err } = await this.tryRun(line, token);
    expect(code, `${line}: ${err}`).toBe(0);
    return out.trim();
  }

  rewind(...flags: readonly string[]): Promise<string> {
    return this.run(['time rewind', `-config=${this.first.configFile}`, ...flags].join(' '), '');
  }

  setClocks(errorMs: number): void {
    for (const node of this.nodes) node.clockErrorMs = errorMs;
  }

  /** Restarts nodes, which then trust their clocks. */
  async restart(nodes: readonly TestNode[] = this.nodes): Promise<void> {
    await Promise.all(nodes.map((node) => node.stop()));
    await Promise.all(nodes.map((node) => node.open()));
    await this.waitUntilReady();
  }

  async waitUntilReady(): Promise<void> {
    for (const node of this.nodes) await waitUntil(async () => (await node.call('GET', 'sys/mounts')).status === 200);
  }

  async accepts(token: string): Promise<boolean> {
    const { status } = await this.first.call('GET', 'auth/token/lookup-self', { token });
    expect([200, 403]).toContain(status);
    return status === 200;
  }

  /** Lists the IDs of the CA keys. */
  async listKeys(): Promise<readonly string[]> {
    const lists = await Promise.all(['pki-root', 'pki'].map((mount) => this.run(`list -format=json ${mount}/keys`)));
    return lists.flatMap((text): readonly string[] => JSON.parse(text));
  }

  /** Issues a certificate, and returns it with its chain. The result is empty while the CA cannot issue. */
  async issue(): Promise<readonly X509Certificate[]> {
    const { code, out } = await this.tryRun('write -format=json pki/issue/web common_name=web');
    if (code !== 0) return [];
    const { data } = JSON.parse(out);
    return [data.certificate, ...data.ca_chain].map((pem: string) => new X509Certificate(pem));
  }

  /** Waits until a new certificate is valid at the true time, below the root with this PEM certificate. */
  async waitForValidCertificate(rootPem: string): Promise<void> {
    const root = new X509Certificate(rootPem);
    const isCurrent = ({ validFromDate, validToDate }: X509Certificate): boolean =>
      validFromDate <= new Date() && new Date() < validToDate;
    await waitUntil(async () => {
      const [leaf, issuer] = await this.issue();
      if (leaf === undefined || issuer === undefined) return false;
      return isCurrent(leaf) && isCurrent(issuer) && leaf.verify(issuer.publicKey) && issuer.verify(root.publicKey);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}
