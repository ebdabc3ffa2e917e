import type { Mutant } from './mutant.ts';

/** Deliberate bugs in log persistence, recovery, snapshots and compaction, which the simulator must detect. */
export const logMutants: readonly Mutant[] = [
  {
    name: 'stable-without-sequence',
    listed: 24,
    description: 'marks new entries durable when the entries that they replaced are synced (ABA)',
    edits: [
      {
        file: 'packages/core/src/raft/raft-log.ts',
        from: '    for (const write of this.#writes) if (write.lastIndex > last) write.lastIndex = last;',
        to: '',
      },
    ],
  },
  {
    name: 'keep-suffix',
    listed: 28,
    description: 'leaves truncated entries on disk',
    edits: [
      {
        file: 'packages/core/src/raft/raft-log.ts',
        from: '      this.#truncateFrom = index;',
        to: '      this.#truncateFrom = undefined;',
      },
    ],
  },
  {
    name: 'ack-at-write-start',
    description: 'sends acknowledgements when a write starts instead of when it completes',
    edits: [
      {
        file: 'packages/core/src/proposals/group-commit.ts',
        from: '    pending.messages.push(...messages);\n    return [];',
        to: '    return messages;',
      },
    ],
  },
  {
    name: 'log-before-state',
    description: 'resets the log before the snapshot is installed',
    edits: [
      {
        file: 'packages/core/src/snapshot/snapshot-install.ts',
        from: '    if (meta.index <= core.commit) return core.step(message);',
        to: '    if (meta.index > 0) return core.step(message);',
      },
    ],
  },
  {
    name: 'install-unfinished',
    description: 'does not complete an interrupted snapshot install on restart',
    edits: [
      {
        file: 'packages/core/src/driver/recover-start.ts',
        from: '  const installed = machine.installedSnapshot?.();',
        to: '  const installed = undefined as SnapshotMeta | undefined;',
      },
    ],
  },
  {
    name: 'compact-unsynced',
    description: 'compacts entries that the state machine has applied but not fsynced',
    edits: [
      {
        file: 'packages/core/src/state/compaction.ts',
        from: '    return Math.min(this.#synced, feed.applied, feed.known, heldAt() ?? Number.POSITIVE_INFINITY);',
        to: '    return Math.min(feed.applied, feed.known, heldAt() ?? Number.POSITIVE_INFINITY);',
      },
    ],
  },
  {
    name: 'skip-while-sealed',
    description: 'skips entries committed while the state machine was blocked',
    edits: [
      {
        file: 'packages/core/src/state/apply-feed.ts',
        from: '      this.#isRefused = true;\n      return;',
        to: '      this.#isRefused = true;\n      this.#applied = last.index;\n      return;',
      },
    ],
  },
  {
    name: 'apply-twice',
    description: 'reapplies the last applied entry on restart',
    edits: [
      {
        file: 'packages/core/src/state/apply-feed.ts',
        from: '    this.#applied = options.applied;',
        to: '    this.#applied = LogIndex(Math.max(0, options.applied - 1));',
      },
    ],
  },
  {
    name: 'snapshot-behind-commit',
    listed: 22,
    description: 'installs a snapshot older than its commit index',
    edits: [
      {
        file: 'packages/core/src/raft/follower.ts',
        from: '  if (meta.index > log.commit && isMember(core, meta)) {',
        to: '  if (isMember(core, meta)) {',
      },
      {
        file: 'packages/core/src/raft/raft-log.ts',
        from: '    if (snapshot.index <= this.#commit)',
        to: '    if (snapshot.index < 0)',
      },
      // The driver and the state machine also reject stale snapshots, so disable their checks too.
      {
        file: 'packages/core/src/snapshot/snapshot-install.ts',
        from: '    if (core.commit < meta.index) {',
        to: '    if (meta.index > 0) {',
      },
      {
        file: 'packages/core/src/snapshot/snapshot-install.ts',
        from: '    if (feed.applied >= meta.index) return this.#handleInstalled(meta, true);',
        to: '',
      },
      {
        file: 'packages/core/src/snapshot/snapshot-install.ts',
        from: '    if (!ok || feed.applied >= meta.index) {',
        to: '    if (!ok) {',
      },
      {
        file: 'test/simulator/machine.ts',
        from: '      if (this.#state.index >= meta.index) {',
        to: '      if (this.#state.index < 0) {',
      },
    ],
  },
  {
    name: 'compact-during-install',
    listed: 23,
    description: 'compacts past the snapshot that a follower is installing, which then needs another',
    edits: [
      {
        file: 'packages/core/src/state/compaction.ts',
        from: '    return Math.min(this.#synced, feed.applied, feed.known, heldAt() ?? Number.POSITIVE_INFINITY);',
        to: '    return Math.min(this.#synced, feed.applied, feed.known);',
      },
    ],
  },
  {
    name: 'sessions-not-in-snapshot',
    listed: 26,
    description: 'omits client sessions from snapshots, so that retries are applied twice',
    edits: [
      {
        file: 'test/simulator/key-value.ts',
        from: '  const sessions = [...state.sessions];',
        to: '  const sessions = [];',
      },
    ],
  },
  {
    name: 'term-after-entries',
    listed: 27,
    description: 'writes the term and vote in a batch after the one with the entries',
    edits: [
      {
        file: 'packages/core/src/raft/ready.ts',
        from: '  core.prevHardState = hardState;',
        to: '  if (write.entries.length === 0) core.prevHardState = hardState;',
      },
      {
        file: 'packages/core/src/raft/ready.ts',
        from: '  return { sequence, hardState: isChanged ? hardState : undefined, ...write, mustSync };',
        to: '  return { sequence, hardState: isChanged && write.entries.length === 0 ? hardState : undefined, ...write, mustSync };',
      },
    ],
  },
  {
    name: 'ignore-failed-write',
    listed: 29,
    description: 'continues after a failed write (LevelDB acknowledges later writes but loses them)',
    edits: [
      {
        file: 'packages/core/src/log/memory-log.fixture.ts',
        from: '      this.#isPoisoned = true;\n      this.#options.onFatal?.(this.#failure);\n      return;',
        to: '      this.#failure = undefined;',
      },
    ],
  },
];
