import type { MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import { assertInvariant } from '../violation.ts';
import { RaftLogModel } from './log-view.ts';
import type { ObservedNodeState } from './node-view.ts';

/** Asserts that no log entry has a term greater than the persisted current term. */
export function assertNoEntryAboveCurrentTerm(id: number, { lastTerm, term }: RaftLogModel): void {
  assertInvariant(
    '14 no entry has a term above the persisted term',
    lastTerm <= term,
    () => `node ${id}: on its disk term ${term}, and an entry of term ${lastTerm}`,
  );
}

/** Asserts that a crash preserved exactly the fsynced writes plus a prefix of the unsynced ones. */
export function assertSyncedWritesSurvivedCrash(node: ObservedNodeState, image: MemoryLogImage): void {
  const after = RaftLogModel.fromImage(image);
  assertNoEntryAboveCurrentTerm(node.id, after);
  const { durable, unsynced } = node;
  const matchesImage = (): boolean =>
    durable.term === after.term &&
    durable.vote === after.vote &&
    durable.lastIndex === after.lastIndex &&
    durable.lastTerm === after.lastTerm;
  const fsynced = `term ${durable.term}, vote ${durable.vote}, up to ${durable.lastTerm}/${durable.lastIndex}`;
  let isFound = matchesImage();
  for (const batch of unsynced) {
    if (isFound) break;
    durable.apply(batch);
    isFound = matchesImage();
  }
  assertInvariant(
    '10 durable writes survive a crash',
    isFound,
    () =>
      `node ${node.id} had ${fsynced} on its disk, and after a crash term ${after.term}, vote ${after.vote}, up to ${after.lastTerm}/${after.lastIndex}`,
  );
}

/** Asserts that a node restarts with its persisted term and vote. */
export function assertTermAndVoteSurvivedRestart(node: ObservedNodeState, { log, id }: ObservedNodeState): void {
  const { durable } = node;
  assertInvariant(
    '11 the term never decreases',
    log.term === durable.term && log.vote === durable.vote,
    () => `node ${id} starts in term ${log.term} with vote ${log.vote}; its disk had ${durable.term}, ${durable.vote}`,
  );
}
