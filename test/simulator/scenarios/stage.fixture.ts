import type { MembershipOutcome, MembershipRequest } from '@lockstep/core/port';
import { observeCores } from '../check/observe-core.ts';
import type { ReadResult, WriteResult } from '../servers.ts';
import { Cluster, swarmOf } from '../simulate.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { healed, type Swarm } from '../swarm.ts';

/** Holds the result of a request once it completes. */
export interface Asked<Answer> {
  readonly answer: Answer | undefined;
}

/** A simulated cluster with scripted faults only. All invariants are checked, as in a random run. */
export class Stage {
  readonly cluster: Cluster;
  readonly #unobserve: () => void;
  #attempts = 0;

  constructor(nodes: number, swarm: Partial<Swarm> = {}) {
    this.cluster = new Cluster({ seed: nodes, swarm: { ...calmSwarm(nodes), ...swarm } });
    this.#unobserve = observeCores(this.cluster.observer);
    this.cluster.start();
  }

  [Symbol.dispose](): void {
    this.#unobserve();
  }

  get nodes(): readonly SimulatedNode[] {
    return this.cluster.nodes;
  }

  get nowMs(): number {
    return this.cluster.agenda.nowMs;
  }

  node(id: number): SimulatedNode {
    const node = this.cluster.nodes[id - 1];
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  pass(ms: number): void {
    this.cluster.pass(ms);
  }

  until(claim: () => boolean, ms: number = 60_000): void {
    if (!this.cluster.pass(ms, claim)) throw new Error(`condition not met within ${ms} ms`);
  }

  /** Waits for a leader and returns the one with the highest term. */
  leader(): SimulatedNode {
    this.until(() => this.#leader() !== undefined);
    const leader = this.#leader();
    if (leader === undefined) throw new Error('there is no leader');
    return leader;
  }

  #leader(): SimulatedNode | undefined {
    const term = (node: SimulatedNode): number => node.consensus?.status().raft.term ?? 0;
    const leaders = this.nodes.filter((node) => roleOf(node) === 'leader');
    return leaders.toSorted((a, b) => term(b) - term(a))[0];
  }

  followers(): readonly SimulatedNode[] {
    const leader = this.leader();
    return this.nodes.filter((node) => node !== leader && node.isUp);
  }

  /** Cuts all links between the groups, in both directions. */
  cut(...groups: readonly (readonly SimulatedNode[])[]): void {
    for (const from of this.nodes)
      for (const to of this.nodes)
        if (!groups.some((group) => group.includes(from) && group.includes(to))) this.cluster.wires.cut(from.id, to.id);
  }

  mend(): void {
    this.cluster.wires.mendAll();
  }

  /** Starts a write. Retries share a `request` number; 0 disables deduplication. */
  write(
    node: SimulatedNode,
    value: string,
    of: { readonly key?: string; readonly request?: number } = {},
  ): Asked<WriteResult> {
    const asked: { answer: WriteResult | undefined } = { answer: undefined };
    const { key = 'k', request = 0 } = of;
    const transaction = { id: `s${this.#attempts++}`, client: 'stage', request, key, expected: undefined, value };
    this.cluster.servers.write(node, transaction, (answer) => {
      asked.answer = answer;
    });
    return asked;
  }

  read(node: SimulatedNode, key = 'k'): Asked<ReadResult> {
    const asked: { answer: ReadResult | undefined } = { answer: undefined };
    this.cluster.servers.read(node, key, (answer) => {
      asked.answer = answer;
    });
    return asked;
  }

  change(node: SimulatedNode, request: Partial<MembershipRequest>): Asked<MembershipOutcome> {
    const asked: { answer: MembershipOutcome | undefined } = { answer: undefined };
    node.changeMembership({ steps: [], members: [], ...request }, (answer) => {
      asked.answer = answer;
    });
    return asked;
  }

  /** Retries a membership change until it succeeds, because a new leader rejects changes at first. */
  changed(request: Partial<MembershipRequest>): void {
    for (let attempt = 0; attempt < 100; attempt++) {
      if (this.answered(this.change(this.leader(), request)).kind === 'changed') return;
      this.pass(100);
    }
    throw new Error(`${JSON.stringify(request)} could not be done`);
  }

  answered<Answer>(asked: Asked<Answer>): Answer {
    this.until(() => asked.answer !== undefined);
    if (asked.answer === undefined) throw new Error('the request did not complete');
    return asked.answer;
  }

  /** Retries a write until it is applied. */
  written(node: SimulatedNode, value: string, key = 'k'): void {
    for (let attempt = 0; attempt < 100; attempt++) {
      if (this.answered(this.write(node, value, { key })).kind === 'applied') return;
      this.pass(100);
    }
    throw new Error(`"${value}" could not be written`);
  }

  /** Removes all faults and asserts that the cluster converges. */
  end(): void {
    this.cluster.finish();
  }
}

/** Returns a configuration without faults or client load. */
export function calmSwarm(nodes: number): Swarm {
  return { ...healed(swarmOf({ seed: nodes, nodes })), ...timings, hasLeases: true, clients: 0 };
}

export function roleOf(node: SimulatedNode): string | undefined {
  return node.consensus?.status().raft.role;
}

/** Minimum election timeout. The randomized timeout is 200 to 400 ms. */
export const electionMs = 200;
const timings = { tickMs: 20, heartbeatTicks: 2, electionTicks: 10 };
