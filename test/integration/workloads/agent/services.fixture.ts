import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { WorkloadStatus } from '@lockstep/agent/workload/options';
import type { JsonObject } from '@lockstep/client';
import { parse as parseYaml } from 'yaml';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { docCommandEnv } from '../../../docs/page-commands.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { HostMachine } from '../hosts/enrolled-host.fixture.ts';
import { enablePki } from './agent.fixture.ts';
import { SecretsCluster } from './secrets-cluster.fixture.ts';

/**
 * Starts a cluster in which the group `shop` may give its services `secret/shop/…`, `database/creds/…` and
 * `pki/issue/web`.
 */
export async function startServiceCluster(): Promise<SecretsCluster> {
  const cluster = await SecretsCluster.start();
  const policy = `path "secret/data/shop/*" { capabilities = ["read"] }
    path "flat/*" { capabilities = ["read"] }
    path "sys/services/*" { capabilities = ["read"] }
    path "database/creds/*" { capabilities = ["read"] }
    path "pki/+/web" { capabilities = ["update"] }`;
  await enablePki(cluster, 'pki');
  await cluster.write('sys/mounts/spiffe', { type: 'spiffe' });
  await cluster.write('spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  await cluster.write('sys/auth/spiffe', { type: 'spiffe' });
  await cluster.write('auth/spiffe/config', {
    trust_domain: 'example.org',
    profile: 'local',
    mount: 'spiffe',
    audience: 'lockstep',
  });
  await cluster.write('sys/policies/acl/shop', { policy });
  await cluster.write('identity/group', { name: 'shop', policies: ['shop'] });
  await cluster.write('secret/data/shop/api', { data: { key: 'hunter2', url: 'a b' } });
  return cluster;
}

/** Writes a service that belongs to `shop`, and by default runs on the host group `web`. */
export async function declareService(node: TestNode, name: string, definition: JsonObject = {}): Promise<void> {
  const body = { owner: 'shop', runs_on: { hosts: 'web' }, ...definition };
  const { status, text } = await node.call('POST', `sys/services/${name}`, { body });
  if (status >= 300) throw new Error(text);
}

/** Replaces top-level keys in the file of an enrolled machine's agent. */
export function configureAgent({ configFile }: HostMachine, settings: JsonObject): void {
  writeFileSync(configFile, JSON.stringify({ ...parseYaml(readFileSync(configFile, 'utf8')), ...settings }));
}

/** Enrolls a host, and starts its agent. */
export async function startHost(
  node: TestNode,
  name: string,
  settings: JsonObject,
  group = 'web',
): Promise<HostMachine> {
  const machine = await HostMachine.enrollIn(node, group, name);
  configureAgent(machine, settings);
  await machine.startAgent();
  return machine;
}

/** Runs a subcommand of `lockstep agent`, such as `status`, for a machine. */
export function runAgentCommand(
  { configFile }: HostMachine,
  line: string,
): Promise<{ readonly code: unknown; readonly out: string }> {
  return runProgram(['agent', '-config', configFile, ...line.split(' ')], {});
}

/** Runs a command of `lockstep` with a node's root token. */
export function runLockstep({ http, caFile, rootToken }: TestNode, line: string): ReturnType<typeof runAgentCommand> {
  return runProgram(line.split(' '), { LOCKSTEP_ADDR: http, LOCKSTEP_CACERT: caFile, LOCKSTEP_TOKEN: rootToken });
}

function runProgram(words: readonly string[], env: NodeJS.ProcessEnv): ReturnType<typeof runAgentCommand> {
  const args = [join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...words];
  return new Promise((resolve) => {
    execFile(process.execPath, args, { env: { ...docCommandEnv, ...env } }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, out: out + err }),
    );
  });
}

export const isReady = (status: WorkloadStatus): boolean => status.isReady;

export const getDefinitionError = ({ items }: WorkloadStatus): string =>
  items.find(({ name }) => name === 'definition')?.error ?? '';

/** Returns the first status of a service that meets `condition`. A failure has the last status and the agent's log. */
export async function waitForService(
  machine: HostMachine,
  service: string,
  condition: (status: WorkloadStatus) => boolean,
): Promise<WorkloadStatus> {
  const find = (): WorkloadStatus | undefined => machine.agent?.status().workloads.find(({ name }) => name === service);
  const check = (status = find()): WorkloadStatus | false => status !== undefined && condition(status) && status;
  return await waitUntil(check).catch((error: unknown) => {
    throw new Error(`${String(error)}: ${JSON.stringify(find())}\n${machine.logged.join('\n')}`);
  });
}
