import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type AgentConfig, parseAgentConfig } from '@lockstep/agent/config/agent-config';
import { Agent } from '@lockstep/agent/daemon/agent';
import { parseEnvFile } from '@lockstep/agent/format/env-file';
import { openAgentContext } from '@lockstep/agent/workload/context';
import type { Log } from '@lockstep/agent/workload/item-health';
import type { ClientOptions } from '@lockstep/client/client';
import {
  type AgentLogin,
  createRecord,
  recordSvid,
  type SimulatedAgent,
  type WorkloadRecord,
} from './simulated-agent.ts';

export interface EnrolledAgent extends SimulatedAgent {
  readonly stop: () => Promise<void>;
}

/** Fails for version 0 of the common secret. */
const reload = ['sh', '-c', '! grep -qsx COMMON_VERSION=0 "$LOCKSTEP_DIRECTORY/env"'];

/** Starts the whole agent of an enrolled host in a new folder below `parent`. Its records follow the files that it writes. */
export function startEnrolledAgent(connection: ClientOptions, login: AgentLogin, parent: string): EnrolledAgent {
  const config = writeConfig(join(parent, login.name), login);
  const records = new Map(config.services.map(({ name }) => [name, createRecord()]));
  const hostRecord = createRecord();
  let reports: ReturnType<Agent['listServiceReports']> | undefined;
  const log: Log = (level, message, { workload = '' } = {}) => {
    reports = undefined;
    const record = records.get(workload) ?? hostRecord;
    record.failureCount += Number(level === 'warn');
    record.error = level === 'warn' ? message : undefined;
    if (message === 'wrote the files') readFiles(join(config.directory, workload), record);
  };
  // `startAgent` would hide the context, which counts the subscriptions.
  const context = openAgentContext({ connection, now: Date.now, log, hostName: login.name });
  const agent = new Agent(context, config, 'bench', () => Promise.resolve());
  // An agent inspects its files each second for its report. For a whole fleet, that would take the nodes' cores. So once all
  // services are ready, the report is computed again only after a log line.
  const listReports = agent.listServiceReports.bind(agent);
  agent.listServiceReports = () => (reports = reports?.every(({ ready }) => ready) === true ? reports : listReports());
  const listExpiries: SimulatedAgent['listExpiries'] = () => {
    const status = agent.status();
    return [status, ...status.workloads].flatMap(({ items }) => items.map(({ expiresMs }) => expiresMs));
  };
  return { context, records: [hostRecord, ...records.values()], listExpiries, stop: () => agent.stop() };
}

function writeConfig(folder: string, { name, roleId, secretId, services = [], reloads = 0 }: AgentLogin): AgentConfig {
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
      hasTokenFile: true,
      reload: index < reloads ? reload : undefined,
    })),
  };
}

function readFiles(directory: string, record: WorkloadRecord): void {
  const read = (name: string): string =>
    existsSync(join(directory, name)) ? readFileSync(join(directory, name), 'utf8') : '';
  // The agent writes this file only when it has all of the service's secrets.
  const variables = new Map(parseEnvFile(read('env')));
  record.secretVersion = Number(variables.get('COMMON_VERSION') ?? 0);
  record.hasLease = variables.has('DB_PASSWORD');
  const chainPem = read('svid.pem');
  if (chainPem === '' || chainPem === record.chainPem) return;
  recordSvid(record, { chainPem, expiresMs: new X509Certificate(chainPem).validToDate.getTime() }, read('bundle.pem'));
}
