// `npm run install:cli` installs only the CLI. It needs Node 20.12 and npm, on Linux, macOS or Windows.
// The build runs in a temporary copy of the sources, without the packages that only the server or the tests need.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { describeUnsuitableLibc, fail, installPackages, isRunningNodeSupported } from './toolchain.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const sources = ['LICENSE', 'package.json', 'packages', 'pnpm-lock.yaml', 'pnpm-workspace.yaml', 'protos', 'scripts'];
const buildTools = ['@lockstep/dev-cluster', 'core-js', 'core-js-compat', 'rolldown'];
/** The large dependencies of the server. */
const serverDependencies = /^(@azure\/|@harperfast\/|@redis\/|(google-auth-library|koffi|level|mysql2|openpgp)$)/;
/** The oldest glibc 2.x on which the bundled Node.js runs. */
const nodeGlibcMinorMin = 28;

function main() {
  const prefix = parsePrefix();
  const libc = isRunningNodeSupported() ? undefined : describeUnsuitableLibc(nodeGlibcMinorMin);
  if (libc !== undefined) fail(`this system has ${libc}, so run this command with Node 26 or later.`);
  console.log('Building the CLI.');
  const workspace = realpathSync.native(mkdtempSync(join(tmpdir(), 'lockstep-install-')));
  process.on('exit', () => rmSync(workspace, { recursive: true, force: true, maxRetries: 3 }));
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
  const filter = (/** @type {string} */ path) => !/^(node_modules|dist)$|\.test\.tsx?$/.test(basename(path));
  for (const name of sources) cpSync(join(root, name), join(workspace, name), { recursive: true, filter });
  removeUnneededDependencies(workspace);
  const node = installPackages(workspace, ['--frozen-lockfile', '--ignore-scripts', '--loglevel=error']);
  // The build records the checkout's commit.
  const env = { ...process.env, GIT_DIR: join(root, '.git'), GIT_WORK_TREE: root };
  const args = [join(workspace, 'scripts/package/install-cli.ts'), ...(prefix === undefined ? [] : [prefix])];
  process.exitCode = spawnSync(node, args, { env, stdio: 'inherit' }).status ?? 1;
}

function parsePrefix() {
  try {
    const { prefix } = parseArgs({ options: { prefix: { type: 'string' } } }).values;
    return prefix && resolve(prefix);
  } catch {
    return fail('usage: npm run install:cli [-- --prefix FOLDER], which installs the command in FOLDER/bin');
  }
}

/** Removes each from its package.json and from the lock file, so that the others keep their versions and hashes. */
function removeUnneededDependencies(/** @type {string} */ workspace) {
  const lockFile = join(workspace, 'pnpm-lock.yaml');
  const [head, importers = '', tail] = readFileSync(lockFile, 'utf8').split(/(?<=^importers:\n)|(?=^packages:\n)/m);
  const kept = importers.split(/(?=^ {2}\S)/m).flatMap((importer) => {
    const member = /^ {2}(\S+):/.exec(importer)?.[1];
    if (member === undefined) return importer;
    return member === '.' || sources.includes(member.split('/')[0] ?? '')
      ? pruneMember(workspace, member, importer)
      : [];
  });
  writeFileSync(lockFile, [head, ...kept, tail].join(''));
}

/** Rewrites a member's package.json, and returns the new text of its entry in the lock file. */
function pruneMember(/** @type {string} */ workspace, /** @type {string} */ member, /** @type {string} */ importer) {
  const file = join(workspace, member, 'package.json');
  const manifest = JSON.parse(readFileSync(file, 'utf8'));
  const removed = new Set();
  for (const kind of ['dependencies', 'devDependencies', 'optionalDependencies'])
    for (const name of Object.keys(manifest[kind] ?? {})) {
      if (isNeeded(member, kind, name)) continue;
      delete manifest[kind][name];
      removed.add(name);
    }
  writeFileSync(file, JSON.stringify(manifest));
  return importer
    .replaceAll(/^ {6}'?([^\s']+)'?:\n(?: {8}.*\n)+/gm, (entry, name) => (removed.has(name) ? '' : entry))
    .replaceAll(/^( {4}\w+:)\n(?! {6})/gm, '$1 {}\n');
}

function isNeeded(/** @type {string} */ member, /** @type {string} */ kind, /** @type {string} */ name) {
  if (member !== '.') return kind !== 'devDependencies' && !serverDependencies.test(name);
  return kind === 'optionalDependencies' ? !isRunningNodeSupported() : buildTools.includes(name);
}

main();
