/**
 * Node.js arguments for a node process. A busy leader allocates off-heap buffers as fast as it writes its log. With a
 * small heap, V8 would run many full collections per second and use a quarter of the CPU time. A 128 MiB initial old
 * space prevents that. A 16 MiB semi-space instead of the default 64 MiB saves memory and shortens collection pauses,
 * at the same CPU time.
 *
 * A diagnostic report would include the environment, which may contain cloud credentials. `process.report.excludeEnv`
 * does not apply to worker threads, but the option does. scripts/package/lockstep.sh passes the same arguments.
 */
export const nodeJsArguments: readonly string[] = [
  '--initial-old-space-size=128',
  '--max-semi-space-size=16',
  '--report-exclude-env',
];

/** Environment variables for a node process. They take effect only at its start, so every launcher sets them. */
export const nodeJsEnvironment: { readonly [name: string]: string } = {
  // The size of the libuv thread pool, which LevelDB shares with Node.js.
  UV_THREADPOOL_SIZE: '16',
  // By default, glibc gives each thread an arena, up to eight for each core. Each arena keeps tens of MiB that the
  // databases have freed, and that no other arena can use. See M_ARENA_MAX in mallopt(3).
  MALLOC_ARENA_MAX: '4',
};
