import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { recordFigure } from '../../support/figures.ts';
import type { WriteWorkload } from '../upgrade/write-load.ts';
import { MiB, readMetric, requireNoExit, type SeededCluster } from './seeded-cluster.ts';

const sampleIntervalMs = 100;

/** Runs the steps of a scenario under load. It measures each step, and checks what must hold after all of them. */
export class StepRecorder {
  readonly #seeded: SeededCluster;
  readonly #load: WriteWorkload;
  readonly #report: (line: string) => void;
  #term: number | undefined;

  constructor(seeded: SeededCluster, load: WriteWorkload, report: (line: string) => void) {
    this.#seeded = seeded;
    this.#load = load;
    this.#report = report;
  }

  /**
   * Runs a step and reports its measurements. Throws if a node has exited or diverged, if a write has failed with an
   * internal error, if a node under load then accepts no writes, or if an election took place.
   */
  async run<T>(name: string, step: () => Promise<T>): Promise<T> {
    const { cluster, records } = this.#seeded;
    this.#term ??= await this.#readTerm();
    this.#report(name);
    const startedMs = performance.now();
    const peak = { diskBytes: 0, memoryBytes: 0 };
    const sample = (): void => {
      peak.diskBytes = Math.max(peak.diskBytes, ...cluster.nodes.map(({ disk }) => disk.usedBytes()));
      peak.memoryBytes = Math.max(peak.memoryBytes, ...cluster.nodes.map(readAnonymousMemoryBytes));
    };
    const sampler = setInterval(sample, sampleIntervalMs);
    const result = await step().finally(() => clearInterval(sampler));
    const seconds = (performance.now() - startedMs) / 1_000;
    requireNoExit(cluster);
    await this.#load.progress(5);
    for (const node of cluster.nodes)
      assert.equal(/^.*"(state-differs|quarantined|fatal)".*$/m.exec(node.logged)?.[0], undefined, node.name);
    const times = this.#load.acknowledged.map((write) => write.acknowledgedMs).filter((ms) => ms > startedMs);
    const gapMs = times.reduce((longest, ms, at) => Math.max(longest, ms - (times[at - 1] ?? startedMs)), 0);
    const disk = `${Math.round(peak.diskBytes / MiB)} MiB (${(peak.diskBytes / records.bytes).toFixed(1)} x state)`;
    this.#report(
      `  took ${seconds.toFixed(1)} s; ${times.length} writes, longest gap ${Math.round(gapMs)} ms; peak disk ${disk}, memory ${Math.round(peak.memoryBytes / MiB)} MiB`,
    );
    recordFigure('anonymous memory of a node (MiB)', peak.memoryBytes / MiB);
    assert(!this.#load.failures.has(500), 'a write failed with an internal error');
    assert.equal(await this.#readTerm(), this.#term, `an election took place during "${name}"`);
    return result;
  }

  /** Kills the leader and waits for its successor. This is the only election that `run` permits. */
  async killLeader(leader: TestNode): Promise<void> {
    await leader.process.kill();
    const killedTerm = this.#term;
    const elected = [...leader.logged.matchAll(/"event":"leader".*"term":(\d+)/g)].at(-1)?.[1];
    assert.equal(Number(elected), killedTerm, 'an election took place before the leader was killed');
    this.#term = await this.#readTerm();
  }

  async #readTerm(): Promise<number> {
    return await readMetric(await this.#seeded.cluster.waitForLeader(), 'lockstep_raft_term');
  }
}

/** Returns a node's memory without its mapped files, which the kernel can evict (see proc(5)). */
function readAnonymousMemoryBytes({ process: { pid } }: TestNode): number {
  if (pid === undefined) return 0;
  return Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) * 1024;
}
