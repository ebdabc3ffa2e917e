import type { Mutant } from './mutant.ts';

/** Deliberate bugs in log replication and commit, which the simulator must detect. */
export const replicationMutants: readonly Mutant[] = [
  {
    name: 'commit-old-term',
    listed: 1,
    description: 'commits an entry of an earlier term by counting replicas (Raft §5.4.2, figure 8)',
    edits: [
      {
        file: 'packages/core/src/raft/replication.ts',
        from: '  if (index <= core.log.commit || !core.log.matches(index, core.term)) return false;',
        to: '  if (index <= core.log.commit) return false;',
      },
    ],
  },
  {
    name: 'ack-before-fsync',
    listed: 5,
    description: 'acknowledges entries before they are on the disk',
    edits: [
      {
        file: 'packages/core/src/raft/follower.ts',
        from: "  core.messagesAfterPersist.push({ type: 'append-reply', from, to: to.from, term, index, rejected: false, ...noHint });",
        to: "  core.messages.push({ type: 'append-reply', from, to: to.from, term, index, rejected: false, ...noHint });",
      },
    ],
  },
  {
    name: 'apply-before-stable',
    listed: 6,
    description: 'applies committed entries before they are locally durable (etcd #14370)',
    edits: [
      {
        file: 'packages/core/src/raft/raft-log.ts',
        from: '    return LogIndex(Math.min(this.#commit, this.#stable) + 1);',
        to: '    return LogIndex(this.#commit + 1);',
      },
    ],
  },
  {
    name: 'truncate-always',
    listed: 7,
    description: 'truncates its log on every append, even without a conflict (openraft, skiff)',
    edits: [
      {
        file: 'packages/core/src/raft/raft-log.ts',
        from: '    if (entry === undefined) return;',
        to: '    if (entry === undefined) { const end = entries.at(-1)?.index; if (end !== undefined && end >= this.#commit && end < this.#last) this.#truncateAt(LogIndex(end + 1)); return; }',
      },
    ],
  },
  {
    name: 'raw-commit-heartbeat',
    listed: 9,
    description: "a heartbeat carries the leader's commit index to a follower that may lack the entries",
    edits: [
      {
        file: 'packages/core/src/raft/replication.ts',
        from: '    const commit = LogIndex(Math.min(peer.match, log.commit));',
        to: '    const commit = log.commit;',
      },
    ],
  },
  {
    name: 'no-noop',
    listed: 15,
    description: 'a new leader appends no entry of its own (Raft §8)',
    edits: [
      {
        file: 'packages/core/src/raft/election.ts',
        from: "  appendAsLeader(core, [new Uint8Array(0)], 'noop');",
        to: '',
      },
    ],
  },
  {
    name: 'append-without-match',
    description: "accepts entries without checking the preceding entry's term (Raft §5.3)",
    edits: [
      {
        file: 'packages/core/src/raft/follower.ts',
        from: '  if (!log.matches(prevIndex, prevTerm)) {',
        to: '  if (prevIndex > log.lastIndex) {',
      },
    ],
  },
  {
    name: 'commit-beyond-match',
    listed: 8,
    description: 'a follower commits beyond the last entry known to match the leader (Raft figure 2)',
    edits: [
      {
        file: 'packages/core/src/raft/follower.ts',
        from: '  log.commitTo(append.commit < matched ? append.commit : matched);',
        to: '  log.commitTo(append.commit < log.lastIndex ? append.commit : log.lastIndex);',
      },
    ],
  },
  {
    name: 'inflights-not-cleared',
    listed: 25,
    description: 'does not clear in-flight messages after a peer rejects an append',
    edits: [{ file: 'packages/core/src/raft/progress.ts', from: '    this.inflights.clear();', to: '' }],
  },
];
