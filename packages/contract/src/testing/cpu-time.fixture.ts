/**
 * Returns the calling thread's user and system CPU time. A test that limits the work caused by hostile input compares
 * two readings, because elapsed time also depends on the machine's load.
 */
export function readOwnThreadCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
