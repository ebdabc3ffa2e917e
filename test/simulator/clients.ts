import type { EventScheduler } from './event-scheduler.ts';
import type { ClientOperation } from './history.ts';
import type { WriteOutcome } from './key-value.ts';
import { clientTimeoutMs, clientWriteRetriesMax } from './limits.ts';
import type { Transaction } from './machine-entry.ts';
import type { SeededRandom } from './random.ts';
import type { ReadResult, SimulatedServers, WriteResult } from './servers.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { FaultAndLoadConfig } from './swarm.ts';
import type { SimulationTrace } from './trace.ts';
import type { RegisterInput, RegisterOutput } from './versioned-register.ts';

export interface SimulatedClientsOptions {
  readonly scheduler: EventScheduler;
  readonly random: SeededRandom;
  readonly trace: SimulationTrace;
  readonly servers: SimulatedServers;
  readonly nodes: () => readonly SimulatedNode[];
}

type Operation = ClientOperation<RegisterInput, RegisterOutput>;

/** A client write. `request` is the sequence number used to deduplicate retries, or 0 if the client never retries. */
interface Write {
  readonly client: string;
  readonly request: number;
  readonly key: string;
  readonly expected: number | undefined;
  /** The value to write, unique across all writes. */
  readonly token: string;
}

/**
 * Generates client load and records it in `history`. A client may retry a write with an unknown outcome on another
 * node, using the same request number.
 */
export class SimulatedClients {
  readonly counts = { applied: 0, refused: 0, unknown: 0, repeated: 0, read: 0, readRefused: 0, restored: 0 };
  /** Operations by ID. In-flight writes have an unknown outcome, and refused writes are removed. */
  readonly #operations = new Map<number, Operation>();
  readonly #options: SimulatedClientsOptions;
  #operationCount = 0;
  #attempts = 0;
  #tokens = 0;

  constructor(options: SimulatedClientsOptions) {
    this.#options = options;
  }

