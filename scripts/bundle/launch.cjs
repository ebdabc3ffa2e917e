'use strict';
const { accessSync, constants, existsSync, mkdirSync, readFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const { acquireBundle, bundlesFolder, root } = require('./checkout-bundles.cjs');

/** If the sources change during this many builds in a row, the program runs from the sources. */
const buildsMax = 3;

/** Runs `packages/MEMBER/src/main.ts` in this process: from a current bundle if possible, and else from the sources. */
function launch(/** @type {string} */ member) {
  const folder = listPreloads().some(mayPatchModules) ? undefined : ensureBundle();
  if (folder === undefined) void import(`../../packages/${member}/src/main.ts`);
  else require(join(folder, `${member}-main.cjs`));
}

function ensureBundle() {
  try {
    for (let builds = 0; ; builds++) {
      const folder = acquireBundle();
      if (folder !== undefined || builds === buildsMax) return folder;
      runBuilder();
    }
  } catch (error) {
    // The checkout is read-only, or belongs to another user.
    if (['EACCES', 'EROFS'].includes(Object(error).code)) return undefined;
    throw error;
  }
}

function runBuilder() {
  // On a read-only file system, a recursive `mkdirSync` reports ENOENT instead of EROFS.
  accessSync(findExistingFolder(bundlesFolder), constants.W_OK);
  mkdirSync(bundlesFolder, { recursive: true });
  if (require('node:tty').isatty(2)) process.stderr.write('lockstep: bundling the changed sources …\n');
  const { spawnSync } = require('node:child_process');
  const { status } = spawnSync(process.execPath, [join(__dirname, 'update.mjs')], {
    cwd: root,
    env: {},
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  if (status !== 0) process.exit(1);
}

/**
 * Returns `folder` if it exists, and otherwise its nearest ancestor that does.
 *
 * @param {string} folder
 * @returns {string}
 */
function findExistingFolder(folder) {
  return existsSync(folder) ? folder : findExistingFolder(dirname(folder));
}

/** Lists the options that make Node.js run other code first, each with its value. */
function listPreloads() {
  const words = [...process.execArgv, ...(process.env['NODE_OPTIONS'] ?? '').split(' ')];
  return words.flatMap((word, at) => {
    const match = /^"?(--import|--require|-r|--(?:experimental[-_])?loader|--eval|-e)(?:=(.*))?$/s.exec(word);
    return match === null ? [] : [{ option: match[1], value: match[2] ?? words[at + 1] ?? '' }];
  });
}

/**
 * Reports whether a preloaded module could change one of ours, which would have no effect on the bundle.
 * Only a module that registers no hooks and imports nothing but Node's own modules cannot.
 *
 * @param {{ option: string | undefined, value: string }} preload
 */
function mayPatchModules({ option, value }) {
  const source = option === '--import' ? readPreload(value) : undefined;
  return (
    source === undefined ||
    /\bregister(Hooks)?\b|\b(createRequire|require|import)\(|\b(from|import)\s*['"](?!node:)/.test(source)
  );
}

function readPreload(/** @type {string} */ specifier) {
  if (specifier.startsWith('data:text/javascript,')) return require('node:querystring').unescape(specifier);
  const file = specifier.startsWith('file:') ? new URL(specifier) : specifier;
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

module.exports = { launch };
