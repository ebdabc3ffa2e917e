// The servers that the clients run against. Both use TLS, Raft storage and a file audit device.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { certificate, privateKey } from '@lockstep/auth/signed-token/tls-server.fixture';
import { sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { pickPorts } from '@lockstep/dev-cluster/free-ports';
import { installClient, clientInstallDirectory, openBaoInstallation } from './install.ts';

/** OpenBao's first election takes seconds, and much longer on a busy machine. */
const timeoutMs = 120_000;

export interface Server {
  readonly address: string;
  readonly caFile: string;
  readonly token: string;
}

export interface ServerSetupOptions {
  readonly directory: string;
  readonly basePort: number;
  /** Functions that stop the services started so far. */
  readonly cleanups: (() => Promise<void>)[];
}

/**
 * Starts a Lockstep cluster and returns the connection details of a follower, or of the leader in a single-node
 * cluster.
 */
export async function startLockstep(
  { directory, basePort, cleanups }: ServerSetupOptions,
  nodes: number,
): Promise<Server> {
  const choice = { directory: join(directory, 'lockstep'), nodes, basePort, plainHttp: false };
  const cluster = await DevCluster.start(choice, { report: () => undefined });
  cleanups.push(() => cluster.stop());
  const leader = await cluster.waitForLeader();
  const { http } = cluster.nodes.find((node) => node !== leader) ?? leader;
  return { address: http, caFile: cluster.files.caFile, token: cluster.rootToken };
}

export async function startOpenBao({ directory, basePort, cleanups }: ServerSetupOptions): Promise<Server> {
  await installClient(openBaoInstallation);
  const cwd = join(directory, 'openbao');
  const [ports] = await pickPorts(1, basePort);
  const [api, peer] = [`127.0.0.1:${ports?.http}`, `127.0.0.1:${ports?.peer}`];
  const config = `
    api_addr = "https://${api}"
    cluster_addr = "https://${peer}"
    storage "raft" { path = ".", performance_multiplier = 1 }
    listener "tcp" { address = "${api}", cluster_address = "${peer}", tls_cert_file = "tls.pem", tls_key_file = "tls.key" }
    audit "file" "file" { options { file_path = "audit.log" } }`;
  mkdirSync(cwd);
  for (const [name, text] of Object.entries({ 'config.hcl': config, 'tls.pem': certificate, 'tls.key': privateKey }))
    writeFileSync(join(cwd, name), text);
  const bao = join(clientInstallDirectory, openBaoInstallation.name, 'bin', 'bao');
  const child = spawn(bao, ['server', '-config=config.hcl'], { cwd, stdio: 'ignore' });
  const exited = once(child, 'exit');
  cleanups.push(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  const endpoint = { address: `https://${api}`, caFile: join(cwd, 'tls.pem'), withinMs: timeoutMs };
  await waitForHealth(endpoint, 501);
  const shares = { secret_shares: 1, secret_threshold: 1 };
  const { body } = await sendAdminRequest({ ...endpoint, method: 'PUT', path: 'sys/init', body: shares });
  await sendAdminRequest({ ...endpoint, method: 'PUT', path: 'sys/unseal', body: { key: String(body['keys']) } });
  await waitForHealth(endpoint, 200);
  return { ...endpoint, token: String(body['root_token']) };
}

async function waitForHealth(endpoint: Omit<Server, 'token'>, status: number): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (performance.now() < deadline) {
    const response = await sendAdminRequest({ ...endpoint, method: 'GET', path: 'sys/health' }).catch(() => undefined);
    if (response?.status === status) return;
    await setTimeout(100);
  }
  throw new Error(`OpenBao's health check did not return ${status} in ${timeoutMs / 1000} s`);
}
