import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { NodeId } from '@lockstep/contract/ids';
import { computeKeyPin } from '@lockstep/core/peers/peer-pin';
import type { PeerAddress } from '@lockstep/core/peers/peers';
import type { PeerTls } from '@lockstep/core/peers/pinned-credentials';
import { createDevCa } from '@lockstep/dev-cluster/node-certificates';
import { pause } from '@lockstep/test/support/wait';
import { BenchProcess } from './child.ts';
import type { BenchNodeStats } from './protocol.ts';

/** Configuration passed to a node process as a JSON file. */
export interface BenchNodeConfig {
  readonly id: number;
  readonly directory: string;
  readonly clusterId: string;
  /** Peer port, or 0 for any free port. */
  readonly port: number;
  readonly pins: readonly (readonly [node: number, pin: string])[];
  readonly tls: PeerTls;
  readonly snapshotBytes: number;
}

export interface RaftClusterOptions {
  readonly directory: string;
  readonly nodes: number;
  readonly snapshotBytes: number;
}

/** Timeout for the nodes to agree on a leader and apply its log. */
const settledMsMax = 60_000;
const settledPollMs = 20;

export interface BenchClusterMember {
  readonly id: number;
  child: BenchProcess;
  port: number;
}

/** A cluster of local benchmark node processes, numbered from 1. */
export class RaftCluster {
  readonly members: BenchClusterMember[] = [];
  readonly #plans: readonly BenchNodeConfig[];

  static async start(clusterOptions: RaftClusterOptions): Promise<RaftCluster> {
    const cluster = new RaftCluster(await buildNodeConfigs(clusterOptions));
    for (const plan of cluster.#plans) {
      const child = openChild(plan);
      cluster.members.push({ id: plan.id, child, port: await getPeerPort(child) });
    }
    for (const { child } of cluster.members) await child.request({ kind: 'start', members: cluster.#addresses() });
    await cluster.member(1).child.request({ kind: 'campaign' });
    await cluster.waitUntilSettled();
    return cluster;
  }

  private constructor(plans: readonly BenchNodeConfig[]) {
    this.#plans = plans;
  }

  member(id: number): BenchClusterMember {
    const member = this.members[id - 1];
    if (member === undefined) throw new Error(`there is no node ${id}`);
    return member;
  }

  others(excluded: BenchClusterMember): readonly BenchClusterMember[] {
    return this.members.filter((member) => member !== excluded);
  }

  usages(members: readonly BenchClusterMember[] = this.members): Promise<BenchNodeStats[]> {
    return Promise.all(members.map(({ child }) => child.usage()));
  }

  /** Waits until all `members` agree on a leader and have applied its whole log. Returns the leader. */
  async waitUntilSettled(members: readonly BenchClusterMember[] = this.members): Promise<BenchClusterMember> {
    const untilMs = performance.now() + settledMsMax;
    while (performance.now() < untilMs) {
      const usages = await this.usages(members);
      const at = usages.findIndex(({ role }) => role === 'leader');
      const leader = members[at];
      const isSame = ({ leader: id, appliedIndex }: BenchNodeStats): boolean =>
        id === leader?.id && appliedIndex === usages[at]?.lastIndex;
      if (leader !== undefined && usages.every(isSame)) return leader;
      await pause(settledPollMs);
    }
    throw new Error(`the nodes did not agree on a leader and its log in ${settledMsMax} ms`);
  }

  /** Kills a node with SIGKILL. */
  async kill(member: BenchClusterMember): Promise<void> {
    await member.child.kill();
  }

  async restart(member: BenchClusterMember): Promise<void> {
    const plan = this.#plans[member.id - 1];
    if (plan === undefined) throw new Error(`there is no node ${member.id}`);
    member.child = openChild({ ...plan, port: member.port });
    await member.child.request({ kind: 'start', members: this.#addresses() });
  }

  /** Throws unless all nodes have applied the same entries. */
  async requireEqualStates(): Promise<void> {
    await this.waitUntilSettled();
    const states = (await this.usages()).map(
      ({ appliedIndex, transactions, digest }) => `${appliedIndex} ${transactions} ${digest}`,
    );
    if (new Set(states).size !== 1) throw new Error(`the states differ: ${states.join('; ')}`);
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map(({ child }) => child.request({ kind: 'stop' }).catch(() => undefined)));
    await Promise.all(this.members.map(({ child }) => child.kill()));
  }

  #addresses(): readonly PeerAddress[] {
    const pins = new Map(this.#plans[0]?.pins);
    return this.members.map(({ id, port }) => ({
      node: NodeId(id),
      address: `127.0.0.1:${port}`,
      pin: pins.get(id) ?? '',
    }));
  }
}

async function buildNodeConfigs({
  directory,
  nodes,
  snapshotBytes,
}: RaftClusterOptions): Promise<readonly BenchNodeConfig[]> {
  const ca = await createDevCa({ nowMs: Date.now() });
  const clusterId = randomBytes(16).toString('hex');
  const issued: { id: number; certPem: string; keyPem: string }[] = [];
  for (let id = 1; id <= nodes; id++) {
    const { certificatePem, privateKeyPem } = await ca.issue({ name: `node-${id}`, host: '127.0.0.1' });
    issued.push({ id, certPem: certificatePem, keyPem: privateKeyPem });
  }
  const pins = issued.map(({ id, certPem }) => [id, computeKeyPin(certPem)] as const);
  return issued.map(({ id, certPem, keyPem }) => ({
    id,
    directory: join(directory, `node-${id}`),
    clusterId,
    port: 0,
    pins,
    tls: { certPem, keyPem },
    snapshotBytes,
  }));
}

function openChild(plan: BenchNodeConfig): BenchProcess {
  mkdirSync(plan.directory, { recursive: true, mode: 0o700 });
  const file = join(plan.directory, 'plan.json');
  writeFileSync(file, JSON.stringify(plan), { mode: 0o600 });
  return new BenchProcess(`node-${plan.id}`, './node/main.ts', [file]);
}

export async function getPeerPort(child: BenchProcess): Promise<number> {
  const response: { readonly port: number } = JSON.parse(JSON.stringify(await child.request({ kind: 'address' })));
  return response.port;
}
