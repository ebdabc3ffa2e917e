// The bundles of a checkout: which one is current, and which are in use. README.md states the rules.
'use strict';
const { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');

const root = join(__dirname, '../..');
const bundlesFolder = join(root, 'node_modules/.cache/bundles');
const currentFile = join(bundlesFolder, 'current.json');
/** How long a process in another PID namespace, which cannot be looked up, is assumed to run. */
const foreignProcessLifetimeMs = 24 * 3_600_000;

const readCurrent = () => (existsSync(currentFile) ? readFileSync(currentFile, 'utf8') : '');
const getPidNamespace = () => statSync('/proc/self/ns/pid', { throwIfNoEntry: false })?.ino ?? 0;

/** Returns the folder of a bundle of the present sources, if there is one. The folder stays until this process ends. */
function acquireBundle() {
  const current = readCurrent();
  if (current === '') return undefined;
  const { name, inputs } = JSON.parse(current);
  if (inputs.some(([path, changedMs]) => readChangeTimeMs(path) !== changedMs)) return undefined;
  const userFile = join(bundlesFolder, name, 'users', `${getPidNamespace()}-${process.pid}`);
  try {
    writeFileSync(userFile, '');
  } catch (error) {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  }
  // A builder publishes its bundle before it lists the users of the others. If none has published, it will see this one.
  return readCurrent() === current ? join(bundlesFolder, name) : undefined;
}

/**
 * Returns when a file of the checkout last changed, or 0 if it is missing. No program can set a file's ctime, but that of
 * a dependency also changes when pnpm links the file into another checkout.
 */
function readChangeTimeMs(path) {
  const status = statSync(`${root}/${path}`, { throwIfNoEntry: false });
  return (path.startsWith('node_modules/') ? status?.mtimeMs : status?.ctimeMs) ?? 0;
}

/** Makes a bundle the current one, and deletes the others that no process uses. The caller holds the build lock. */
function publishBundle(name, inputs) {
  const draft = join(bundlesFolder, name, 'current.json');
  writeFileSync(draft, JSON.stringify({ name, inputs }));
  renameSync(draft, currentFile);
  for (const other of readdirSync(bundlesFolder))
    if (other.startsWith('bundle-') && other !== name && !isInUse(join(bundlesFolder, other, 'users')))
      rmSync(join(bundlesFolder, other), { recursive: true, force: true, maxRetries: 3 });
}

function isInUse(usersFolder) {
  return (existsSync(usersFolder) ? readdirSync(usersFolder) : []).some((user) => {
    const [namespace, pid] = user.split('-').map(Number);
    if (namespace !== getPidNamespace())
      return Date.now() - statSync(join(usersFolder, user)).mtimeMs < foreignProcessLifetimeMs;
    try {
      return process.kill(pid, 0);
    } catch (error) {
      return error.code !== 'ESRCH';
    }
  });
}

module.exports = { acquireBundle, bundlesFolder, publishBundle, readChangeTimeMs, root };