  get history(): readonly Operation[] {
    return [...this.#operations.values()];
  }

  start(swarm: FaultAndLoadConfig, isOver: () => boolean): void {
    for (let client = 0; client < swarm.clients; client++) this.#runClient(`c${client}`, swarm, isOver);
  }

  /** Sends one write through `node`, without retries. */
  write(node: SimulatedNode, keys: number, done: (isApplied: boolean) => void): void {
    const write = this.#newWrite('o', 0, keys);
    const operationId = this.#recordCall(write);
    this.#attempt(node, write, (result) => {
      this.#recordResult(operationId, result);
      done(result.kind === 'applied');
    });
  }

  read(node: SimulatedNode, keys: number, done: (isRead: boolean) => void): void {
    this.#read('o', { node, keys }, done);
  }

  /** Restores the values in `saved` through `node`, as one log entry with a write per key. */
  restore(node: SimulatedNode, saved: ReadonlyMap<string, string>): void {
    const { scheduler, trace, servers } = this.#options;
    const mark = `r${this.#tokens++}`;
    const writes = [...saved].map(([key, value]) => {
      const write = { client: 'o', request: 0, key, expected: undefined, token: `${mark}=${value}` };
      const operationId = this.#recordCall(write);
      const transaction: Transaction = { id: `${mark}.${key}`, ...write, value: write.token };
      const done = once((result: WriteResult) => {
        this.#recordResult(operationId, result);
        if (result.kind === 'applied') this.counts.restored++;
      });
      scheduler.after(clientTimeoutMs, () => done({ kind: 'unknown' }));
      return { transaction, done };
    });
    trace.record(scheduler.nowMs, 'restore', node.id, mark);
    servers.restore(node, writes);
  }

  #runClient(client: string, swarm: FaultAndLoadConfig, isOver: () => boolean): void {
    const { scheduler, random } = this.#options;
    let requests = 0;
    const next = (): void => {
      if (isOver()) return;
      scheduler.after(random.exponential(swarm.thinkMs), () => {
        const node = this.#pickNode();
        const waitsForResponse = random.chance(swarm.waitProbability);
        const onResponse = waitsForResponse ? next : (): void => undefined;
        if (node === undefined || !waitsForResponse) next();
        if (node === undefined) return;
        if (random.chance(swarm.readProbability)) return this.#read(client, { node, keys: swarm.keys }, onResponse);
        // Allow retries only if the client waits for each response, because deduplication requires sequential requests.
        const retries = waitsForResponse && random.chance(swarm.retryProbability) ? clientWriteRetriesMax : 0;
        const request = retries > 0 ? ++requests : 0;
        this.#writeWithRetries(this.#newWrite(client, request, swarm.keys), retries, { node, onResponse });
      });
    };
    next();
  }

  #newWrite(client: string, request: number, keys: number): Write {
    const { random } = this.#options;
    const expected = random.chance(0.2) ? random.below(8) : undefined;
    const token = `w${this.#tokens++}${'x'.repeat(random.below(200))}`;
    return { client, request, key: `k${random.below(keys)}`, expected, token };
  }

  #writeWithRetries(
    write: Write,
    retries: number,
    first: { readonly node: SimulatedNode; readonly onResponse: () => void },
  ): void {
    const { scheduler } = this.#options;
    const operationId = this.#recordCall(write);
    let isUnknown = false;
    const attempt = (node: SimulatedNode, left: number): void =>
      this.#attempt(node, write, (result) => {
        isUnknown ||= result.kind === 'unknown';
        const other = left > 0 && isUnknown && result.kind !== 'applied' ? this.#pickNode() : undefined;
        if (other !== undefined) {
          this.counts.repeated++;
          scheduler.after(retryDelayMs, () => attempt(other, left - 1));
          return;
        }
        // If an earlier attempt had an unknown outcome, a refused retry leaves the outcome unknown.
        this.#recordResult(operationId, isUnknown && result.kind === 'refused' ? { kind: 'unknown' } : result);
        first.onResponse();
      });
    attempt(first.node, retries);
  }

  #attempt(node: SimulatedNode, write: Write, done: (result: WriteResult) => void): void {
    const { scheduler, trace, servers } = this.#options;
    const { client, request, key, expected, token } = write;
    const id = `t${this.#attempts++}`;
    const transaction: Transaction = { id, client, request, key, expected, value: token };
    const complete = once((result: WriteResult) => {
      trace.record(scheduler.nowMs, result.kind, id, node.id);
      this.counts[result.kind]++;
      done(result);
    });
    scheduler.after(clientTimeoutMs, () => complete({ kind: 'unknown' }));
    servers.write(node, transaction, complete);
  }

  #read(
    client: string,
    params: { readonly node: SimulatedNode; readonly keys: number },
    done: (isRead: boolean) => void,
  ): void {
    const { scheduler, random, trace, servers } = this.#options;
    const key = `k${random.below(params.keys)}`;
    const calledAt = scheduler.nowMs;
    const complete = once((result: ReadResult) => {
      trace.record(scheduler.nowMs, result.kind, key, params.node.id);
      if (result.kind === 'read') this.counts.read++;
      else this.counts.readRefused++;
      if (result.kind === 'read') {
        const { version, value } = result.found ?? { version: 0, value: '' };
        const output = { kind: 'found', version, value } as const;
        const read = { client, key, calledAt, returnedAt: scheduler.nowMs, input: { kind: 'read' }, output } as const;
        this.#operations.set(this.#operationCount++, read);
      }
      done(result.kind === 'read');
    });
    scheduler.after(clientTimeoutMs, () => complete({ kind: 'unknown' }));
    servers.read(params.node, key, complete);
  }

  /** Adds a write to the history with an unknown outcome, and returns its operation ID. */
  #recordCall({ client, key, expected, token }: Write): number {
    const operationId = this.#operationCount++;
    const input: RegisterInput =
      expected === undefined ? { kind: 'write', value: token } : { kind: 'check-and-set', expected, value: token };
    const calledAt = this.#options.scheduler.nowMs;
    this.#operations.set(operationId, { client, key, calledAt, returnedAt: undefined, input, output: undefined });
    return operationId;
  }

  /** Records the result of a write. Refused writes had no effect, so they are removed from the history. */
  #recordResult(operationId: number, result: WriteResult): void {
    const operation = this.#operations.get(operationId);
    if (operation === undefined) return;
    if (result.kind === 'refused') this.#operations.delete(operationId);
    if (result.kind !== 'applied') return;
    const output = toRegisterOutput(result.outcome);
    this.#operations.set(operationId, { ...operation, returnedAt: this.#options.scheduler.nowMs, output });
  }

  #pickNode(): SimulatedNode | undefined {
    const up = this.#options.nodes().filter((node) => node.isUp);
    return up[this.#options.random.below(up.length)];
  }
}

/** Delay before a client retries a write. */
const retryDelayMs = 20;

function toRegisterOutput(outcome: WriteOutcome): RegisterOutput {
  return outcome.kind === 'mismatch' ? { kind: 'mismatch' } : outcome;
}

function once<Result>(complete: (result: Result) => void): (result: Result) => void {
  let isCalled = false;
  return (result) => {
    if (isCalled) return;
    isCalled = true;
    complete(result);
  };
}
