import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { isSeq } from 'yaml';
import { command } from '../../program/command.ts';
import {
  type ClusterFileOptions,
  createFileOption,
  createRecursiveOption,
  listClusterFiles,
} from '../cluster-file/file-options.ts';
import { clusterFileSections, readClusterFileForPlan } from '../cluster-file/read-file.ts';
import { defaultEnvironment } from '../cluster-file/services/expand-environment.ts';
import { parseYamlFile, readClusterFileText } from '../cluster-file/strict-yaml.ts';
import { CliServerMissingError, createLocalError } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import { resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import type { Findings } from './validate-resources.ts';

interface ValidateOptions extends ClusterFileOptions {
  readonly node?: string;
}

/**
 * Builds `lockstep config validate`. It loads the server's code only when it runs, so that other commands start
 * quickly.
 */
export function buildValidateCommand(terminal: Terminal): Command {
  return command('validate', 'check cluster files or a node configuration, without a running node', [
    'lockstep config validate -f cluster.yaml -f teams/',
    'lockstep config validate /etc/lockstep/cluster.yaml --node node-1',
    'lockstep config validate /etc/lockstep/node.yaml',
  ])
    .setProperties({ usesContext: false })
    .argument('[file]', 'a node configuration or a cluster file')
    .addOption(createFileOption())
    .addOption(createRecursiveOption())
    .option('--node <name>', 'check only this node of the cluster file, and require its files to exist')
    .action(async (file: string | undefined, options: ValidateOptions, self: Command) => {
      const paths = [...(file === undefined ? [] : [file]), ...(options.file ?? [])];
      if (paths.length === 0) throw createLocalError('specify a node configuration, or cluster files with -f');
      const isNodeConfig =
        file !== undefined && paths.length === 1 && options.node === undefined && !isClusterFile(file);
      const { problems, unchecked, summary }: Findings = isNodeConfig
        ? await (await import('./validate-nodes.ts')).validateNodeConfigFile(file, terminal.environment)
        : await validateClusterFiles({ ...options, file: paths }, terminal);
      const isJson = resolveOutputFormat(self.optsWithGlobals(), terminal) === 'json';
      if (isJson) terminal.print(formatJson({ file, valid: problems.length === 0, problems, unchecked }));
      else for (const message of unchecked) terminal.printError(`Not checked: ${message}\n`);
      if (problems.length > 0) throw createLocalError(problems.join('\n'));
      const verdict = summary ?? `The ${isNodeConfig ? 'node ' : ''}configuration in ${paths.join(', ')} is valid.`;
      if (!isJson) terminal.print(`${verdict}\n`);
    });
}

async function validateClusterFiles(options: ValidateOptions, { environment }: Terminal): Promise<Findings> {
  const files = listClusterFiles(options);
  // The checks read each file several times, so they would miss the `cluster` section of a pipe.
  const pipe = files.find((path) => !statSync(path).isFile());
  if (pipe !== undefined) throw createLocalError(`${pipe} is not a regular file`, 'Save its content to a file first.');
  const declared = readClusterFileForPlan(files, environment, defaultEnvironment);
  const resources = await import('./validate-resources.ts').catch((error: unknown) => {
    if (error instanceof CliServerMissingError && options.node === undefined) return undefined;
    throw error;
  });
  if (resources === undefined) return (await import('./validate-policies.ts')).validatePoliciesOnly(declared);
  const { hasClusterSection, validateClusterSection } = await import('./validate-nodes.ts');
  const file = files.find(hasClusterSection) ?? (options.node === undefined ? undefined : files[0]);
  const findings = [
    ...(file === undefined ? [] : [validateClusterSection(file, options.node, environment)]),
    await resources.validateResources(declared),
  ];
  return {
    problems: findings.flatMap(({ problems }) => problems),
    unchecked: findings.flatMap(({ unchecked }) => unchecked),
  };
}

/** Tells a cluster file from a node configuration by its sections. Both can have `audit`, but a node's is a list. */
function isClusterFile(path: string): boolean {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return true;
  try {
    const { document } = parseYamlFile(path, readClusterFileText(path));
    const hasSection = (name: string): boolean => document.has(name) && !isSeq(document.get(name));
    return !document.has('data_dir') && ['cluster', ...Object.keys(clusterFileSections)].some(hasSection);
  } catch {
    // The reader of node configurations reports the problem, and also recognizes HCL.
    return false;
  }
}
