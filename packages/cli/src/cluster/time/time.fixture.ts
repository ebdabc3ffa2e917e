import { X509Certificate } from 'node:crypto';
import { type CliResult, createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import { expect } from 'vitest';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { waitUntil } from '@lockstep/test/support/wait';

export const hourMs = 3_600_000;
export const yearMs: number = 8_760 * hourMs;

/** Starts nodes in this process, with a rotating root of three years and a rotating intermediate CA. */
export async function startPkiCluster(nodes: number): Promise<TestCluster> {
  const cluster = await TestCluster.start({ nodes, isInProcess: true });
  for (const line of [
    'secrets enable -path=pki-root -max-lease-ttl=87600h pki',
    'pki generate-root -mount=pki-root Root key_type=ec ttl=26280h',
    'write pki-root/config/rotation enabled=true ttl=26280h',
    'secrets enable pki',
    'write pki-root/delegations/services mount=pki common_name=Services max_ttl=2160h',
    'write pki/config/rotation enabled=true ttl=2160h parent=pki-root',
    'pki role put web allow_any_name=true key_type=ec max_ttl=1h generate_lease=true',
  ])
    await run(cluster, line);
  return cluster;
}

export function tryRun({ directory, first }: TestCluster, line: string, token = first.rootToken): Promise<CliResult> {
  return runCli(line, createTerminal(directory, { LOCKSTEP_ADDR: first.http, LOCKSTEP_TOKEN: token }));
}

/** Runs a command that must succeed, and returns its output. */
export async function run(cluster: TestCluster, line: string, token?: string): Promise<string> {
  const { code, out, err } = await tryRun(cluster, line, token);
  expect(code, `${line}: ${err}`).toBe(0);
  return out.trim();
}

export function rewind(cluster: TestCluster, ...flags: readonly string[]): Promise<string> {
  return run(cluster, ['time rewind', `-config=${cluster.first.configFile}`, ...flags].join(' '), '');
}

export function setClocks({ nodes }: TestCluster, errorMs: number): void {
  for (const node of nodes) node.clockErrorMs = errorMs;
}

/** Restarts nodes, which then trust their clocks. */
export async function restart(cluster: TestCluster, nodes: readonly TestNode[] = cluster.nodes): Promise<void> {
  await Promise.all(nodes.map((node) => node.stop()));
  await cluster.start();
}

export async function accepts({ first }: TestCluster, token: string): Promise<boolean> {
  const { status } = await first.call('GET', 'auth/token/lookup-self', { token });
  expect([200, 403]).toContain(status);
  return status === 200;
}

/** Lists the IDs of the CA keys. */
export async function listKeys(cluster: TestCluster): Promise<readonly string[]> {
  const lists = await Promise.all(['pki-root', 'pki'].map((mount) => run(cluster, `list -format=json ${mount}/keys`)));
  return lists.flatMap((text): readonly string[] => JSON.parse(text));
}

/** Issues a certificate, and returns it with its chain. The result is empty while the CA cannot issue. */
export async function issue(cluster: TestCluster): Promise<readonly X509Certificate[]> {
  const { code, out } = await tryRun(cluster, 'write -format=json pki/issue/web common_name=web');
  if (code !== 0) return [];
  const { data } = JSON.parse(out);
  return [data.certificate, ...data.ca_chain].map((pem: string) => new X509Certificate(pem));
}

/** Waits until a new certificate is valid at the true time, below the root with this PEM certificate. */
export async function waitForValidCertificate(cluster: TestCluster, rootPem: string): Promise<void> {
  const root = new X509Certificate(rootPem);
  const isCurrent = ({ validFromDate, validToDate }: X509Certificate): boolean =>
    validFromDate <= new Date() && new Date() < validToDate;
  await waitUntil(async () => {
    const [leaf, issuer] = await issue(cluster);
    if (leaf === undefined || issuer === undefined) return false;
    return isCurrent(leaf) && isCurrent(issuer) && leaf.verify(issuer.publicKey) && issuer.verify(root.publicKey);
  });
}
