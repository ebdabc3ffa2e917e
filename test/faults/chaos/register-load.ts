import type { Client, Outcome } from '@lockstep/client/client';
import { checkLinearizable, type HistoryOperation } from '../../simulator/linearizability.ts';
import { type RegisterOperation, versionedRegisterModel } from '../../simulator/versioned-register.ts';
import { linearizabilityCheckStepsMax, operationsPerSecretMax, workloadSecretCount } from './limits.ts';
import { pickRandom } from '../../support/wait.ts';

export interface RegisterOperationCounts {
  reads: number;
  writes: number;
  checkAndSets: number;
  mismatches: number;
  /** Number of writes sent more than once with the same idempotency key. */
  repeats: number;
  refused: number;
  unknown: number;
}

interface Register {
  readonly path: string;
  readonly history: HistoryOperation<RegisterOperation>[];
  /** Number of operations started, including those in flight. */
  started: number;
}

/**
 * Runs concurrent reads, writes and check-and-sets on KV secrets for the linearizability check. Each secret gets a
 * limited number of operations, because operations with unknown outcomes accumulate and slow the check.
 */
export class KvRegisterWorkload {
  readonly counts: RegisterOperationCounts = {
    reads: 0,
    writes: 0,
    checkAndSets: 0,
    mismatches: 0,
    repeats: 0,
    refused: 0,
    unknown: 0,
  };
  readonly #random: () => number;
  readonly #all: Register[] = [];
  readonly #violations: string[] = [];
  readonly #folder: string;
  #live: Register[] = [];
  #values = 0;

  /** @param folder - The path below which the secrets are created. It must be empty. */
  constructor(random: () => number, folder = 'secret/data/register') {
    this.#folder = folder;
    this.#random = random;
  }

