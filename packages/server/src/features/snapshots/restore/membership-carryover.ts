import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { readClusterCa, readDesiredMemberRole } from '@lockstep/engine-system/cluster-state';
import { type ClusterCa, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { desiredMemberRoleStorageKey } from '@lockstep/engine-system/keys';
import { decodeTransaction, encodeTransaction } from '../../../apply/transaction.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { Host } from '../../../request/host.ts';
import { partialSuffix, writeNewFileAtomically } from '../stores/directory-store.ts';
import { restoreRetryMs } from './limits.ts';

export interface MembershipCarryoverOptions {
  readonly dataDirectory: string;
  readonly host: Host;
  readonly isSealed: () => boolean;
  readonly listMembers: () => readonly NodeId[];
  /** Returns the cluster CA if it is still on this node's disk and not yet in the state. */
  readonly readBootstrapCa: () => ClusterCa | undefined;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  readonly onFault: (error: unknown) => void;
}

/**
 * Preserves the cluster CA and each member's desired role (voter or learner) across a snapshot restore. A restore keeps
 * the members but replaces the state that holds this data.
 *
 * The leader saves the data to a file before the restore, and writes it back to the state afterwards. The file is not
 * encrypted: a forced restore discards the current keys, and the snapshot's keys may be unavailable until an unseal.
 */
export class MembershipCarryover {
  readonly #options: MembershipCarryoverOptions;
  readonly #file: string;
  #stopTimer: () => void = () => undefined;
  #attempt: Promise<void>;
  #isClosed = false;

  /** If a restart interrupted a restore, resumes writing the saved membership data back to the state. */
  constructor(options: MembershipCarryoverOptions) {
    this.#options = options;
    this.#file = join(options.dataDirectory, 'membership-carryover');
    this.#attempt = this.#tryFinish();
  }

  /** Saves the membership data, runs `restore`, and writes the data back. On a sealed node, the write happens later. */
  async preserveAcross<T>(restore: () => Promise<T>): Promise<T> {
    await this.#attempt;
    this.#stopTimer();
    try {
      await rm(`${this.#file}${partialSuffix}`, { force: true });
      // Keep an existing file. It was saved before an earlier restore, so it is more accurate than the current state.
      if (!existsSync(this.#file)) await writeNewFileAtomically(this.#file, (write) => write(this.#encodeRecords()));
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

  #encodeRecords(): Uint8Array {
    const { host, listMembers, readBootstrapCa } = this.#options;
    const { factVersion, restoredIndex, mounts } = host;
    const state = host.state(mounts.system);
    const records = listMembers().flatMap((node): SystemFact[] => {
      const role = readDesiredMemberRole(state, node);
      return role === undefined ? [] : [{ type: 'memberIntentSet', node, isVoter: role.isVoter, isRemoved: false }];
    });
    const ca = readClusterCa(state) ?? readBootstrapCa();
    if (ca !== undefined) records.push({ type: 'clusterCaCreated', ...ca });
    const facts = records.map((record) => ({ mount: mounts.system, factVersion, fact: systemFacts.encode(record) }));
    return encodeTransaction({ facts, expects: [], idempotency: undefined, restoredIndex });
  }

  async #tryFinish(): Promise<void> {
    if (!existsSync(this.#file)) return;
    try {
      if (!this.#options.isSealed()) return await this.#finish();
    } catch (error) {
      // A missing leader or quorum is expected until enough nodes are unsealed.
      if (!(error instanceof LockstepError) && !this.#isClosed) this.#options.onFault(error);
    }
    if (this.#isClosed) return;
    this.#stopTimer = this.#options.setTimer(restoreRetryMs, () => {
      this.#attempt = this.#tryFinish();
    });
  }

  async #finish(): Promise<void> {
    const { host } = this.#options;
    const saved = decodeTransaction(await readFile(this.#file));
    const deadline = performance.now() + requestDeadlineMs;
    await host.confirmRead(deadline);
    if (saved.restoredIndex !== host.restoredIndex) {
      const facts = saved.facts
        .filter(({ fact }) => !this.#isSuperseded(systemFacts.decode(fact)))
        .map((record) => ({ ...record, factVersion: host.factVersion }));
      await host.recordFacts({ facts, expects: [] }, deadline);
    }
    await rm(this.#file);
  }

  /**
   * Returns true if this saved role is outdated, because an operator promoted or demoted the member after the restore.
   */
  #isSuperseded(fact: SystemFact): boolean {
    const { host } = this.#options;
    if (fact.type !== 'memberIntentSet') return false;
    return host.state(host.mounts.system).version(desiredMemberRoleStorageKey(fact.node)) > host.rollback.version;
  }
}
