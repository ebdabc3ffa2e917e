import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { compileFsyncShim, getFsyncShimUnavailableReason } from './compile-shim.ts';
import {
  type PowerCutDataLossModel,
  simulatePowerCut,
  type DiskStateAtPowerOn,
  captureDiskStateAtPowerOn,
} from './power-cut.ts';

// Each test runs a process that kills itself with SIGKILL, then simulates a power cut using the fsync calls recorded by
// unsynced.c.
const directory = realpathSync(mkdtempSync(join(tmpdir(), 'power-cut-')));
const reason = getFsyncShimUnavailableReason();
let shim: string;
let home: string;
let homes = 0;

beforeAll(() => {
  if (reason === undefined) shim = compileFsyncShim(directory);
});
beforeEach((context) => {
  if (reason !== undefined) context.skip(reason);
  home = join(directory, `node-${homes++}`);
  mkdirSync(join(home, 'data'), { recursive: true });
  writeFileSync(join(home, 'config.json'), '{}');
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const strict: PowerCutDataLossModel = { names: 'strict', survivingTailFraction: () => 0 };
const journaled: PowerCutDataLossModel = { names: 'journaled', survivingTailFraction: () => 0 };

/**
 * Runs a script in `data` with the shim preloaded, then kills it. The script can use `fs`, `sync(path)` and
 * `write(path, text)`.
 */
function run(script: string): DiskStateAtPowerOn {
  const before = captureDiskStateAtPowerOn(home);
  const program = `
    const fs = require('node:fs');
    process.chdir(${JSON.stringify(join(home, 'data'))});
    const sync = (path) => { const file = fs.openSync(path, 'r'); fs.fsyncSync(file); fs.closeSync(file); };
    const write = (path, text) => fs.appendFileSync(path, text);
    const at = (name) => process.cwd() + '/' + name;
    ${script}
    process.kill(process.pid, 'SIGKILL');`;
  const ended = spawnSync(process.execPath, ['-e', program, '--', '--config', join(home, 'config.json')], {
    env: { LD_PRELOAD: shim },
    encoding: 'utf8',
  });
  expect([ended.signal, ended.stderr]).toEqual(['SIGKILL', '']);
  return before;
}

function readDataFiles(): { readonly [name: string]: string } {
  const names = readdirSync(join(home, 'data'), { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  return Object.fromEntries(
    names.map((one) => [
      join(one.parentPath, one.name).slice(home.length + '/data/'.length),
      readFileSync(join(one.parentPath, one.name), 'utf8'),
    ]),
  );
}

test('keeps synced bytes and discards later ones', () => {
  const before = run(`write(at('a'), 'synced'); sync(at('a')); write(at('a'), ' and not');`);
  expect(readDataFiles()).toEqual({ a: 'synced and not' });
  expect(simulatePowerCut(home, before, strict)).toMatchObject({ bytesLost: 8, namesLost: 0 });
  expect(readDataFiles()).toEqual({ a: 'synced' });
});

test('can keep part of the unsynced tail', () => {
  const before = run(`write(at('a'), 'synced'); sync(at('a')); write(at('a'), ' and not');`);
  simulatePowerCut(home, before, { names: 'strict', survivingTailFraction: () => 0.5 });
  expect(readDataFiles()).toEqual({ a: 'synced and' });
});

test('removes an unsynced file, and empties one if only its directory was synced', () => {
  const before = run(`write(at('a'), 'name'); sync(at('.')); write(at('b'), 'nothing');`);
  simulatePowerCut(home, before, strict);
  expect(readDataFiles()).toEqual({ a: '' });
});

test('restores a large file to its last sync', () => {
  const before = run(`
    for (let n = 0; n < 20; n++) { write(at('a'), String(n % 10).repeat(10_000)); sync(at('a')); }
    write(at('a'), 'x'.repeat(10_000));`);
  simulatePowerCut(home, before, strict);
  expect(readDataFiles()['a']).toBe(Array.from({ length: 20 }, (_, n) => String(n % 10).repeat(10_000)).join(''));
});

test('undoes an unsynced rename in the strict model', () => {
  writeFileSync(join(home, 'data', 'current'), 'old');
  const script = `write(at('new'), 'new'); sync(at('new')); fs.renameSync(at('new'), at('current'));`;
  simulatePowerCut(home, run(script), strict);
  expect(readDataFiles()).toEqual({ current: 'old', new: 'new' });
});

test('keeps a rename after its directory is synced', () => {
  writeFileSync(join(home, 'data', 'current'), 'old');
  const script = `write(at('new'), 'new'); sync(at('new')); fs.renameSync(at('new'), at('current')); sync(at('.'));`;
  simulatePowerCut(home, run(script), strict);
  expect(readDataFiles()).toEqual({ current: 'new' });
});

test('restores an unlinked file unless its directory was synced', () => {
  writeFileSync(join(home, 'data', 'a'), 'kept');
  const before = run(`fs.unlinkSync(at('a'));`);
  expect(readDataFiles()).toEqual({});
  expect(simulatePowerCut(home, before, strict)).toMatchObject({ namesBack: 1 });
  expect(readDataFiles()).toEqual({ a: 'kept' });
  simulatePowerCut(home, run(`fs.unlinkSync(at('a')); sync(at('.'));`), strict);
  expect(readDataFiles()).toEqual({});
});

test('keeps only directory changes made before the last sync in the journaled model', () => {
  writeFileSync(join(home, 'data', 'a'), '');
  const before = run(`
    fs.renameSync(at('a'), at('b')); write(at('c'), 'c'); sync(at('c')); fs.renameSync(at('b'), at('d'));`);
  simulatePowerCut(home, before, journaled);
  expect(readDataFiles()).toEqual({ b: '', c: 'c' });
});

test('removes a directory and its contents unless its own entry is durable', () => {
  const before = run(`fs.mkdirSync(at('new')); write(at('new/a'), 'a'); sync(at('new/a')); sync(at('new'));`);
  simulatePowerCut(home, before, strict);
  expect(readDataFiles()).toEqual({});
  simulatePowerCut(
    home,
    run(`fs.mkdirSync(at('new')); write(at('new/a'), 'a'); sync(at('new/a')); sync(at('.'));`),
    strict,
  );
  expect(readDataFiles()).toEqual({ 'new/a': 'a' });
});

test('discards unsynced appends to an existing file', () => {
  writeFileSync(join(home, 'audit.log'), 'before');
  const before = run(`write(at('../audit.log'), ' and after');`);
  expect(existsSync(join(home, 'cut/journal'))).toBe(true);
  simulatePowerCut(home, before, strict);
  expect(readFileSync(join(home, 'audit.log'), 'utf8')).toBe('before');
});

test('keeps writes to a file opened with O_DSYNC', () => {
  const before = run(`
    const file = fs.openSync(at('marker'), fs.constants.O_CREAT | fs.constants.O_RDWR | fs.constants.O_DSYNC);
    fs.writeSync(file, Buffer.from('first'), 0, 5, 0);
    fs.writeSync(file, Buffer.from('second'), 0, 6, 0);`);
  simulatePowerCut(home, before, strict);
  expect(readDataFiles()).toEqual({ marker: 'second' });
});
