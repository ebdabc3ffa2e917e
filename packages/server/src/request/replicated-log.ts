import { LockstepError } from '@lockstep/contract/errors';
import type { RequestRefusalReason } from '@lockstep/core/peers/peers';
import type { Consensus, NodeStatus } from '@lockstep/core/port';
import type { Member } from '@lockstep/core/raft/types';
import { isStandbyMember } from '@lockstep/core/regions/regions';
import type { PendingWrites, WriteOutcome } from '../apply/pending-writes.ts';
import type { DeadlineTracker } from '../apply/wait.ts';
import { createDiskFullError } from '../disk/disk-errors.ts';
import type { Metrics } from '../telemetry/metrics/metrics.ts';
import { StandbyProgress } from './standby/standby-progress.ts';

/** The log time of a confirmed read, and the clock step that the cluster delayed at that time, or 0. */
export interface ReadTime {
  readonly timeMs: number;
  readonly stepMs: number;
}

/** The Raft log as a `Runtime` uses it; `Runtime` documents the methods. A request worker reaches it through the main thread. */
export interface ReplicatedLog {
  readonly waits: DeadlineTracker;
  readonly listMembers: () => readonly Member[];
  readonly confirmRead: (deadline: number) => Promise<ReadTime>;
  readonly record: (
    transaction: Uint8Array,
    deadline: number,
    requestOptions: { readonly allowedWhenDiskFull: boolean },
  ) => Promise<WriteOutcome>;
  readonly waitForStandby: (timeoutMs: number) => Promise<readonly string[]>;
}

/** Returns the log of the Raft node that runs in this thread. It reports each applied transaction to `metrics`. */
export function createReplicatedLog(
  consensus: Consensus,
  pendingWrites: PendingWrites,
  metrics?: Pick<Metrics, 'recordCommit' | 'recordConflict'>,
): ReplicatedLog {
  const withMetrics =
    (resolve: (outcome: WriteOutcome) => void, startMs: number) =>
    (outcome: WriteOutcome): void => {
      if (outcome.kind === 'applied') metrics?.recordCommit(performance.now() - startMs, outcome.results);
      if (outcome.kind === 'conflict') metrics?.recordConflict();
      resolve(outcome);
    };
  const standby = new StandbyProgress(consensus, pendingWrites.waits);
  return {
    waits: pendingWrites.waits,
    waitForStandby: (timeoutMs) => standby.wait(timeoutMs),
    listMembers: () => consensus.status().members,
    confirmRead: (deadline) =>
      pendingWrites.waits.until<ReadTime>(
        deadline,
        (resolve, reject) =>
          consensus.readIndex((outcome) => {
            if (outcome.kind === 'refused') reject(toConsensusError(outcome.reason, consensus));
            else
              pendingWrites.whenApplied(outcome.index, () =>
                resolve({ timeMs: outcome.timeMs, stepMs: outcome.stepMs ?? 0 }),
              );
          }),
        (_, reject) => reject(createReadTimeoutError()),
      ),
    record: (transaction, deadline, requestOptions) => {
      const startMs = performance.now();
      return pendingWrites.waits.until<WriteOutcome>(
        deadline,
        (resolve, reject) =>
          consensus.propose(
            transaction,
            (outcome) => {
              if (outcome.kind === 'refused') reject(toConsensusError(outcome.reason, consensus));
              else if (outcome.kind === 'unknown')
                resolve({ kind: 'unknown', reason: 'the leader was lost before it responded' });
              else pendingWrites.wait(outcome, withMetrics(resolve, startMs));
            },
            requestOptions,
          ),
        (resolve) => resolve({ kind: 'unknown', reason: 'the deadline passed while it was in flight' }),
      );
    },
  };
}

export function createReadTimeoutError(): LockstepError {
  return new LockstepError(
    'deadline-exceeded',
    'no quorum confirmed the read before the deadline; nothing was changed',
  );
}

function toConsensusError(reason: RequestRefusalReason, consensus: Pick<Consensus, 'status'>): LockstepError {
  switch (reason) {
    case 'no-leader':
      return createNoLeaderError(consensus.status());
    case 'sealed':
      return new LockstepError(
        'unavailable',
        'the leader is sealed and is transferring leadership; nothing was changed, try again shortly',
      );
    case 'busy':
      return new LockstepError(
        'rate-limited',
        "this node's write queue is full; nothing was changed, try again shortly",
      );
    case 'too-large':
      return new LockstepError('too-large', 'the change exceeds the maximum size of a log entry');
    case 'disk-full':
      return createDiskFullError(consensus.status());
    default:
      return reason satisfies never;
  }
}

/** A standby cannot tell a lost primary from a broken link. */
function createNoLeaderError({ id, membership }: NodeStatus): LockstepError {
  return new LockstepError(
    'no-leader',
    isStandbyMember(membership, id)
      ? 'this node is in a standby region and hears no leader; nothing was changed, try again shortly; if the primary region is lost, see lockstep region promote in docs/operations/regions.md'
      : 'the cluster has no leader at the moment; nothing was changed, try again shortly',
  );
}
