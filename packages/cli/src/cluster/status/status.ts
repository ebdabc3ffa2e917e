import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { getObjectField } from '@lockstep/contract/json';
import { createApiClient } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { command, type SessionFactory, type CommandSession } from '../../program/command.ts';
import { describeStateRemedy } from '../doctor/node.ts';
import { remoteErrorExitCode, CliConnectionError, CliError } from '../../program/failure.ts';
import { formatJson, printField, type TableRow, formatTable } from '../../program/output.ts';
import {
  acceptNodeCertificate,
  createNodeCertificateOption,
  type NodeCertificateOptions,
} from '../seal/node-certificate.ts';
import { listUnhealthyMembers } from '../members/unhealthy-members.ts';
import type { Terminal } from '../../program/terminal.ts';
import { isSameAddress } from '../../connection/token-source.ts';
import { createWaitOption, Wait, type WaitOptions } from '../../program/wait.ts';
import { waitForCaFile } from '../../connection/wait-for-ca-file.ts';
import { statusRows, rethrowAsLocalFailure } from './seal-status.ts';

/** Builds the `lockstep status` command. */
export function buildStatusCommand(connect: SessionFactory, terminal: Terminal): Command {
  return command('status', "show the node's seal status and leader; exits with 2 if it is sealed or corrupt", [
    'lockstep status',
    'lockstep status --format=json',
    'lockstep status --wait=2m',
  ])
    .setProperties({ isSingleRequest: true, isPinned: true })
    .option('--field <name>', 'print only this field of the JSON output')
    .addOption(createWaitOption('the node serves reads and writes; exit with 2 if it does not'))
    .addOption(createNodeCertificateOption())
    .action(async (options: WaitOptions & NodeCertificateOptions & { readonly field?: string }, self: Command) => {
      const { field } = options;
      const wait = await waitForCaFile(self, terminal);
      const first = acceptNodeCertificate(connect(self), options);
      if (options.wait !== undefined) await waitUntilServing(first, wait).catch(rethrowAsLocalFailure);
      const { session, data } = await readSealStatus(first).catch(rethrowAsLocalFailure);
      const leader = data['sealed'] === false ? await fetchLeader(session) : {};
      const health = await fetchHealth(session, leader);
      if (field !== undefined) printField(session.terminal, { ...data, ...leader, ...health }, field);
      else if (session.format === 'json') session.terminal.print(formatJson({ ...data, ...leader, ...health }));
      else session.terminal.print(formatTable([...statusRows(data, leader), ...healthRows(health)]));
      if (data['sealed'] !== false || health.state === 'corrupt') session.exitWith(remoteErrorExitCode);
    });
}

async function waitUntilServing({ api, exitWith }: CommandSession, wait: Wait): Promise<void> {
  const health = await wait.read(api, (node) => node.call('read', 'sys/health', { standbyok: true }), findObstacle);
  if (findObstacle(health) !== undefined) exitWith(remoteErrorExitCode);
}

function findObstacle({ status: code, data = {} }: NodeResponse): string | undefined {
  if (data['membership_status'] === 'waiting') return 'the node has not joined a cluster';
  if (data['state'] === 'corrupt') return `the node's state is corrupt: ${describeStateRemedy(data)}`;
  if (data['initialized'] === false) return 'the node is not initialized';
  if (data['sealed'] === true) return 'the node is sealed';
  if (data['disk'] === 'full' || data['disk'] === 'exhausted') return "the node's disk is full";
  if (data['ha_connection_healthy'] === false) return 'the node has no leader, or has not caught up with it';
  if (code !== 200) return `the node's health check has status ${code}`;
  return data['first_start_pending'] === true
    ? 'the node has not confirmed that the cluster file is applied'
    : undefined;
}

/**
 * Asks the first node, even if it is sealed. If that node cannot be reached, asks another, and returns a session for
 * it.
 */
async function readSealStatus(first: CommandSession): Promise<{ session: CommandSession; data: JsonObject }> {
  const read = async (address: string) => {
    const session = { ...first, api: first.api.atMember(address) };
    return { session, data: (await session.api.call('read', 'sys/seal-status')).data ?? {} };
  };
  const { api, settings } = first;
  return await read(api.address).catch(async (error: unknown) => {
    if (!(error instanceof CliConnectionError)) throw error;
    const other = await createApiClient({ ...settings, isPinned: false }).selectAddress();
    if (isSameAddress(other, api.address)) throw error;
    api.warn(`${api.address} cannot be reached, so this is the status of ${other}.`);
    return await read(other);
  });
}

/** Reads `sys/leader`. A failure yields an empty address, so that the rest of the status is still printed. */
async function fetchLeader({ api }: CommandSession): Promise<JsonObject> {
  try {
    return (await api.call('read', 'sys/leader')).data ?? {};
  } catch (error) {
    if (error instanceof CliError) return { leader_address: '' };
    throw error;
  }
}

/** The fields that `status` adds to Vault's. A field that could not be read is absent. */
interface HealthSummary {
  readonly disk?: string;
  /** Present only if the state is corrupt. */
  readonly state?: 'corrupt';
  readonly state_remedy?: string;
  readonly failure_tolerance?: number;
  readonly unhealthy_members?: readonly string[];
}

/**
 * Reads the condition of the node's disk and state and, if the token may list the members, the cluster's failure
 * tolerance.
 */
async function fetchHealth({ api }: CommandSession, leader: JsonObject): Promise<HealthSummary> {
  const root = api.inNamespace('/');
  const read = async (path: string, query?: JsonObject): Promise<JsonObject> => {
    try {
      return (await root.call('read', path, query)).data ?? {};
    } catch (error) {
      if (error instanceof CliError) return {};
      throw error;
    }
  };
  const health = await read('sys/health', { standbyok: true });
  if (health['state'] === 'corrupt') return { state: 'corrupt', state_remedy: describeStateRemedy(health) };
  if (typeof leader['leader_address'] !== 'string' || leader['leader_address'] === '') return {};
  const { disk } = health;
  const members = api.hasToken ? await read('sys/cluster/members') : {};
  const left = getObjectField(members, 'quorum')?.['failures_left'];
  return {
    ...(typeof disk === 'string' && { disk }),
    ...(typeof left === 'number' && { failure_tolerance: left, unhealthy_members: listUnhealthyMembers(members) }),
  };
}

function healthRows(health: HealthSummary): readonly TableRow[] {
  const { disk = 'ok', failure_tolerance: left, unhealthy_members: unhealthy = [] } = health;
  const rows: TableRow[] = disk === 'ok' ? [] : [['Disk Space', disk]];
  if (health.state === 'corrupt') rows.push(['State', `corrupt: ${health.state_remedy}`]);
  if (left !== undefined)
    rows.push(['Failure Tolerance', left > 0 ? left : '0 (the cluster cannot lose another node)']);
  return [...rows, ...unhealthy.map((reason): TableRow => ['Unhealthy Member', reason])];
}
