import { join } from 'node:path';
import { repositoryRoot } from './source-tree.ts';

interface Task {
  /** The program, relative to the repository root. */
  readonly file: string;
  /** Arguments that precede those from the command line. */
  readonly args?: readonly string[];
  readonly summary: string;
  /** True if the task runs in a network namespace that has only loopback. */
  readonly isIsolated?: boolean;
}

export type Tasks = { readonly [name: string]: Task };

/**
 * Runs the task named by the first command-line argument, passing it the remaining arguments. The task replaces this
 * process and receives signals directly. Exits with code 2 if the name is missing or unknown.
 */
export function runTask(npmScript: string, tasks: Tasks, footer?: string): never {
  const [name = '', ...options] = process.argv.slice(2);
  const task = Object.hasOwn(tasks, name) ? tasks[name] : undefined;
  if (task !== undefined) {
    process.execve?.(
      process.execPath,
      [process.execPath, join(repositoryRoot, task.file), ...(task.args ?? []), ...options],
      process.env,
    );
    throw new Error(`npm run ${npmScript} needs Linux or macOS`);
  }
  const rows = Object.entries(tasks).map(([key, { summary }]) => `  ${key.padEnd(17)}${summary}`);
  const usage = `usage: npm run ${npmScript} -- NAME [options]\n\n${rows.join('\n')}${footer === undefined ? '' : `\n\n${footer}`}`;
  if (name === '--help' || name === '-h') {
    console.log(usage);
    process.exit(0);
  }
  console.error(name === '' ? usage : `unknown name "${name}"\n\n${usage}`);
  process.exit(2);
}
