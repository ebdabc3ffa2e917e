/**
 * Node.js arguments for a node process. A busy leader allocates off-heap buffers as fast as it writes its log. With a
 * small heap, V8 would run many full collections per second and use a quarter of the CPU time. A 128 MiB initial old
 * space prevents that, and so does counting the buffers toward the heap's limit instead of a low one of their own.
 * With a semi-space of 64 MiB, most requests end before a collection has to copy their objects. V8 grows the
 * semi-space only under load.
 *
 * V8 aborts the process if a function is deoptimized during a fast API call that returns a value ("Lazy deopt after a
 * fast API call with return value is unsupported"). That has happened in `timingSafeEqual`, which every decryption
 * calls. A node therefore makes only ordinary calls.
 *
 * A diagnostic report would include the environment, which may contain cloud credentials. `process.report.excludeEnv`
 * does not apply to worker threads, but the option does. scripts/package/lockstep.sh passes the same arguments.
 */
export const nodeJsArguments: readonly string[] = [
  '--initial-old-space-size=128',
  '--max-semi-space-size=64',
  '--external-memory-accounted-in-global-limit',
  '--no-turbo-fast-api-calls',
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
