// Deals with the passwords that were rotated after a snapshot was saved. See contract/external-passwords.ts.
import type { Call, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { CapturedPassword, ExternalPasswords } from '@lockstep/contract/external-passwords';
import { NamespaceId, splitMountId, TimeMs } from '@lockstep/contract/ids';
import { ReadSet } from '@lockstep/contract/read-set';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { namespaceRecordKey } from '@lockstep/engine-system/namespaces/keys';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { clusterMounts } from '@lockstep/storage/mounts';
import {
  passwordTestsInFlightMax,
  passwordTestsPerNamespaceMax,
  passwordTestsTimeoutMs,
  requestDeadlineMs,
} from '../../../limits.ts';
import type { Carryover, RestoreContext } from '../../../request/record-rules.ts';
import { findEngineForScheduledJob } from '../../../request/routing/resolve-mount.ts';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { findScope, isNamespaceLive, rootScope } from '../../../request/scope.ts';

/** Maximum paths in a warning, and warnings about rejected passwords. */
const namedPathsMax = 20;

interface PasswordMount {
  readonly view: MountView;
  /** With the path of its namespace. */
  readonly path: string;
  readonly passwords: ExternalPasswords<Call, Uint8Array>;
}

type MountPassword = CapturedPassword<Call, Uint8Array> & { readonly mount: PasswordMount };

/**
 * Keeps passwords across a restore. The restore's log entry is not encrypted, so the leader holds them in memory, and
 * writes them afterwards. They are lost if it stops in between.
 */
export function carryExternalPasswords(runtime: EngineRunner): Carryover {
  return async (restore, context) => {
    const now = TimeMs(context.savedMs + context.ageMs - runtime.time.offsetMs);
    const mounts = await listPasswordMounts(runtime);
    const captured: MountPassword[] = [];
    const index = await restore(async () => {
      for (const mount of mounts) {
        const call = runtime.createInternalCall(mount.view, now, AbortSignal.timeout(requestDeadlineMs));
        for (const password of await mount.passwords.capture(call)) captured.push({ ...password, mount });
      }
      return {};
    });
    if (!context.needsShares) await writeCapturedPasswords(runtime, captured, { ...context, now });
    return index;
  };
}

async function writeCapturedPasswords(
  runtime: EngineRunner,
  captured: readonly MountPassword[],
  { warn, now }: RestoreContext & { readonly now: TimeMs },
): Promise<void> {
  const signal = AbortSignal.timeout(passwordTestsTimeoutMs);
  const kept: string[] = [];
  const lost: string[] = [];
  await runConcurrently(captured, async ({ mount, path, carry }) => {
    const view = findEngineForScheduledJob(runtime, mount.view.id)?.view;
    if (view === undefined) return;
    try {
      const reads = new ReadSet();
      const call = runtime.trackReads(reads, () => runtime.createInternalCall(view, now, signal));
      const encoded = await runtime.trackReadsAsync(reads, () => carry(call));
      if (encoded.length === 0) return;
      const facts = encoded.map((fact) => ({ mount: view.id, factVersion: runtime.factVersion, fact }));
      await runtime.recordFacts({ facts, expects: reads.take([]) }, performance.now() + requestDeadlineMs);
      kept.push(mount.path + path);
    } catch (error) {
      // The restore has succeeded, so it must not report a failure.
      if (!(error instanceof LockstepError)) throw error;
      lost.push(mount.path + path);
    }
  });
  if (kept.length > 0)
    warn(`the password of ${formatPaths(kept)} has changed since the snapshot, so the restore kept the newer one`);
  if (lost.length > 0)
    warn(
      `the newer password of ${formatPaths(lost)} could not be kept; lockstep lease resume --dry-run tests the restored one`,
    );
}

/** Logs in with each stored password. Returns the paths of the rejected ones, and warnings that name the repairs. */
export async function testExternalPasswords(
  runtime: EngineRunner,
  now: TimeMs,
): Promise<{ readonly rejected: readonly string[]; readonly warnings: readonly string[] }> {
  const signal = AbortSignal.timeout(passwordTestsTimeoutMs);
  const tests = [];
  for (const mount of await listPasswordMounts(runtime)) {
    const { view, path, passwords } = mount;
    const call = runtime.createInternalCall(view, now, signal);
    for (const test of await passwords.listTests(call)) tests.push({ ...test, path: path + test.path, call, mount });
  }
  const results = await runConcurrently(tests, async (test) =>
    signal.aborted ? 'unknown' : await test.logIn(test.call),
  );

  const rejected = tests.filter((_test, at) => results[at] === 'rejected');
  const untested = tests.filter((_test, at) => results[at] === 'unknown').map(({ path }) => path);
  const warnings = rejected
    .slice(0, namedPathsMax)
    .map(({ path, repair }) => `the password of ${path} no longer works; ${repair}`);
  if (untested.length > 0)
    warnings.push(
      `the password of ${formatPaths(untested)} could not be tested, and fails if it was rotated after the snapshot`,
    );
  return { rejected: rejected.map(({ path }) => path), warnings };
}

async function listPasswordMounts(runtime: EngineRunner): Promise<readonly PasswordMount[]> {
  const scopes = [rootScope];
  const prefix = namespaceRecordKey('');
  for await (const key of scanKeys(runtime.state(clusterMounts.namespace), prefix)) {
    const id = NamespaceId(key.slice(prefix.length));
    const scope = isNamespaceLive(runtime, id) ? findScope(runtime, id) : undefined;
    if (scope !== undefined) scopes.push(scope);
  }
  const pacer = { yieldedAtMs: performance.now() };
  const mounts: PasswordMount[] = [];
  for (const scope of scopes) {
    await yieldIfTimeSliceElapsed(pacer);
    for (const { id } of readMountTable(runtime.state(scope.mounts.system)).mounts) {
      const mount = findEngineForScheduledJob(runtime, id);
      const passwords = mount?.engine.externalPasswords;
      if (mount && passwords) mounts.push({ view: mount.view, path: scope.path + mount.view.path, passwords });
    }
  }
  return mounts;
}

/** Each namespace has its own limit, so that its silent databases do not use up the time of the others. */
function runConcurrently<T extends { readonly mount: PasswordMount }, R>(
  items: readonly T[],
  run: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const createLimiter = (inFlightMax: number) => new ConcurrencyLimiter({ inFlightMax, queuedMax: items.length });
  const shared = createLimiter(passwordTestsInFlightMax);
  const limiters = new Map<NamespaceId, ConcurrencyLimiter>();
  return Promise.all(
    items.map((item) => {
      const { namespace } = splitMountId(item.mount.view.id);
      const limiter = limiters.get(namespace) ?? createLimiter(passwordTestsPerNamespaceMax);
      limiters.set(namespace, limiter);
      return limiter.run(() => shared.run(() => run(item)));
    }),
  );
}

function formatPaths(paths: readonly string[]): string {
  const more = paths.length > namedPathsMax ? ` and ${paths.length - namedPathsMax} more` : '';
  return paths.toSorted().slice(0, namedPathsMax).join(', ') + more;
}
