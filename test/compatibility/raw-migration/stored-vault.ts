import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { nextBasePort, pickPorts } from '@lockstep/dev-cluster/free-ports';
import { waitUntil } from '../../support/real-node.fixture.ts';

export interface StoredVault {
  readonly address: string;
  readonly rootToken: string;
  readonly version: string;
  /** Kills the server and deletes its data. Can be called again. */
  readonly stop: () => Promise<void>;
}

/** Starts an unsealed Vault or OpenBao server with Raft storage and `sys/raw`. */
export async function startStoredVault(program: string): Promise<StoredVault> {
  const home = mkdtempSync(join(tmpdir(), 'lockstep-stored-vault-'));
  const [api, cluster] = (await pickPorts(2, nextBasePort())).map(({ http }) => `127.0.0.1:${http}`);
  const address = `http://${api}`;
  const config = {
    raw_storage_endpoint: true,
    disable_mlock: true,
    api_addr: address,
    cluster_addr: `https://${cluster}`,
    storage: { raft: { path: home, performance_multiplier: '1' } },
    listener: [{ tcp: { address: api, cluster_address: cluster, tls_disable: true } }],
  };
  writeFileSync(join(home, 'config.json'), JSON.stringify(config));
  const env = { PATH: process.env['PATH'], HOME: home, AWS_EC2_METADATA_DISABLED: 'true' };
  const child = spawn(program, ['server', '-config', join(home, 'config.json')], { stdio: 'ignore', env });
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
    rmSync(home, { recursive: true, force: true });
  };
  const call = (method: string, path: string, body?: { readonly [name: string]: unknown }) =>
    sendAdminRequest({ address, caFile: '', method, path, withinMs: 60_000, ...(body && { body }) });
  try {
    await waitUntil(() => call('GET', 'sys/seal-status').then(Boolean, () => false));
    const { body } = await call('POST', 'sys/init', { secret_shares: 1, secret_threshold: 1 });
    const { body: status } = await call('POST', 'sys/unseal', { key: String(body['keys']) });
    await waitUntil(async () => (await call('GET', 'sys/health')).status === 200);
    return { address, rootToken: String(body['root_token']), version: String(status['version']), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
