import { execFile, spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { createTrustedDirectory } from './open-directory.ts';
import { prepareWorkloadDirectory, publishFiles, removeWorkloadDirectory } from './workload-directory.ts';

const root = mkdtempSync(join(tmpdir(), 'lockstep-directory-'));
const access = { kind: 'agent' } as const;
let folder: string;
let directory: string;
/** A directory that the agent must not touch. */
let outside: string;

beforeEach(() => {
  folder = mkdtempSync(join(root, 'test-'));
  directory = join(folder, 'orders');
  outside = join(folder, 'outside');
  prepareWorkloadDirectory(directory, access);
  mkdirSync(outside);
  writeFileSync(join(outside, 'key'), 'untouched');
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

const publish = (files: { readonly [name: string]: string }): Promise<void> =>
  publishFiles(directory, access, new Map(Object.entries(files)));
const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
const listGenerations = (): readonly string[] =>
  readdirSync(directory).filter((name) => /^\.\.[\da-f]{16}$/.test(name));
const readOutside = (): unknown => [readdirSync(outside), readFileSync(join(outside, 'key'), 'utf8')];

describe('publishFiles', () => {
  it('replaces and removes files, and keeps one earlier generation', async () => {
    for (const value of ['1', '2']) await publish({ key: value, old: value });
    await publish({ key: '3', '.env': '3' });
    expect(
      readdirSync(directory)
        .filter((name) => !name.startsWith('..'))
        .toSorted(),
    ).toEqual(['.env', 'key']);
    expect([read('key'), listGenerations().length]).toEqual(['3', 2]);
    removeWorkloadDirectory(directory);
    expect(existsSync(directory)).toBe(false);
  });

  it.each(['../key', 'a/b', '..data', '..', '.', ''])('rejects the name %j', async (name) => {
    await expect(publish({ [name]: 'x' })).rejects.toThrow('is not a valid file name');
  });

  it("never shows another process a key with another key's certificate", async () => {
    await publish({ key: '0', cert: '0' });
    // A generation can be deleted under a slow reader, which then starts again.
    const script = `seen=0; last=0; while [ $seen -lt 20 ]; do
      cd -P "$0/..data" 2> /dev/null && read key 2> /dev/null < key && read cert 2> /dev/null < cert || continue
      [ "$key" = "$cert" ] || exit 1; [ "$key" = "$last" ] || seen=$((seen + 1)); last=$key; done`;
    const reading = promisify(execFile)('bash', ['-c', script, directory]);
    for (let count = 1; reading.child.exitCode === null; count++)
      await publish({ key: `${count}\n`, cert: `${count}\n` });
    await reading;
  });

  it('keeps the previous files if a write fails', async () => {
    await publish({ key: 'old', cert: 'old' });
    const script = `const { publishFiles } = await import(process.argv[1]);
      await publishFiles(process.argv[2], { kind: 'agent' }, new Map([['key', 'new'], ['cert', 'x'.repeat(100_000)]]));`;
    const args = [
      '--fsize=50000',
      process.execPath,
      '--input-type=module',
      '-e',
      script,
      join(import.meta.dirname, 'workload-directory.ts'),
      directory,
    ];
    expect(spawnSync('prlimit', args, { encoding: 'utf8', env: { PATH: process.env['PATH'] } }).stderr).toContain(
      'EFBIG',
    );
    expect([read('key'), read('cert'), listGenerations().length]).toEqual(['old', 'old', 1]);
  });
});

describe('a planted link', () => {
  it("is refused in place of a workload's directory", () => {
    symlinkSync(outside, join(folder, 'linked'));
    expect(() => prepareWorkloadDirectory(join(folder, 'linked'), { kind: 'everyone' })).toThrow('is a symbolic link');
    removeWorkloadDirectory(join(folder, 'linked'));
    expect(readOutside()).toEqual([['key'], 'untouched']);
  });

  it('is replaced where a file or a generation belongs', async () => {
    symlinkSync(join(outside, 'key'), join(directory, 'key'));
    for (const name of ['..data', '..0123456789abcdef']) symlinkSync(outside, join(directory, name));
    await publish({ key: 'new' });
    expect(read('key')).toBe('new');
    removeWorkloadDirectory(directory);
    expect(readOutside()).toEqual([['key'], 'untouched']);
  });

  it('cannot redirect the rest of a generation that is being written', async () => {
    const publishing = publish({ first: 'new', second: 'new' });
    const generation = join(directory, listGenerations()[0]!);
    renameSync(generation, join(directory, 'moved'));
    symlinkSync(outside, generation);
    await publishing;
    expect([read('moved/second'), readOutside()]).toEqual(['new', [['key'], 'untouched']]);
  });
});

describe('createTrustedDirectory', () => {
  it('creates missing parents with the mode', () => {
    createTrustedDirectory(join(folder, 'a/b'), 0o755);
    expect(['', 'a', 'a/b'].map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual([0o700, 0o755, 0o755]);
  });

  it.for(['theirs', 'theirs/new', 'ours', 'ours/new'])(
    "refuses another user's link on the way to %s",
    (path, { skip }) => {
      skip(process.geteuid?.() !== 0, 'only root can give a link to another user');
      symlinkSync(outside, join(folder, 'theirs'));
      lchownSync(join(folder, 'theirs'), 65_534, 65_534);
      symlinkSync('theirs', join(folder, 'ours'));
      expect(() => createTrustedDirectory(join(folder, path), 0o755)).toThrow('theirs belongs to another user');
      expect(readOutside()).toEqual([['key'], 'untouched']);
    },
  );

  it('refuses a link that leads through a directory that others can write to', () => {
    chmodSync(directory, 0o777);
    symlinkSync(outside, join(directory, 'next'));
    symlinkSync('orders/next', join(folder, 'ours'));
    expect(() => createTrustedDirectory(join(folder, 'ours/new'), 0o755)).toThrow(`can write to ${directory}`);
    expect(readOutside()).toEqual([['key'], 'untouched']);
  });

  it('resolves its own links as the kernel does, and refuses a loop', () => {
    mkdirSync(join(outside, 'deep'), 0o700);
    symlinkSync(join(outside, 'deep'), join(folder, 'first'));
    symlinkSync('first/..', join(folder, 'second'));
    expect(createTrustedDirectory(join(folder, 'second/new'), 0o755)).toMatch(/outside\/new$/);
    symlinkSync('loop', join(folder, 'loop'));
    expect(() => createTrustedDirectory(join(folder, 'loop'), 0o755)).toThrow('too many symbolic links');
  });

  it('refuses a directory that others can write to or replace', () => {
    chmodSync(outside, 0o1777);
    expect(() => createTrustedDirectory(outside, 0o755)).toThrow(`other users can write to ${outside}`);
    createTrustedDirectory(join(outside, 'run'), 0o755);
    chmodSync(outside, 0o775);
    symlinkSync(join(outside, 'run'), join(folder, 'linked'));
    for (const path of [join(outside, 'run'), join(folder, 'linked')])
      expect(() => createTrustedDirectory(path, 0o755)).toThrow('other users can write to');
  });
});
