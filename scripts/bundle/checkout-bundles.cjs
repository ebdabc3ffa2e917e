// The bundles of a checkout: which one is current, and which are in use. README.md states the rules.
'use strict';
const { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');

/** @typedef {readonly (readonly [path: string, changedMs: number])[]} Inputs */

const root = join(__dirname, '../..');
const bundlesFolder = join(root, 'node_modules/.cache/bundles');
const currentFile = join(bundlesFolder, 'current.json');
/** How long a process in another PID namespace, which cannot be looked up, is assumed to run. */
const foreignProcessLifetimeMs = 24 * 3_600_000;

const getPidNamespace = () => statSync('/proc/self/ns/pid', { throwIfNoEntry: false })?.ino ?? 0;

/** Returns the folder of a usable bundle of the present sources, if there is one. It stays until this process ends. */
function acquireBundle() {
  try {
    const current = readFileSync(currentFile, 'utf8');
    /** @type {{ name: string, inputs: Inputs }} */
    const { name, inputs } = JSON.parse(current);
    if (inputs.some(([path, changedMs]) => readChangeTimeMs(path) !== changedMs)) return undefined;
    writeFileSync(join(bundlesFolder, name, 'users', `${getPidNamespace()}-${process.pid}`), '');
    // A builder publishes its bundle before it lists the users of the others.
    // If none has published, it will see this user.
    return readFileSync(currentFile, 'utf8') === current ? join(bundlesFolder, name) : undefined;
  } catch (error) {
    // A power cut can leave an empty file.
    if (error instanceof SyntaxError || ['ENOENT', 'EACCES', 'EROFS'].includes(Object(error).code)) return undefined;
    throw error;
  }
}

/**
 * Returns when a file of the checkout last changed, or 0 if it is missing. No program can set a file's ctime, but that
 * of a dependency also changes when pnpm links the file into another checkout.
 */
function readChangeTimeMs(/** @type {string} */ path) {
  const status = statSync(`${root}/${path}`, { throwIfNoEntry: false });
  return (path.startsWith('node_modules/') ? status?.mtimeMs : status?.ctimeMs) ?? 0;
}

/** Makes a bundle the current one, and deletes the others that no process uses. The caller holds the build lock. */
function publishBundle(/** @type {string} */ name, /** @type {Inputs} */ inputs) {
  const draft = join(bundlesFolder, name, 'current.json');
  writeFileSync(draft, JSON.stringify({ name, inputs }));
  renameSync(draft, currentFile);
  for (const other of readdirSync(bundlesFolder).filter((entry) => entry.startsWith('bundle-') && entry !== name)) {
    const folder = join(bundlesFolder, other);
    const mayDelete = [0, statSync(folder).uid].includes(process.getuid?.() ?? 0);
    if (mayDelete && !isInUse(join(folder, 'users'))) rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

function isInUse(/** @type {string} */ usersFolder) {
  return (existsSync(usersFolder) ? readdirSync(usersFolder) : []).some((user) => {
    const [namespace, pid] = user.split('-');
    if (Number(namespace) !== getPidNamespace())
      return Date.now() - statSync(join(usersFolder, user)).mtimeMs < foreignProcessLifetimeMs;
    try {
      return process.kill(Number(pid), 0);
    } catch (error) {
      return Object(error).code !== 'ESRCH';
    }
  });
}

module.exports = { acquireBundle, bundlesFolder, publishBundle, readChangeTimeMs, root };
