import type { NodeOptions } from '@lockstep/core/node-options';
import type { MembershipOutcome, MembershipRequest } from '@lockstep/core/port';
import type { Member } from '@lockstep/core/raft/types';
import { observeRaftInstances } from '../check/observe-core.ts';
import type { ReadResult, WriteResult } from '../servers.ts';
import { SimulatedCluster, getFaultAndLoadConfig } from '../simulate.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { withoutFaults, type FaultAndLoadConfig } from '../swarm.ts';

/** Holds the result of a request once it completes. */
export interface PendingResult<Result> {
  readonly result: Result | undefined;
}

/** A simulated cluster with scripted faults only. All invariants are checked, as in a random run. */
export class ScenarioHarness {
  readonly cluster: SimulatedCluster;
  readonly #unobserve: () => void;
  #attempts = 0;

  constructor(nodes: number, swarm: Partial<FaultAndLoadConfig> = {}, nodeOptions: Partial<NodeOptions> = {}) {
    this.cluster = new SimulatedCluster({
      seed: nodes,
      swarm: { ...createFaultFreeConfig(nodes), ...swarm },
      nodeOptions,
    });
    this.#unobserve = observeRaftInstances(this.cluster.observer);
    this.cluster.start();
  }

  [Symbol.dispose](): void {
    this.#unobserve();
  }

  get nodes(): readonly SimulatedNode[] {
    return this.cluster.nodes;
  }

  get nowMs(): number {
    return this.cluster.scheduler.nowMs;
  }

  node(id: number): SimulatedNode {
    const node = this.cluster.nodes[id - 1];
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  advance(ms: number): void {
    this.cluster.advance(ms);
  }

  advanceUntil(condition: () => boolean, ms: number = 60_000): void {
    if (!this.cluster.advance(ms, condition)) throw new Error(`condition not met within ${ms} ms`);
  }

  /** Waits for a leader and returns the one with the highest term. */
  leader(): SimulatedNode {
    this.advanceUntil(() => this.#leader() !== undefined);
    const leader = this.#leader();
    if (leader === undefined) throw new Error('there is no leader');
    return leader;
  }

  #leader(): SimulatedNode | undefined {
    const term = (node: SimulatedNode): number => node.consensus?.status().raft.term ?? 0;
    const leaders = this.nodes.filter((node) => getRaftRole(node) === 'leader');
    return leaders.toSorted((a, b) => term(b) - term(a))[0];
  }

  followers(): readonly SimulatedNode[] {
    const leader = this.leader();
    return this.nodes.filter((node) => node !== leader && node.isUp);
  }

  /** Cuts all links between the groups, in both directions. */
  partition(...groups: readonly (readonly SimulatedNode[])[]): void {
    for (const from of this.nodes)
      for (const to of this.nodes)
        if (!groups.some((group) => group.includes(from) && group.includes(to))) this.cluster.links.cut(from.id, to.id);
  }

  healPartition(): void {
    this.cluster.links.reconnectAll();
  }

  /** Starts a write. Retries share a `request` number; 0 disables deduplication. */
  write(
    node: SimulatedNode,
    value: string,
    params: { readonly key?: string; readonly request?: number } = {},
  ): PendingResult<WriteResult> {
    const pending: { result: WriteResult | undefined } = { result: undefined };
    const { key = 'k', request = 0 } = params;
    const transaction = { id: `s${this.#attempts++}`, client: 'stage', request, key, expected: undefined, value };
    this.cluster.servers.write(node, transaction, (result) => {
      pending.result = result;
    });
    return pending;
  }

  read(node: SimulatedNode, key = 'k'): PendingResult<ReadResult> {
    const pending: { result: ReadResult | undefined } = { result: undefined };
    this.cluster.servers.read(node, key, (result) => {
      pending.result = result;
    });
    return pending;
  }

  change(node: SimulatedNode, request: Partial<MembershipRequest>): PendingResult<MembershipOutcome> {
    const pending: { result: MembershipOutcome | undefined } = { result: undefined };
    node.changeMembership({ steps: [], members: [], ...request }, (result) => {
      pending.result = result;
    });
    return pending;
  }

  /** Retries a membership change until it succeeds, because a new leader rejects changes at first. */
  changeUntilApplied(request: Partial<MembershipRequest>): void {
    for (let attempt = 0; attempt < 100; attempt++) {
      if (this.waitForResult(this.change(this.leader(), request)).kind === 'changed') return;
      this.advance(100);
    }
    throw new Error(`${JSON.stringify(request)} could not be done`);
  }

  waitForResult<Result>(pending: PendingResult<Result>): Result {
    this.advanceUntil(() => pending.result !== undefined);
    if (pending.result === undefined) throw new Error('the request did not complete');
    return pending.result;
  }

  /** Retries a write until it is applied. */
  writeUntilApplied(node: SimulatedNode, value: string, key = 'k'): void {
    for (let attempt = 0; attempt < 100; attempt++) {
      if (this.waitForResult(this.write(node, value, { key })).kind === 'applied') return;
      this.advance(100);
    }
    throw new Error(`"${value}" could not be written`);
  }

  /** Removes all faults and asserts that the cluster converges. */
  finish(): void {
    this.cluster.finish();
  }
}

/** Returns a configuration without faults or client load. */
export function createFaultFreeConfig(nodes: number): FaultAndLoadConfig {
  return { ...withoutFaults(getFaultAndLoadConfig({ seed: nodes, nodes })), ...timings, clients: 0 };
}

export function toMember({ id, address, incarnation }: SimulatedNode): Member {
  const texts = { name: `n${id}`, peerAddress: address, apiAddress: '', grpcAddress: '', pin: '' };
  return { node: id, incarnation, ...texts };
}

export function getRaftRole(node: SimulatedNode): string | undefined {
  return node.consensus?.status().raft.role;
}

/** Minimum election timeout. The randomized timeout is 200 to 400 ms. */
export const electionTimeoutMs = 200;
const timings = { tickMs: 20, heartbeatTicks: 2, electionTicks: 10 };
