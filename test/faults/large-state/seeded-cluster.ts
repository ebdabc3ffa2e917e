import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type NodePorts, reservePorts } from '../../support/cluster/ports.ts';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../support/cluster/test-node.ts';
import { pollUntil } from '../../support/wait.ts';
import {
  corruptFirstSecret,
  formatSeededPath,
  scanSeededRecords,
  seededMountPath,
  type SeededRecords,
  type SeedOptions,
  seedState,
} from './seeded-state.ts';

export const MiB: number = 1024 * 1024;

/** The smallest permitted reserve, and an election timeout that other programs on a busy machine do not cause. */
export const smallClusterSettings: JsonFields = {
  disk: { stop_free_bytes: 64 * MiB },
  raft: { election_timeout_ms: 3_000 },
};

export interface SeededCluster {
  readonly cluster: TestCluster;
  readonly records: SeededRecords;
  /** Time limit of a wait whose duration grows with the state. It only detects hangs. */
  readonly timeoutMs: number;
}

/** What a later run needs, besides the files, to start the first node again. */
interface Seed {
  readonly ports: NodePorts;
  readonly rootToken: string;
  readonly records: SeededRecords;
}

const cliProgram = join(import.meta.dirname, '../../../scripts/bundle/cli.cjs');

/**
 * Starts the first node of an empty cluster with a seeded state.
 *
 * @param cache - A folder that keeps the seeded data directory between runs.
 */
export async function seedCluster(cluster: TestCluster, options: SeedOptions, cache?: string): Promise<SeededCluster> {
  const kept = cache === undefined ? undefined : join(cache, `${options.stateBytes / MiB}-mib`);
  const isCached = kept !== undefined && existsSync(join(kept, 'seed.json'));
  const records = isCached ? await loadSeed(cluster, kept) : await createSeed(cluster, options, kept);
  const seeded = { cluster, records, timeoutMs: 120_000 + (options.stateBytes / MiB) * 500 };
  await cluster.open();
  await waitUntilCaughtUp(seeded, cluster.first);
  return seeded;
}

async function createSeed(cluster: TestCluster, options: SeedOptions, kept?: string): Promise<SeededRecords> {
  const ports = await reservePorts();
  const node = await cluster.bootstrap('node-1', { ports });
  await node.data('POST', `sys/mounts/${seededMountPath}`, { type: 'kv', options: { version: '2' } });
  await node.stop();
  const sealKeyFile = join(cluster.directory, 'seal.key');
  const records = await seedState({ dataDirectory: node.dataDirectory, sealKeyFile }, options);
  if (kept === undefined) return records;
  rmSync(kept, { recursive: true, force: true });
  cpSync(node.dataDirectory, join(kept, 'data'), { recursive: true });
  cpSync(sealKeyFile, join(kept, 'seal.key'));
  const seed: Seed = { ports, rootToken: cluster.rootToken, records };
  writeFileSync(join(kept, 'seed.json'), JSON.stringify(seed));
  return records;
}

async function loadSeed(cluster: TestCluster, kept: string): Promise<SeededRecords> {
  const { ports, rootToken, records }: Seed = JSON.parse(readFileSync(join(kept, 'seed.json'), 'utf8'));
  const node = await cluster.createNode('node-1', { ports });
  cpSync(join(kept, 'data'), node.dataDirectory, { recursive: true });
  cpSync(join(kept, 'seal.key'), join(cluster.directory, 'seal.key'));
  cluster.rootToken = rootToken;
  return records;
}

/** Starts a new node with an invitation, without waiting for it. */
export async function invite({ cluster }: SeededCluster, node: TestNode): Promise<void> {
  const { token } = await (await cluster.waitForLeader()).data('POST', 'sys/cluster/invite', {});
  await node.startWithToken(String(token));
}

/** Waits until an invited node has caught up, and makes it a voter. */
export async function promote(seeded: SeededCluster, node: TestNode): Promise<void> {
  await waitUntilCaughtUp(seeded, node);
  await node.waitUntilVoter(await seeded.cluster.waitForLeader());
}

/** Runs `lockstep` against a node. Rejects with the command's error output if it fails. */
export async function runCli({ timeoutMs }: SeededCluster, node: TestNode, ...args: readonly string[]): Promise<void> {
  const env = {
    ...process.env,
    LOCKSTEP_ADDR: node.http,
    LOCKSTEP_CACERT: node.caFile,
    LOCKSTEP_TOKEN: node.rootToken,
  };
  await promisify(execFile)(process.execPath, [cliProgram, ...args], { env, timeout: 3 * timeoutMs });
}

export async function readMetric(node: TestNode, name: string): Promise<number> {
  const pattern = new RegExp(`^${name} (\\S+)$`, 'm');
  return Number((await node.until(name, async () => pattern.exec((await node.call('GET', 'sys/metrics')).text)))[1]);
}

/** Waits until the node returns a seeded secret. The read is linearizable, so the node has then caught up. */
export async function waitUntilCaughtUp(seeded: SeededCluster, node: TestNode): Promise<void> {
  await waitForTransfer(seeded, `${node.name} to serve`, async () => (await readFirstSecret(node)) === 200);
}

/** Like `waitUntil`, with a deadline that grows with the state. Throws as soon as any node exits. */
export async function waitForTransfer(
  { cluster, timeoutMs }: SeededCluster,
  subject: string,
  condition: () => boolean | Promise<boolean>,
  intervalMs = 100,
): Promise<void> {
  const check = async (): Promise<boolean> => {
    requireNoExit(cluster);
    return await condition();
  };
  assert(await pollUntil(timeoutMs, check, intervalMs), `waited ${Math.round(timeoutMs / 1_000)} s for ${subject}`);
}

export function requireNoExit({ nodes }: TestCluster): void {
  for (const { name, exits } of nodes) assert(exits.length === 0, `${name} exited with ${exits[0]}`);
}

/** Throws unless a stopped node has exactly the seeded records. */
export async function requireSeededRecords({ records }: SeededCluster, node: TestNode): Promise<void> {
  assert.deepEqual(await scanSeededRecords(node.dataDirectory, records.mount), records);
}

/** Corrupts a stopped node's state, starts the node, and reads the corrupt record until the node reports it. */
export async function startCorrupted(seeded: SeededCluster, node: TestNode): Promise<void> {
  await corruptFirstSecret(node.dataDirectory, seeded.records.mount);
  const from = node.logged.length;
  await node.open();
  await waitForTransfer(seeded, `${node.name} to detect the corruption`, async () => {
    await readFirstSecret(node);
    return node.logged.includes('"event":"state-corrupt"', from);
  });
}

export function printLogTails({ nodes }: TestCluster): void {
  for (const { name, logged } of nodes) console.error(`${name}:\n${logged.slice(-3_000)}`);
}

async function readFirstSecret(node: TestNode): Promise<number | undefined> {
  const path = `${seededMountPath}/data/${formatSeededPath(0)}`;
  return (await node.call('GET', path, { withinMs: 10_000 }).catch(() => undefined))?.status;
}
