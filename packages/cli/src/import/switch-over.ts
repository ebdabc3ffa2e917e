import { hash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { exitRemote, Failure, localFailure } from '../failure.ts';
import { changedBy, pathsIn } from './changed-things.ts';
import { JournalReader } from './journal-reader.ts';
import { catchUpRoundsMax, heldPathsMax, holdSeconds, settlesMs } from './limits.ts';
import { type Mount, mountsThere, moveMounts } from './mounts.ts';
import { each, type Move } from './move.ts';
import { Report } from './report.ts';
import { checkEngineSettings, checkRestrictions } from './restrictions.ts';
import { Refusal } from './side.ts';

interface Switch {
  readonly move: Move;
  readonly mount: Mount;
  readonly journal: JournalReader;
  /** The mount's path in `sys/forwarding`. */
  readonly entry: string;
  readonly tell: (line: string) => void;
}

/** Digest of each resource as last read from the source, by path. */
type Digests = Map<string, string>;

/**
 * Switches a forwarded mount to the target cluster. Copies the mount while clients keep writing, then pauses writes
 * only for the last journal entries, so the pause does not depend on the mount's size. If anything is missing, the
 * mount stays forwarded.
 */
export async function switchOver(given: Move, named: string, tell: Switch['tell']): Promise<void> {
  const [mount] = await mountsThere(given, named);
  if (mount === undefined) return;
  const entry = `sys/forwarding/mounts/${mount.path.slice(0, -1)}`;
  if (!(await isForwarded(given, mount)))
    throw localFailure(
      `${mount.path} is not forwarded, so there is nothing to switch`,
      `lockstep write -force ${entry}`,
    );
  const copied: Digests = new Map();
  const journal = new JournalReader(given.to, mount.path);
  const move = { ...given, to: journal.guardedSide, replaces: given.overwrites, onRead: digestsInto(copied) };
  const of: Switch = { move, mount, journal, entry, tell };
  await journal.start();
  try {
    await journal.during(copyAll(of));
    tell(`${mount.path}: copied; catching up with its clients`);
    for (let round = 1; round <= catchUpRoundsMax; round++) {
      const paths = await journal.take();
      await journal.during(copyAgain(of, paths));
      if (paths.length <= heldPathsMax) break;
    }
    await holdAndSwitch(of);
  } catch (fault) {
    // Forwarding a switched mount again would hide what clients have written here since.
    if (await isForwarded(given, mount)) await given.to.ask('POST', entry, { hold: false });
    await journal.end();
    throw fault;
  }
  await findBypassingWrites(of, copied);
}

async function isForwarded({ to }: Move, { path }: Mount): Promise<boolean> {
  const { mounts = {} } = (await to.ask('GET', 'sys/forwarding')) ?? {};
  return Object.hasOwn(mounts as JsonObject, path);
}

function digestsInto(digests: Digests): NonNullable<Move['onRead']> {
  return (path, state) => {
    if (state === undefined) digests.delete(path);
    else digests.set(path, hash('sha256', JSON.stringify(state), 'base64'));
  };
}

/**
 * Copies the whole mount. Deleting target-only paths requires `--overwrite`, because only the operator knows whether
 * they were deleted on the source or created on the target.
 */
async function copyAll(of: Switch): Promise<void> {
  const { move, mount } = of;
  await moveMounts(move, mount.path);
  await checkRestrictions(move, mount);
  if (!move.report.isAllMoved) requireAll(of);
  const onlyHere = await pathsOnlyHere(move, mount);
  if (move.overwrites) return await copyAgain(of, [...onlyHere]);
  for (const path of onlyHere)
    move.report.find(
      changedBy(mount, path)?.path ?? path,
      'differs',
      'only this cluster has it; --overwrite deletes it',
    );
}

async function pathsOnlyHere({ from, to }: Move, mount: Mount): Promise<ReadonlySet<string>> {
  const paths = new Set<string>();
  for await (const path of pathsIn(to, mount)) paths.add(path);
  for await (const path of pathsIn(from, mount)) paths.delete(path);
  return paths;
}

/** Reports the secrets and roles that clients would miss if the mount were forwarded again. */
export async function findOnlyHere(move: Move, named: string): Promise<void> {
  for (const mount of await mountsThere({ ...move, report: new Report(() => {}) }, named))
    for (const path of await pathsOnlyHere(move, mount))
      move.report.find(changedBy(mount, path)?.path ?? path, 'differs', 'only this cluster has it');
}

async function copyAgain({ move, mount }: Switch, written: readonly string[]): Promise<void> {
  const things = new Map(written.flatMap((path) => changedBy(mount, path) ?? []).map((thing) => [thing.path, thing]));
  await each(move, things.values(), {
    pathOf: ({ path }) => path,
    move: async ({ path, copy }) => {
      move.report.forget(path);
      await copy({ ...move, overwrites: true, replaces: true, goesByTimes: true });
    },
  });
  if (written.some((path) => /^(?:config(?:\/|$)|root$|issuer\/[^/]+$)/.test(path)))
    await checkEngineSettings(move, mount);
}

/**
 * Pauses writes and switches the mount. The server rejects the switch if the journal has a write after the cursor; the
 * pause only makes that unlikely.
 */
async function holdAndSwitch(of: Switch): Promise<void> {
  const { move, mount, journal, entry, tell } = of;
  const heldMs = performance.now();
  await move.to.ask('POST', entry, { hold: true, hold_for: holdSeconds });
  await Promise.all([setTimeout(settlesMs), copyAgain(of, await journal.take())]);
  for (let round = 1; ; round++) {
    await copyAgain(of, await journal.take());
    requireAll(of);
    try {
      await move.to.ask('DELETE', entry, undefined, { cursor: journal.cursor });
      break;
    } catch (fault) {
      // The response to a first try may have been lost.
      if (!(await isForwarded(move, mount))) break;
      if (!(fault instanceof Refusal) || round === catchUpRoundsMax) throw fault;
    }
  }
  tell(`${mount.path}: switched; writes were held for ${((performance.now() - heldMs) / 1000).toFixed(1)} s`);
}

function requireAll({ move: { report }, mount }: Switch): void {
  if (report.isWhole && report.isAllMoved) return;
  throw new Failure(
    exitRemote,
    `not all of ${mount.path} could be moved; it is still forwarded to the old Vault\n\n${report.asText(false)}`,
  );
}

/**
 * Scans the source after the switch for writes sent directly to it, which the journal cannot record. Does not block
 * clients.
 */
async function findBypassingWrites({ move, mount, tell }: Switch, copied: Digests): Promise<void> {
  tell(`${mount.path}: checking the old Vault for writes that bypassed this cluster`);
  const now: Digests = new Map();
  const scan = { isDryRun: true, replaces: false, goesByTimes: true, onRead: digestsInto(now) };
  await moveMounts({ ...move, ...scan, report: new Report(() => {}) }, mount.path);
  for (const path of new Set([...copied.keys(), ...now.keys()]))
    if (copied.get(path) !== now.get(path))
      move.report.find(
        path,
        'differs',
        'it changed in the old Vault after it was copied; the mount is switched without that change',
      );
}
