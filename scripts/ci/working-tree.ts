import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

export interface WorkingTree {
  /** The hash of the Git tree that a commit of every change and untracked file would have. */
  readonly hash: string;
  readonly modifiedMsByFile: ReadonlyMap<string, number | undefined>;
}

/** Hashes the files below `root` that Git does not ignore. It writes nothing to the repository, and needs none. */
export function readWorkingTree(root: string): WorkingTree {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'lockstep-tree-'));
  // A Git hook sets variables that name the real index.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^GIT_(?!CONFIG)/.test(name)));
  const git = (args: readonly string[], input?: string): string =>
    execFileSync('git', args, { cwd: root, env, input, encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity });
  git(['init', '--quiet', '--bare', temporary.path]);
  const scratch = ['--git-dir', temporary.path, '--work-tree', root];
  const repository = findGitFolder(root) === undefined ? scratch : [];
  const list = git([...repository, 'ls-files', '-z', '--cached', '--others', '--exclude-standard']);
  const files = list.split('\0').slice(0, -1);
  const modifiedMsByFile = new Map(
    files.map((file) => [file, lstatSync(join(root, file), { throwIfNoEntry: false })?.mtimeMs]),
  );
  git([...scratch, 'update-index', '--add', '--remove', '--info-only', '-z', '--stdin'], list);
  return { hash: git([...scratch, 'write-tree', '--missing-ok']).trim(), modifiedMsByFile };
}

/** Lists the files that were added, removed or written, even if their content was then restored. */
export function listWrittenFiles(before: WorkingTree, after: WorkingTree): readonly string[] {
  const files = new Set([...before.modifiedMsByFile.keys(), ...after.modifiedMsByFile.keys()]);
  return [...files].filter((file) => before.modifiedMsByFile.get(file) !== after.modifiedMsByFile.get(file));
}

/** Returns the folder that all worktrees of the repository share, or undefined if `root` is not a checkout. */
export function findGitFolder(root: string): string | undefined {
  if (!existsSync(join(root, '.git'))) return undefined;
  const { status, stdout } = spawnSync('git', ['rev-parse', '--git-common-dir'], { cwd: root, encoding: 'utf8' });
  return status === 0 ? resolve(root, stdout.trim()) : undefined;
}
