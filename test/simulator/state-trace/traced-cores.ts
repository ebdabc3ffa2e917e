import type { RaftOptions } from '@lockstep/core/raft/core';
import type { Raft } from '@lockstep/core/raft/raft';
import { createTracedRaft } from './traced-raft.ts';

/** Returns a factory for Raft cores that print one JSON line per step, as input for etcd's tla/validate.sh. */
export function createTracedRaftFactory(
  print: (line: string) => void,
  nowMs: () => number,
): (options: RaftOptions) => Raft {
  return (options) =>
    createTracedRaft(options, (event) => print(JSON.stringify({ tag: 'trace', ts: nowMs() / 1000, event })));
}
