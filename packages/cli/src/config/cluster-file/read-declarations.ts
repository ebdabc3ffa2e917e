// Reads the resources that the options of `plan`, `drift` and `apply` select.
import { createLocalError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import { definitionFileName, findProjectFile } from '../../program/project-file.ts';
import type { Terminal } from '../../program/terminal.ts';
import type { DeclaredResource } from './declared-resource.ts';
import { type ClusterFileOptions, listClusterFiles } from './file-options.ts';
import { readClusterFileForApply, readClusterFileForPlan } from './read-file.ts';
import { hasEnvironmentVariable } from './services/expand-environment.ts';

export interface DeclarationOptions extends ClusterFileOptions {
  readonly env?: string;
  readonly prune?: boolean;
}

/** @throws {CliError} If the options contradict each other or the files, or a file is invalid. */
export function readDeclarations(
  terminal: Terminal,
  options: DeclarationOptions,
  purpose: 'plan' | 'drift' | 'apply',
): readonly DeclaredResource[] {
  const { env, prune } = options;
  if (env !== undefined && prune === true)
    throw createLocalError(
      '--env cannot be combined with --prune, which would delete the services of the other environments',
      'To delete one service, run lockstep service delete.',
    );
  if (env !== undefined && !/^[a-z\d]+$/.test(env))
    throw createLocalError('--env must be the name of an environment, such as staging');
  const files = listClusterFiles({ ...options, file: options.file ?? [findDefaultFile(terminal, options)] });
  const read = purpose === 'apply' ? readClusterFileForApply : readClusterFileForPlan;
  const resources = read(files, terminal.environment, env);
  if (env === undefined) return resources;
  const unexpanded = resources.find(({ namespace = '', path }) => hasEnvironmentVariable(namespace + path));
  if (unexpanded !== undefined)
    throw createLocalError(
      `${unexpanded.place}: only a service can have $ENV in its name; write the environment's name`,
    );
  if (resources.some(({ team }) => team?.isTemplate === true)) return resources;
  throw createLocalError('--env has no effect, because no service has $ENV in its name', 'Remove the option.');
}

function findDefaultFile({ homeDirectory, printError }: Terminal, { prune, recursive }: DeclarationOptions): string {
  // One repository's file does not declare the whole cluster.
  if (prune === true || recursive === true)
    throw createLocalError(`${prune === true ? '--prune' : '--recursive'} needs --file`);
  const path = findProjectFile(definitionFileName, process.cwd(), homeDirectory);
  if (path === undefined)
    throw createLocalError(
      `there is no ${definitionFileName} in this folder, or above it in the Git repository`,
      'Name a cluster file with -f, or create one with lockstep service import.',
    );
  if (path !== definitionFileName) printError(`Using ${formatPrintable(path)}.\n`);
  return path;
}
