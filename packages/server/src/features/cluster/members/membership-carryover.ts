import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { readClusterCa, readDesiredMemberRole } from '@lockstep/engine-system/cluster-state';
import { type ClusterCa, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { clusterCaStorageKey, desiredMemberRoleStorageKey } from '@lockstep/engine-system/keys';
import { clusterMounts } from '@lockstep/storage/mounts';
import { decodeTransaction, encodeTransaction } from '../../../apply/transaction.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { partialFileSuffix, writeNewFileAtomically } from '@lockstep/storage/snapshot-archive/write-new-file';
import { buildCaReplacementFacts } from './adopt-ca.ts';

/** Delay between attempts to write the cluster CA and the members' roles back after a restore. */
const membershipWriteRetryMs = 1_000;

export interface MembershipPreserverOptions {
  readonly dataDirectory: string;
  readonly runtime: LogWriter;
  readonly isSealed: () => boolean;
  readonly listMembers: () => readonly NodeId[];
  /** Returns the cluster CA if it is still on this node's disk and not yet in the state. */
  readonly readBootstrapCa: () => ClusterCa | undefined;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  readonly onFault: (error: unknown) => void;
}

type CarriedFact = SystemFact & { readonly type: 'memberIntentSet' | 'clusterCaCreated' };

interface SavedRecords {
  readonly facts: readonly CarriedFact[];
  /**
   * Log index of the previous snapshot restore, or 0 if there was none. It changes once the new restore is installed.
   */
  readonly restoredIndex: number;
}

/**
 * Preserves the cluster CA and each member's desired role (voter or learner) across a snapshot restore. A restore keeps
 * the members but replaces the state that holds this data. The snapshot's CA is retained, so that an operator can adopt
 * it.
 *
 * The leader copies the data before the restore, and writes it back to the state afterwards. A forced restore may wait
 * for an unseal, so its copy is also saved to a file.
 *
 * That file is untrusted: the restore discards the keys that could encrypt or authenticate it. The node therefore reads
 * only the CA and the roles from it, and uses them only if it installs a restore after it has started.
 */
export class MembershipPreserver {
  readonly #options: MembershipPreserverOptions;
  readonly #file: string;
  #saved: SavedRecords | undefined;
  #stopTimer: () => void = () => undefined;
  #attempt: Promise<void>;
  #isClosed = false;

  /** Loads the data of a forced restore that a restart interrupted. Must be called before the node is unsealed. */
  constructor(options: MembershipPreserverOptions) {
    this.#options = options;
    this.#file = join(options.dataDirectory, 'membership-carryover');
    if (existsSync(this.#file)) this.#saved = { facts: this.#readFile(), restoredIndex: options.runtime.restoredIndex };
    this.#attempt = this.#tryFinish();
  }

  /** Saves the membership data, runs `restore`, and writes the data back. On a sealed node, the write happens later. */
  async preserveAcross<T>(restore: () => Promise<T>, { isForced }: { readonly isForced: boolean }): Promise<T> {
    await this.#attempt;
    this.#stopTimer();
    try {
      // Keep any membership data that an earlier restore has not written back yet. It is more accurate than the state
      // that this earlier restore left behind.
      this.#saved ??= { facts: this.#readState(), restoredIndex: this.#options.runtime.restoredIndex };
      if (isForced && !existsSync(this.#file)) await this.#writeFile(this.#saved);
      return await restore();
    } finally {
      this.#attempt = this.#tryFinish();
      await this.#attempt;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#stopTimer();
  }

  #readState(): readonly CarriedFact[] {
    const { runtime, listMembers, readBootstrapCa } = this.#options;
    const state = runtime.state(clusterMounts.system);
    const roles = listMembers().flatMap((node): CarriedFact[] => {
      const role = readDesiredMemberRole(state, node);
      return role === undefined ? [] : [{ type: 'memberIntentSet', node, isVoter: role.isVoter, isRemoved: false }];
    });
    const ca = readClusterCa(state) ?? readBootstrapCa();
    return ca === undefined ? roles : [...roles, { type: 'clusterCaCreated', ...ca }];
  }

  #readFile(): readonly CarriedFact[] {
    try {
      return decodeTransaction(readFileSync(this.#file))
        .facts.map(({ fact }) => systemFacts.decode(fact))
        .filter((fact) => fact.type === 'memberIntentSet' || fact.type === 'clusterCaCreated');
    } catch (error) {
      this.#options.onFault(error);
      return [];
    }
  }

  async #writeFile({ facts, restoredIndex }: SavedRecords): Promise<void> {
    const bytes = encodeTransaction({ ...this.#buildChanges(facts), idempotency: undefined, restoredIndex });
    await rm(`${this.#file}${partialFileSuffix}`, { force: true });
    await writeNewFileAtomically(this.#file, (write) => write(bytes));
  }

  #buildChanges(facts: readonly SystemFact[]): Parameters<LogWriter['recordFacts']>[0] {
    const { factVersion } = this.#options.runtime;
    return {
      facts: facts.map((fact) => ({ mount: clusterMounts.system, factVersion, fact: systemFacts.encode(fact) })),
      expects: [],
    };
  }

  async #tryFinish(): Promise<void> {
    if (this.#saved === undefined) return;
    try {
      if (!this.#options.isSealed()) return await this.#finish(this.#saved);
    } catch (error) {
      // Do not report a missing leader or quorum, which is expected until enough nodes are unsealed.
      if (!(error instanceof LockstepError) && !this.#isClosed) this.#options.onFault(error);
    }
    if (this.#isClosed) return;
    this.#stopTimer = this.#options.setTimer(membershipWriteRetryMs, () => {
      this.#attempt = this.#tryFinish();
    });
  }

  async #finish(saved: SavedRecords): Promise<void> {
    const { runtime } = this.#options;
    const deadline = performance.now() + requestDeadlineMs;
    await runtime.confirmRead(deadline);
    const state = runtime.state(clusterMounts.system);
    const carried =
      saved.restoredIndex === runtime.restoredIndex ? [] : saved.facts.filter((fact) => !this.#isSuperseded(fact));
    const facts = carried.flatMap((fact) =>
      fact.type === 'clusterCaCreated' ? buildCaReplacementFacts(state, fact) : [fact],
    );
    // This write must not undo a concurrent adoption.
    const key = clusterCaStorageKey;
    const expects = [{ kind: 'unchanged', mount: clusterMounts.system, key, version: state.version(key) } as const];
    if (facts.length > 0) await runtime.recordFacts({ ...this.#buildChanges(facts), expects }, deadline);
    await rm(this.#file, { force: true });
    this.#saved = undefined;
  }

  /**
   * Returns true if the data that this fact would restore was written again after the restore, for example because an
   * operator promoted a member.
   */
  #isSuperseded(fact: CarriedFact): boolean {
    const { runtime } = this.#options;
    const key = fact.type === 'memberIntentSet' ? desiredMemberRoleStorageKey(fact.node) : clusterCaStorageKey;
    return runtime.state(clusterMounts.system).version(key) > runtime.rollback.version;
  }
}
