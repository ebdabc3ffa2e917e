// `npm run uninstall:user` removes what `install:user` or `install:cli` installed. It deletes no data.
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync, realpathSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { fail } from './toolchain.mjs';

const home = homedir();
const builds = join(home, '.local/lib/lockstep');
const command = join(home, '.local/bin/lockstep');
const nodeFolder = resolve(home, process.env['XDG_DATA_HOME'] || '.local/share', 'lockstep');
/** @type {readonly [path: string, description: string][]} */
const dataDescriptions = [
  [nodeFolder, 'the secrets, seal key and backups of lockstep up'],
  [join(home, '.config/lockstep'), 'your contexts, with their tokens'],
  [join(home, '.vault-token'), "a token, which Vault's CLI also uses"],
];

/** Reports whether an installation wrote a command. Another program, such as npm, may use the same path. */
function isOurs(/** @type {string} */ path) {
  const status = lstatSync(path, { throwIfNoEntry: false });
  if (status === undefined) return false;
  const target = status.isSymbolicLink() ? readlinkSync(path) : readFileSync(path, 'latin1');
  return /lib.lockstep.\d{17}/.test(target);
}

/** Returns the folder of the builds, or only the builds if that folder has other content, such as a node's data. */
function listBuildPaths() {
  if (!existsSync(builds)) return [];
  const names = readdirSync(builds);
  const ours = names.filter((name) => /^(\d{17}|\.build-\w{6})$/.test(name));
  return ours.length === names.length ? [builds] : ours.map((name) => join(builds, name));
}

/** The node of `lockstep up --systemd` would fail when it next loads code. */
function requireNoUnit() {
  const folder = join(home, '.config/systemd/user');
  const units = existsSync(folder) ? readdirSync(folder).filter((name) => /^lockstep.*\.service$/.test(name)) : [];
  // A unit has the program's real path, which does not start with `builds` if that has a symbolic link.
  const unit = units.find((name) => /\/lib\/lockstep\/\d+\//.test(readFileSync(join(folder, name), 'utf8')));
  if (unit !== undefined)
    fail(`${unit} uses the program; first run: systemctl --user disable --now ${unit} && rm '${join(folder, unit)}'`);
}

/** A running node would fail in the same way. A system without `ps`, such as Windows, is not checked. */
function requireNoProcess() {
  if (!existsSync(builds)) return;
  const { stdout } = spawnSync('ps', ['-A', '-ww', '-o', 'pid=', '-o', 'args='], { encoding: 'utf8' });
  // The launcher gives Node.js the program's real path.
  const prefix = ` ${realpathSync(builds)}/`;
  const running = stdout?.split('\n').find((line) => /^\d{17}\//.test(line.split(prefix)[1] ?? ''));
  if (running !== undefined)
    fail(
      `process ${Number.parseInt(running, 10)} uses the program; first stop it, for example lockstep up with Ctrl-C`,
    );
}

if (process.argv.length > 2) fail('this command takes no arguments; it removes the program, and keeps your data');
requireNoUnit();
requireNoProcess();
const removed = [...[command, `${command}.cmd`].filter(isOurs), ...listBuildPaths()];
for (const path of removed) {
  rmSync(path, { recursive: true });
  console.log(`Removed ${path}`);
}
if (removed.length === 0) console.log(`Lockstep is not installed in ${builds}.`);
const remaining = dataDescriptions.filter(([path]) => existsSync(path));
console.log(remaining.length > 0 ? 'This data remains:' : 'No data remains in the default folders.');
for (const [path, description] of remaining) console.log(`  ${path}: ${description}`);
if (process.platform !== 'win32') console.log('Any folder that you gave to lockstep up --dir also remains.');
