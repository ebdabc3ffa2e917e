import {
  leaderlessChecksBeforeWarning,
  startupLeaderlessChecksBeforeWarning,
  leaderlessChecksBetweenWarnings,
} from './limits.ts';
import type { Logger } from './log.ts';

/** The parts of a node's status that show whether it reaches a quorum. */
export interface QuorumStatus {
  /** Name of the leader, or undefined if the node knows none. */
  readonly leader: string | undefined;
  readonly term: number;
  readonly voters: number;
  /** False for a node that is joining, removed or quarantined. Such a node is not expected to know a leader. */
  readonly isParticipating: boolean;
}

/**
 * Logs leader changes and the loss of quorum. It measures an outage by counting calls to `check`, not by elapsed time.
 * Otherwise a process that resumes after a pause would report an outage before reading its peers' messages.
 */
export class QuorumStatusLogger {
  readonly #log: Logger;
  #lastLeader: string | undefined;
  #checksWithoutLeader = 0;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Logs any change of leader or quorum. Call every `quorumCheckIntervalMs`. */
  check({ leader, term, voters, isParticipating }: QuorumStatus): void {
    if (leader !== undefined) {
      if (this.#checksWithoutLeader >= leaderlessChecksBeforeWarning)
        this.#log.info('quorum-restored', { leader, term });
      else if (leader !== this.#lastLeader) this.#log.info('leader-changed', { leader, term });
      this.#lastLeader = leader;
    }
    this.#checksWithoutLeader = leader === undefined && isParticipating ? this.#checksWithoutLeader + 1 : 0;
    const checks = this.#checksWithoutLeader;
    if (checks === 0) return;
    if (checks < leaderlessChecksBeforeWarning) return this.#log.debug('no-leader', { term });
    if ((checks - leaderlessChecksBeforeWarning) % leaderlessChecksBetweenWarnings !== 0) return;
    const fields = { term, voters, voters_needed: Math.floor(voters / 2) + 1, last_leader: this.#lastLeader };
    if (this.#lastLeader === undefined && checks < startupLeaderlessChecksBeforeWarning)
      this.#log.warn('waiting-for-quorum', fields);
    else this.#log.error('quorum-lost', fields);
  }
}
