import { exitRemote, Failure, localFailure } from '../failure.ts';
import { parallelDefault } from '../import/limits.ts';
import { loginKinds, secretKinds } from '../import/kinds.ts';
import { isSame, moveOnlyVersion, plainSecrets } from '../import/kv-secrets.ts';
import { kindOfLogin, type Mount, mountsIn, versionOf } from '../import/mounts.ts';
import { each, type Move, told } from '../import/move.ts';
import { moveObject, moveObjects } from '../import/objects.ts';
import { movePolicy } from '../import/policies.ts';
import { Report } from '../import/report.ts';
import { Refusal, type Side, sideOf } from '../import/side.ts';
import type { Settings } from '../settings.ts';
import type { Terminal } from '../terminal.ts';
import { type Opener, restoreAside } from './aside.ts';

export interface PathsWanted {
  readonly file: string;
  readonly opener: Opener;
  readonly paths: readonly string[];
  readonly isDryRun: boolean;
  readonly overwrites: boolean;
}

/** Restores selected paths from a snapshot into the cluster, with the permissions of the token in `settings`. */
export async function restorePaths(terminal: Terminal, settings: Settings, wanted: PathsWanted): Promise<Report> {
  const to = sideOf(settings, 'LOCKSTEP_TOKEN');
  const report = new Report((line) => terminal.printError(`${line}\n`));
  // Validate the token before prompting for key shares.
  await to.ask('GET', 'auth/token/lookup-self').catch(refused);
  await restoreAside(terminal, wanted, async (aside) => {
    const from = sideOf(aside, 'LOCKSTEP_TOKEN');
    const { isDryRun, overwrites } = wanted;
    const rest = { parallel: parallelDefault, goesByTimes: false, given: new Map() };
    const move: Move = { from, to, report, isDryRun, overwrites, ...rest };
    for (const path of wanted.paths) await told(report, path, () => restorePath(move, path.replace(/^\/+/, '')));
  });
  return report;
}

function refused(fault: unknown): never {
  if (fault instanceof Refusal) throw new Failure(exitRemote, `the cluster refuses the token: ${fault.message}`);
  throw fault;
}

const notThere = 'it did not exist or was deleted when the snapshot was saved';

/** Restores one secret, policy, role or configuration, or everything under a path that ends with a slash. */
async function restorePath(move: Move, path: string): Promise<void> {
  if (/^sys\/policies\/(acl|password)\/[^/]+$/.test(path)) {
    await requireReadable(move.to, path);
    if (!(await movePolicy(move, path))) move.report.find(path, 'cannot-move', notThere);
    return;
  }
  const mount = await mountOf(move.from, path);
  const below = path.slice(mount?.path.length);
  if (mount?.type === 'kv') return await restoreSecrets(move, mount, below);
  const kinds =
    mount?.path.startsWith('auth/') === true ? loginKinds[kindOfLogin(mount.type)] : secretKinds[mount?.type ?? ''];
  const kind = kinds?.find((one) => (one.is === 'one' ? below === one.path : below.startsWith(`${one.path}/`)));
  if (mount === undefined || kind === undefined)
    throw localFailure(
      `${path} can't be restored by itself`,
      'Specify a kv secret, a policy (sys/policies/acl/NAME), a role or a configuration (pki/roles/NAME, auth/approle/role/NAME).',
    );
  await requireReadable(move.to, path);
  if (path.endsWith('/')) return await moveObjects(move, mount.path, kind);
  if ((await move.from.ask('GET', path)) === undefined) return move.report.find(path, 'cannot-move', notThere);
  await moveObject(move, path, kind);
}

async function mountOf(from: Side, path: string): Promise<Mount | undefined> {
  const all = [
    ...mountsIn(await from.ask('GET', 'sys/auth'), 'auth/'),
    ...mountsIn(await from.ask('GET', 'sys/mounts'), ''),
  ];
  return all.find((mount) => path.startsWith(mount.path));
}

async function restoreSecrets(move: Move, mount: Mount, below: string): Promise<void> {
  const isVersioned = versionOf(mount) === '2';
  const isFolder = below === '' || below.endsWith('/');
  const secrets = isFolder
    ? plainSecrets(move.from, `${mount.path}${isVersioned ? 'metadata/' : ''}`, below)
    : [{ path: below }];
  await each(move, secrets, {
    pathOf: ({ path }) => `${mount.path}${path}`,
    move: async ({ path }) => {
      await requireReadable(move.to, `${mount.path}${isVersioned ? 'data/' : ''}${path}`);
      if (isVersioned) await restoreNewest(move, mount.path, path);
      else if ((await move.from.ask('GET', `${mount.path}${path}`)) === undefined)
        move.report.find(`${mount.path}${path}`, 'cannot-move', notThere);
      else await moveOnlyVersion(move, mount.path, path);
    },
  });
}

/** Restores a secret's latest value as a new version. Check-and-set protects against concurrent writes. */
async function restoreNewest({ from, to, report, isDryRun }: Move, mount: string, path: string): Promise<void> {
  const [at, name] = [`${mount}data/${path}`, `${mount}${path}`];
  const data = (await from.ask('GET', at))?.['data'];
  if (data === undefined || data === null) return report.find(name, 'cannot-move', notThere);
  const now = await to.ask('GET', at);
  if (isSame(now?.['data'], data)) return report.count(name, 'same');
  const about = await to.ask('GET', `${mount}metadata/${path}`);
  const newest = Number(about?.['current_version'] ?? 0);
  if (!isDryRun) {
    const written = await to.ask('POST', at, { data, options: { cas: newest } });
    if (written === undefined)
      return report.find(name, 'failed', `there is no kv mount at ${mount} now: enable it first`);
    if (!isSame((await to.ask('GET', at))?.['data'], data))
      return report.find(name, 'failed', 'the value read back differs from the one written');
  }
  report.count(`${name}, as version ${newest + 1}`, 'moved');
}

/** Requires read access in the live cluster, so that a snapshot cannot be used to bypass current policies. */
async function requireReadable(to: Side, path: string): Promise<void> {
  const { capabilities } = (await to.ask('POST', 'sys/capabilities-self', { paths: [path] })) ?? {};
  const held = Array.isArray(capabilities) ? capabilities : [];
  if (!held.includes('read') && !held.includes('root')) throw new Refusal(403, 'the token may not read it');
}
