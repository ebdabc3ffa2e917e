import { cpus, loadavg, totalmem } from 'node:os';

export interface MachineReport {
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly node: string;
  readonly openssl: string;
  /** One-minute load average, including the benchmark. Results are unreliable if it is far above `cores`. */
  readonly loadAverage: number;
}

/** Returns the hardware and runtime details to record with a result. */
export function describeMachine(): MachineReport {
  const all = cpus();
  return {
    cpu: all[0]?.model.trim() ?? 'unknown',
    cores: all.length,
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    node: process.versions.node,
    openssl: process.versions.openssl ?? 'unknown',
    loadAverage: Math.round((loadavg()[0] ?? Number.NaN) * 10) / 10,
  };
}
