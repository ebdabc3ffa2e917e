import { availableParallelism, cpus } from 'node:os';

/** Returns the Node.js version and CPU details to report with measurements. */
export function getNodeVersionAndCpu(): { readonly node: string; readonly cpu: string; readonly cores: number } {
  return { node: process.version, cpu: cpus()[0]?.model ?? 'unknown', cores: availableParallelism() };
}