  /**
   * Sends the same write, with one idempotency key, through every client. Checks that all successful responses report
   * the same secret version.
   */
  async writeRepeatedly(clients: readonly Client[]): Promise<boolean> {
    const register = this.#pickRegister();
    const value = `v${this.#values++}`;
    const calledAt = performance.now();
    let returnedAt: number | undefined;
    let version: number | undefined;
    let isKnown = true;
    for (const client of clients) {
      const outcome = await client.request('write', register.path, { data: { value } }, { idempotencyKey: value });
      if (outcome.kind === 'unknown') isKnown = false;
      if (outcome.kind !== 'applied') continue;
      const returnedVersion = Number(outcome.data['version']);
      if (version !== undefined && returnedVersion !== version)
        this.#violations.push(
          `${register.path}: one idempotency key returned versions ${version} and ${returnedVersion}`,
        );
      version ??= returnedVersion;
      returnedAt ??= performance.now();
    }
    if (version === undefined) this.counts[isKnown ? 'refused' : 'unknown']++;
    else this.counts.repeats++;
    if (version !== undefined || !isKnown)
      register.history.push({ calledAt, returnedAt, operation: { kind: 'write', value, version } });
    return version !== undefined;
  }

  /** Performs a random read, write or check-and-set. */
  async runOnce(client: Client): Promise<boolean> {
    const register = this.#pickRegister();
    const roll = this.#random();
    if (roll < 0.45) return await this.#read(client, register);
    return await this.#write(client, register, { useCas: roll < 0.75 });
  }

  /** Appends a final read to every register's history. Returns the number of failed reads. */
  async readAll(client: Client, readersMax: number): Promise<number> {
    const waiting = this.#all.values();
    let unread = 0;
    const reader = async (): Promise<void> => {
      for (const register of waiting) if (!(await this.#read(client, register))) unread++;
    };
    await Promise.all(Array.from({ length: readersMax }, reader));
    return unread;
  }

  /** Checks every register's history for linearizability. Returns the violations and operation counts. */
  check(): { readonly operations: number; readonly overlapping: number; readonly violations: readonly string[] } {
    const violations = [...this.#violations];
    let operations = 0;
    let overlapping = 0;
    for (const { path, history } of this.#all) {
      operations += history.length;
      overlapping += history.filter(({ returnedAt }) => returnedAt === undefined).length;
      const verdict = checkLinearizable(history, versionedRegisterModel, linearizabilityCheckStepsMax);
      if (verdict.kind === 'violation')
        violations.push(`${path} is not linearizable: ${JSON.stringify(verdict.stuckAt)} cannot be ordered`);
      // Report an inconclusive check as a violation, so that it does not count as a pass.
      if (verdict.kind === 'undecided')
        violations.push(`${path} could not be checked in ${linearizabilityCheckStepsMax} steps`);
    }
    return { operations, overlapping, violations };
  }

  /** Returns a register's history, for reporting a violation. */
  getHistory(path: string): readonly HistoryOperation<RegisterOperation>[] {
    return this.#all.find((register) => register.path === path)?.history ?? [];
  }

  #pickRegister(): Register {
    this.#live = this.#live.filter(({ started: begun }) => begun < operationsPerSecretMax);
    while (this.#live.length < workloadSecretCount) {
      const register: Register = { path: `${this.#folder}/${this.#all.length}`, history: [], started: 0 };
      this.#all.push(register);
      this.#live.push(register);
    }
    const picked = pickRandom(this.#live, this.#random);
    picked.started++;
    return picked;
  }

  async #read(client: Client, { path, history }: Register): Promise<boolean> {
    const calledAt = performance.now();
    const outcome = await client.request('read', path);
    const found = parseReadOutcome(outcome);
    // Omit a failed read from the history, because it is irrelevant to linearizability.
    if (found === undefined) {
      this.counts.refused++;
      return false;
    }
    this.counts.reads++;
    history.push({ calledAt, returnedAt: performance.now(), operation: { kind: 'read', ...found } });
    return true;
  }

  async #write(
    client: Client,
    { path, history }: Register,
    { useCas: checks }: { readonly useCas: boolean },
  ): Promise<boolean> {
    const value = `v${this.#values++}`;
    const expected = checks ? findLatestVersion(history) : undefined;
    const options = expected === undefined ? {} : { options: { cas: expected } };
    const calledAt = performance.now();
    const outcome = await client.request('write', path, { data: { value }, ...options });
    const returnedAt = performance.now();
    const written = (version: number | undefined): RegisterOperation =>
      expected === undefined ? { kind: 'write', value, version } : { kind: 'check-and-set', expected, value, version };
    switch (outcome.kind) {
      case 'applied':
        this.counts[expected === undefined ? 'writes' : 'checkAndSets']++;
        history.push({ calledAt, returnedAt, operation: written(Number(outcome.data['version'])) });
        return true;
      case 'unknown':
        this.counts.unknown++;
        history.push({ calledAt, returnedAt: undefined, operation: written(undefined) });
        return false;
      case 'refused':
        if (expected !== undefined && outcome.code === 'failed-precondition') {
          this.counts.mismatches++;
          history.push({ calledAt, returnedAt, operation: { kind: 'mismatch', expected } });
          return true;
        }
        // Leave a refused write out of the history. It had no effect, so the history must be linearizable without it.
        this.counts.refused++;
        return false;
      default:
        return outcome satisfies never;
    }
  }
}

/** Returns the version most recently seen by any client, so that most check-and-sets can succeed. */
function findLatestVersion(history: readonly HistoryOperation<RegisterOperation>[]): number {
  const last = history.findLast(({ operation }) => operation.kind !== 'mismatch' && operation.version !== undefined);
  return last === undefined || last.operation.kind === 'mismatch' ? 0 : (last.operation.version ?? 0);
}

function parseReadOutcome(outcome: Outcome): { readonly version: number; readonly value: string } | undefined {
  if (outcome.kind === 'refused' && outcome.code === 'not-found') return { version: 0, value: '' };
  if (outcome.kind !== 'applied') return undefined;
  const { data, metadata } = outcome.data;
  if (!isObject(data) || !isObject(metadata))
    throw new Error(`unexpected secret format: ${JSON.stringify(outcome.data)}`);
  return { version: Number(metadata['version']), value: String(data['value']) };
}

function isObject(value: unknown): value is { readonly [name: string]: number | string } {
  return typeof value === 'object' && value !== null;
}
