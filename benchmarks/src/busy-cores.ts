import { readFileSync } from 'node:fs';
import { readCpuSeconds } from '@lockstep/test/support/cpu-time';

/** Linux reports CPU time to user space in hundredths of a second (USER_HZ). */
const ticksPerSecond = 100;

/**
 * Measures the cores used by processes other than `pids`. Background load makes results on a shared machine less
 * reliable.
 */
export class BackgroundCpuMeter {
  readonly #pids: readonly number[];
  #busySeconds: number;
  #ownSeconds: number;
  #atMs: number;

  constructor(pids: readonly number[]) {
    this.#pids = pids;
    this.#busySeconds = readBusySeconds();
    this.#ownSeconds = this.#readOwnSeconds();
    this.#atMs = performance.now();
  }

  /** Returns the average number of cores used since the previous call, or since construction. */
  read(): number {
    const busy = readBusySeconds();
    const own = this.#readOwnSeconds();
    const nowMs = performance.now();
    const others = busy - this.#busySeconds - (own - this.#ownSeconds);
    const cores = (others * 1000) / Math.max(1, nowMs - this.#atMs);
    this.#busySeconds = busy;
    this.#ownSeconds = own;
    this.#atMs = nowMs;
    return Math.max(0, Math.round(cores * 100) / 100);
  }

  #readOwnSeconds(): number {
    return this.#pids.reduce((sum, pid) => sum + (readCpuSeconds(pid) ?? 0), 0);
  }
}

/**
 * Returns the busy time of all CPUs from /proc/stat (see proc(5)). Excludes idle and iowait, and includes steal time.
 */
function readBusySeconds(): number {
  const fields = (readFileSync('/proc/stat', 'utf8').split('\n')[0] ?? '').trim().split(/\s+/).slice(1, 9).map(Number);
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0, steal = 0] = fields;
  return (user + nice + system + irq + softirq + steal) / ticksPerSecond;
}
