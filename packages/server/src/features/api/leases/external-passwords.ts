// Deals with the passwords that were rotated after a snapshot was saved. See contract/external-passwords.ts.
import type { Call, EncodedDecision, Engine, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { NamespaceId, splitMountId, type TimeMs } from '@lockstep/contract/ids';
import { ReadSet } from '@lockstep/contract/read-set';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { namespaceRecordKey } from '@lockstep/engine-system/namespaces/keys';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { clusterMounts } from '@lockstep/storage/mounts';
import { passwordTestsTimeoutMs, requestDeadlineMs } from '../../../limits.ts';
import { runEffectSteps } from '../../../request/effect-steps.ts';
import type { Carryover } from '../../../request/record-rules.ts';
import { findEngineForScheduledJob } from '../../../request/routing/resolve-mount.ts';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { findScope, isNamespaceLive, rootScope } from '../../../request/scope.ts';

/** Maximum concurrent test logins after a restore. */
const passwordTestsInFlightMax = 64;
/** Maximum of those for one namespace, which stays far below a database's limit of connections. */
const passwordTestsPerNamespaceMax = 8;

/** Maximum paths in a warning, and warnings about rejected passwords. */
const namedPathsMax = 20;

interface PasswordMount {
  readonly view: MountView;
  /** With the path of its namespace. */
  readonly path: string;
  readonly listTests: NonNullable<Engine['listPasswordTests']>;
}

export interface PasswordReport {
  /** The paths of the passwords that the other system rejects. */
  readonly rejected: readonly string[];
  /** The paths of the rejected passwords that were replaced. */
  readonly rotated: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Rotates the stale passwords of a restored cluster that needs no `lockstep lease resume`. If the leader stops first,
 * the next read of each password does it.
 */
export function repairPasswordsAfterRestore(runtime: EngineRunner): Carryover {
  return async (restore, { needsShares, warn }) => {
    const index = await restore();
    try {
      if (needsShares || !runtime.areExternalCallsAllowed()) return index;
      const now = await runtime.confirmRead(performance.now() + requestDeadlineMs);
      const { rotated, warnings } = await checkExternalPasswords(runtime, now, { rotates: true });
      if (rotated.length > 0) warn(`the password of ${formatPaths(rotated)} no longer worked, and was rotated`);
      for (const warning of warnings) warn(warning);
    } catch (error) {
      // The restore has succeeded, so it must not report a failure.
      if (!(error instanceof LockstepError)) throw error;
    }
    return index;
  };
}

/** Logs in with each stored password. With `rotates`, replaces the rejected ones that the engines can replace. */
export async function checkExternalPasswords(
  runtime: EngineRunner,
  now: TimeMs,
  { rotates }: { readonly rotates: boolean },
): Promise<PasswordReport> {
  const signal = AbortSignal.timeout(passwordTestsTimeoutMs);
  const tests = [];
  for (const mount of await listPasswordMounts(runtime)) {
    const call = runtime.createInternalCall(mount.view, now, signal);
    for (const test of await mount.listTests(call)) tests.push({ ...test, path: mount.path + test.path, call, mount });
  }
  const results = await runConcurrently(tests, async (test) =>
    signal.aborted ? 'unknown' : await test.logIn(test.call),
  );
  const stale = tests.filter((_test, at) => results[at] === 'rejected');
  const untested = tests.filter((_test, at) => results[at] === 'unknown').map(({ path }) => path);

  const deadline = performance.now() + requestDeadlineMs;
  const areRotated = await runConcurrently(
    stale,
    async ({ mount, rotate }) =>
      rotates && rotate !== undefined && (await tryRotation(runtime, { view: mount.view, now, deadline }, rotate)),
  );
  const rejected = stale.filter((_test, at) => areRotated[at] === false);
  const warnings = rejected.slice(0, namedPathsMax).map(({ path, repair, rotate }) => {
    const nextStep = rotates || rotate === undefined ? repair : 'lockstep lease resume rotates it';
    return `the password of ${path} no longer works; ${nextStep}`;
  });
  if (untested.length > 0)
    warnings.push(
      `the password of ${formatPaths(untested)} could not be tested, and fails if it was rotated after the snapshot`,
    );
  const rotated = stale.filter((_test, at) => areRotated[at] === true);
  return { rejected: rejected.map(({ path }) => path), rotated: rotated.map(({ path }) => path), warnings };
}

/** Returns false if the rotation fails. Once it has started, the engine's timer repeats it. */
async function tryRotation(
  runtime: EngineRunner,
  { view, now, deadline }: { readonly view: MountView; readonly now: TimeMs; readonly deadline: number },
  rotate: (call: Call) => Promise<EncodedDecision>,
): Promise<boolean> {
  const reads = new ReadSet();
  const signal = AbortSignal.timeout(Math.max(0, Math.ceil(deadline - performance.now())));
  try {
    const call = runtime.trackReads(reads, () => runtime.createInternalCall(view, now, signal));
    await runEffectSteps(runtime, { call, reads, decision: { reply: {}, effect: rotate }, deadline });
    return true;
  } catch (error) {
    if (error instanceof LockstepError) return false;
    throw error;
  }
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
      const listTests = mount?.engine.listPasswordTests;
      if (mount && listTests) mounts.push({ view: mount.view, path: scope.path + mount.view.path, listTests });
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
