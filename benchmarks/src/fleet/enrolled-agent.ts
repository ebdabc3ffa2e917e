import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type AgentConfig, parseAgentConfig } from '@lockstep/agent/config/agent-config';
import { startAgent } from '@lockstep/agent/daemon/agent';
import { parseEnvFile } from '@lockstep/service/env-file';
import type { Log } from '@lockstep/agent/workload/item-health';
import type { ClientOptions } from '@lockstep/client/client';

export interface AgentLogin {
  readonly name: string;
  readonly roleId: string;
  readonly secretId: string;
  readonly services: readonly string[];
  /** How many of the services have a reload command. */
  readonly reloads?: number;
}

/** What a service has received. */
export interface ServiceRecord {
  /** `bundle` is the trust bundle in PEM at the SVID's arrival. `expiresMs` is in milliseconds since the Unix epoch. */
  svid?: { readonly chainPem: string; readonly expiresMs: number; readonly bundle: string };
  svidCount: number;
  /** The number of SVIDs that arrived after their predecessor had expired. */
  lapseCount: number;
  secretVersion?: number;
  hasLease?: boolean;
  failureCount: number;
  /** The last error, until the service has recovered from it. */
  error?: string | undefined;
}

export interface EnrolledAgent {
  /** The first record has the errors of the host itself. */
  readonly records: readonly ServiceRecord[];
  /** Returns the expiry of each SVID, lease and token, in milliseconds since the Unix epoch. */
  readonly listExpiries: () => readonly (number | undefined)[];
  readonly stop: () => Promise<void>;
}

const createRecord = (): ServiceRecord => ({ svidCount: 0, lapseCount: 0, failureCount: 0 });

/** Fails for version 0 of the common secret. */
const reload = ['sh', '-c', '! grep -qsx COMMON_VERSION=0 "$LOCKSTEP_DIRECTORY/env"'];

/**
 * Starts the whole agent of an enrolled host in a new folder below `parent`.
 * Its records follow the files that it writes.
 */
export async function startEnrolledAgent(
  connection: ClientOptions,
  login: AgentLogin,
  parent: string,
): Promise<EnrolledAgent> {
  const config = writeConfig(join(parent, login.name), login);
  const records = new Map(config.services.map(({ name }) => [name, createRecord()]));
  const hostRecord = createRecord();
  const log: Log = (level, message, { workload = '' } = {}) => {
    const record = records.get(workload) ?? hostRecord;
    record.failureCount += Number(level === 'warn');
    record.error = level === 'warn' ? message : undefined;
    if (message === 'wrote the files') readFiles(join(config.directory, workload), record);
  };
  const agent = await startAgent(config, { connection, now: Date.now, log, hostName: login.name, version: 'bench' });
  const listExpiries: EnrolledAgent['listExpiries'] = () => {
    const status = agent.status();
    return [status, ...status.workloads].flatMap(({ items }) => items.map(({ expiresMs }) => expiresMs));
  };
  return { records: [hostRecord, ...records.values()], listExpiries, stop: () => agent.stop() };
}

function writeConfig(folder: string, { name, roleId, secretId, services, reloads = 0 }: AgentLogin): AgentConfig {
  mkdirSync(join(folder, 'run'), { recursive: true });
  writeFileSync(join(folder, 'secret-id'), secretId, { mode: 0o600 });
  const login = { method: 'approle', role_id: roleId, secret_id_file: 'secret-id' };
  const text = JSON.stringify({ host: name, directory: 'run', login, services: [] });
  return {
    ...parseAgentConfig(text, join(folder, 'agent.yaml')),
    // The parser would run getent for each service.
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
  if (chainPem === '' || chainPem === record.svid?.chainPem) return;
  record.lapseCount += Number((record.svid?.expiresMs ?? Infinity) < Date.now());
  record.svidCount += 1;
  record.svid = {
    chainPem,
    expiresMs: new X509Certificate(chainPem).validToDate.getTime(),
    bundle: read('bundle.pem'),
  };
}
