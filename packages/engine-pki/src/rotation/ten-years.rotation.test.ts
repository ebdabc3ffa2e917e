// Runs a rotating root and a rotating intermediate CA for ten years of virtual time. OpenSSL verifies the certificates.
import type { Decision } from '@lockstep/contract/engine';
import { ReadSet } from '@lockstep/contract/read-set';
import type { EngineHarness } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { rotationStorageKey } from '../keys.ts';
import { getStringField } from '../pki-mount.fixture.ts';
import { dayMs, type IssuedLeaf, issueLeaf, listIds, read, readRoots, TestNamespace } from './rotation.fixture.ts';

const rootDays = 1080;
const tickMs = 60 * dayMs;

test('no issuance fails in ten years with a leader change at every step and a restore', async () => {
  const space = new TestNamespace();
  const root = await space.mountRoot(rootDays);
  const child = await space.mountChild('child', 'root', rootDays / 3);
  const startMs = space.nowMs;
  const steps = new Map<string, number>();
  let leaves: readonly IssuedLeaf[] = [];
  let staleRoots = await readRoots(root);
  let restore: (() => void) | undefined;
  let hasRestored = false;
  const runTimers = async (): Promise<void> => {
    for (const [path, mount] of space.mounts)
      for (const type of await runWithLeaderChange(mount))
        steps.set(`${path} ${type}`, (steps.get(`${path} ${type}`) ?? 0) + 1);
  };

  while (space.nowMs < startMs + 3653 * dayMs) {
    space.advance((await findNextStop(space)) - space.nowMs);
    leaves = leaves.filter(({ notAfterMs }) => notAfterMs > space.nowMs);
    const before = await readRoots(root);
    if (!hasRestored && restore === undefined && space.nowMs >= startMs + 1620 * dayMs - tickMs)
      restore = saveSnapshot(space);
    await runTimers();
    if (restore !== undefined && (await read(root, 'rotation'))['stage'] === 'prepared') {
      // The restore loses the prepared root.
      const lost = await read(root, 'trust-bundle');
      restore();
      restore = undefined;
      hasRestored = true;
      space.advance(dayMs);
      await runTimers();
      const bundle = await read(root, 'trust-bundle');
      expect(bundle['certificates']).not.toEqual(lost['certificates']);
      expect(Number(bundle['sequence'])).toBeGreaterThan(Number(lost['sequence']));
      expect((await read(root, 'rotation'))['stage']).toBe('prepared');
      leaves = leaves.filter(({ notAfterMs }) => notAfterMs > space.nowMs);
    }
    const roots = await readRoots(child);
    expect(roots).toEqual(await readRoots(root));
    const fresh = [await issueLeaf(root), await issueLeaf(child)];
    // A verifier that last fetched the bundle two stops ago accepts new certificates too.
    for (const leaf of fresh) space.verify(leaf, staleRoots);
    staleRoots = before;
    leaves = [...leaves, ...fresh];
    // Certificates with the same chain verify alike.
    for (const leaf of new Map(leaves.map((one) => [one.chain.join(), one])).values()) space.verify(leaf, roots);
    for (const mount of [root, child]) {
      expect((await read(mount, 'rotation'))['problem']).toBe('');
      expect((await listIds(mount, 'keys')).length).toBeLessThanOrEqual(3);
    }
  }

  expect(hasRestored).toBe(true);
  // A root lives for 1,080 days and is prepared every 540. The restore repeats one preparation.
  expect(['prepare', 'activate', 'retire'].map((step) => steps.get(`root pki/rotation-${step}`))).toEqual([7, 6, 5]);
  expect(steps.get('child pki/rotation-activate')).toBeGreaterThanOrEqual(19);
  expect((await listIds(child, 'issuers')).length).toBeLessThanOrEqual(7);
});

/** Returns the time of the next step of any mount, or of the next regular issuance. */
async function findNextStop({ mounts, nowMs }: TestNamespace): Promise<number> {
  const statuses = await Promise.all([...mounts.values()].map((mount) => read(mount, 'rotation')));
  const times = statuses.map((status) => Date.parse(getStringField(status, 'next_step_time')));
  const rootMs = mounts.get('root')?.state.wakesAt(rotationStorageKey) ?? Infinity;
  return Math.max(nowMs + 1000, Math.min(nowMs + tickMs, rootMs, ...times));
}

/**
 * Runs the timer on three leaders. The first is killed before it proposes its decision. The second is deposed, and its
 * proposal arrives after that of the third. Returns the types of the recorded events.
 */
async function runWithLeaderChange(mount: EngineHarness): Promise<readonly string[]> {
  if (mount.state.due(mount.nowMs()).length === 0) return [];
  await decideTimer(mount);
  const deposed = await decideTimer(mount);
  const decision = await decideTimer(mount);
  expect(mount.record(decision).kind).toBe('applied');
  expect(mount.record(deposed).kind).toBe('conflict');
  return (decision.events ?? []).map(({ type }) => type);
}

async function decideTimer(mount: EngineHarness): Promise<Decision<Uint8Array>> {
  const reads = new ReadSet();
  const call = mount.call();
  const decision = await mount.engine.due?.(
    { ...call, state: reads.track(call.mount.id, call.state) },
    rotationStorageKey,
  );
  if (decision === undefined) throw new Error('the engine has no timers');
  return { ...decision, expects: reads.takeForDecision(call.mount.id, decision, true) };
}

/** Returns a function that restores the current state and timers of all mounts. */
function saveSnapshot({ mounts }: TestNamespace): () => void {
  const saved = [...mounts.values()].map((mount) => ({
    mount,
    entries: mount.state.entries(),
    dueMs: mount.state.wakesAt(rotationStorageKey),
  }));
  return () => {
    for (const { mount, entries, dueMs } of saved) {
      mount.state.transact(1, (state) => {
        for (const [key] of mount.state.entries()) state.delete(key);
        for (const [key, value] of entries) state.put(key, value);
        state.wake(rotationStorageKey, dueMs);
      });
      mount.markRollback();
    }
  };
}
