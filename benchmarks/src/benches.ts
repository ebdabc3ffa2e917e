import { tmpdir } from 'node:os';
import { benchAccounts } from './database/bench-accounts.ts';
import type { Choices } from '@lockstep/test/support/choices';
import { benchLeases } from './leases/bench-leases.ts';
import { doors } from '@lockstep/test/support/pki-cluster';
import { benchRaft } from './raft/bench-raft.ts';
import { benchCatchUp } from './raft/catch-up.ts';
import { benchEndurance } from './raft/endurance.ts';
import { benchFailover } from './raft/failover.ts';
import { benchWidth } from './raft/width.ts';
import { benchStorage } from './storage/bench-storage.ts';
import { vaultBenches } from './vault/benches.ts';

/** One kind of measurement: what it is asked with, and what it tells. */
export interface Bench {
  readonly usage: string;
  readonly options: readonly string[];
  /** Options without a value. */
  readonly flags?: readonly string[];
  /** What can stand after the name; the choice `word`. */
  readonly words?: readonly string[];
  readonly run: (choices: Choices, report: (line: string) => void) => Promise<object>;
}

const secondsMax = 3_600;
const nodesMax = 9;

export const benches: { readonly [name: string]: Bench } = {
  ...vaultBenches,
  'database-users': {
    usage: `  database-users
              users of a real PostgreSQL a second, each with a lease, from three real processes on this machine
    --seconds 20      how long to measure, after warming up
    --concurrency 32  requests under way at once
    --door grpc       which door to ask: grpc or http
`,
    options: ['seconds', 'concurrency', 'door'],
    run: (choices, report) =>
      benchAccounts(
        {
          seconds: choices.count('seconds', 20, secondsMax),
          concurrency: choices.count('concurrency', 32, 1_024),
          door: choices.oneOf('door', doors),
        },
        report,
      ),
  },
  leases: {
    usage: `  leases      how long many leases that fall due together take to be gone, and how other requests are served meanwhile
    --leases 100000   how many, all held by one token, which is revoked
    --concurrency 32  requests under way at once for each node, while they are given out
`,
    options: ['leases', 'concurrency'],
    run: (choices, report) =>
      benchLeases(
        {
          leases: choices.count('leases', 100_000, 10_000_000),
          concurrency: choices.count('concurrency', 32, 1_024),
        },
        report,
      ),
  },
  raft: {
    usage: `  raft        commits and linearizable reads a second of consensus alone, beside the disk's fsync rate
    --nodes 3         how many nodes, each a process
    --seconds 4       how long to measure each figure, after warming up
    --rounds 3        how often to go through all of them; medians are told
    --bytes 256       one payload
    --dir FOLDER      on the disk that is meant (default: the system's folder for temporary files)
    --against-nodes N instead: what a commit costs the leader, compared with a cluster of N nodes, in turns: at the same rates,
                      and with as many in flight (9 rounds of 2 s)
    --kills N         instead: how long no write is acknowledged when the leader is killed, N times
    --minutes M       instead: memory and disk under load over M minutes, with 64 in flight (or --in-flight N)
`,
    options: ['nodes', 'seconds', 'rounds', 'bytes', 'dir', 'against-nodes', 'kills', 'minutes', 'in-flight'],
    run: runRaft,
  },
  'catch-up': {
    usage: `  catch-up    a follower that was killed comes back many entries later, and catches up while the leader serves
    --nodes 3         how many nodes, each a process
    --entries 1000000 how many entries later
    --bytes 256       one entry
    --snapshot-mib 64 how large a snapshot of the state is
    --dir FOLDER      on the disk that is meant (default: the system's folder for temporary files)
`,
    options: ['nodes', 'entries', 'bytes', 'snapshot-mib', 'dir'],
    run: (choices, report) =>
      benchCatchUp(
        {
          nodes: choices.count('nodes', 3, nodesMax),
          entries: choices.count('entries', 1_000_000, 100_000_000),
          bytes: choices.count('bytes', 256, 1024 * 1024),
          snapshotMiB: choices.count('snapshot-mib', 64, 4_096),
          directory: choices.text('dir', tmpdir()),
        },
        report,
      ),
  },
  storage: {
    usage: `  storage     the log's layout and LevelDB's settings, compared in turns: a record for each entry or for each
              write, buffers, blocks, cache, compression, and a plain file
    --seconds 1       how long to write with each of them, for each kind of write
    --rounds 3        how often to go through all of them; medians are told
    --dir FOLDER      on the disk that is meant (default: the system's folder for temporary files)
`,
    options: ['seconds', 'rounds', 'dir'],
    run: (choices, report) =>
      benchStorage(
        {
          times: {
            diskMs: 500,
            warmUpMs: 300,
            measureMs: choices.count('seconds', 1, secondsMax) * 1_000,
            settleMs: 60,
          },
          rounds: choices.count('rounds', 3, 100),
          directory: choices.text('dir', tmpdir()),
        },
        report,
      ),
  },
};

function runRaft(choices: Choices, report: (line: string) => void): Promise<object> {
  const nodes = choices.count('nodes', 3, nodesMax);
  const bytes = choices.count('bytes', 256, 1024 * 1024);
  const directory = choices.text('dir', tmpdir());
  const rounds = choices.count('rounds', 3, 100);
  const times = { diskMs: 300, warmUpMs: 1_000, measureMs: choices.count('seconds', 4, secondsMax) * 1_000 };
  choices.requireAtMostOne(['against-nodes', 'kills', 'minutes']);
  if (choices.has('kills'))
    return benchFailover({ nodes, bytes, directory, kills: choices.count('kills', 20, 10_000) }, report);
  if (choices.has('minutes')) {
    const minutes = choices.count('minutes', 20, 24 * 60);
    const inFlight = choices.count('in-flight', 64, 16_384);
    return benchEndurance({ nodes, bytes, directory, minutes, inFlight }, report);
  }
  if (choices.has('against-nodes')) {
    const width = { nodes, againstNodes: choices.otherWidth(nodes, nodesMax), bytes, directory };
    const measureMs = choices.count('seconds', 2, secondsMax) * 1_000;
    return benchWidth({ ...width, times: { ...times, measureMs }, rounds: choices.count('rounds', 9, 100) }, report);
  }
  return benchRaft({ nodes, times, rounds, bytes, directory }, report);
}
