import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentConfig } from '@lockstep/agent/config/agent-config';
import { startAgent } from '@lockstep/agent/daemon/agent';
import type { Log } from '@lockstep/agent/workload/item-health';
import type { ClientOptions } from '@lockstep/client/client';
import { parseEnvFile } from '@lockstep/service/env-file/parse';
import { type FleetHost, HostRecord, recordSvid, type ServiceRecord } from './service-record.ts';

export interface AgentLogin {
  readonly name: string;
  readonly roleId: string;
  readonly secretId: string;
  readonly services: readonly string[];
  /** How many of the services have a reload command. */
  readonly reloads?: number;
  readonly refreshIntervalMs?: number | undefined;
}

/** Fails for version 0 of the common secret. */
const reload = ['sh', '-c', '! grep -qsx COMMON_VERSION=0 "$LOCKSTEP_DIRECTORY/env"'];

/**
 * Starts the whole agent of an enrolled host in a new folder below `parent`.
 * Its record follows the files that it writes.
 */
export async function startEnrolledAgent(
  connection: ClientOptions,
  login: AgentLogin,
  parent: string,
): Promise<FleetHost> {
  const config = buildAgentConfig(parent, login);
  mkdirSync(config.directory);
  const record = new HostRecord(login.services);
  const log: Log = (level, message, { workload = '' } = {}) => {
    record.log(level, message);
    if (message === 'wrote the files') readFiles(join(config.directory, workload), record.getService(workload));
  };
  const agent = await startAgent(config, { connection, now: Date.now, log, hostName: login.name, version: 'bench' });
  return { record, agent };
}

/** Configures a host with a directory below `parent`. The parser would run getent for each service. */
export function buildAgentConfig(parent: string, login: AgentLogin): AgentConfig {
  const { name, roleId, secretId, services, reloads = 0, refreshIntervalMs } = login;
  return {
    host: name,
    addresses: undefined,
    fallbackAddresses: undefined,
    caFile: undefined,
    namespace: undefined,
    metrics: undefined,
    directory: join(parent, name),
    stateDirectory: join(parent, name, '.agent'),
    refreshIntervalMs,
    login: { method: 'approle', roleId: () => roleId, secretId: () => secretId },
    loginKey: name,
    workloads: [],
    services: services.map((service, index) => ({
      name: service,
      service,
      access: { kind: 'agent' },
      reload: index < reloads ? reload : undefined,
    })),
  };
}

function readFiles(directory: string, record: ServiceRecord): void {
  const read = (name: string): string =>
    existsSync(join(directory, name)) ? readFileSync(join(directory, name), 'utf8') : '';
  // The agent writes this file only when it has all of the service's secrets.
  const variables = new Map(parseEnvFile(read('env')).variables);
  record.secretVersion = Number(variables.get('COMMON_VERSION') ?? 0);
  record.hasLease = variables.has('DB_PASSWORD');
  const chainPem = read('svid.pem');
  if (chainPem === '') return;
  const leaf = new X509Certificate(chainPem);
  assert(leaf.checkPrivateKey(createPrivateKey(read('svid.key'))), `${directory} has the key of another SVID`);
  const expiresMs = leaf.validToDate.getTime();
  recordSvid(record, { serialNumber: leaf.serialNumber, expiresMs, bundle: read('bundle.pem') });
}
