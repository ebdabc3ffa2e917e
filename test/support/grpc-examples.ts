import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { repositoryRoot } from '../../scripts/source-tree.ts';

export const exampleLanguages = ['go', 'python'] as const;
export type ExampleLanguage = (typeof exampleLanguages)[number];

/** Caches the Python packages and stubs between runs. */
const pythonFolder = join(repositoryRoot, '.lockstep', 'python');

/** Returns the command line of an example's `run.sh`, without arguments. */
export function getExampleScript(language: ExampleLanguage): readonly string[] {
  return ['env', `LOCKSTEP_PYTHON_DIR=${pythonFolder}`, join(repositoryRoot, 'examples', language, 'run.sh')];
}

/** Builds both examples. The first build needs a Go module proxy and PyPI. */
export function buildExamples(): void {
  for (const language of exampleLanguages)
    execFileSync('env', [...getExampleScript(language), '--build'], { stdio: 'inherit' });
}

/** Like `getExampleScript`, but the command does not build the example again. */
export function getBuiltExample(language: ExampleLanguage): readonly string[] {
  const folder = join(repositoryRoot, 'examples', language);
  const python = ['env', `PYTHONPATH=${pythonFolder}`, join(pythonFolder, 'venv/bin/python'), '-u'];
  const program = language === 'go' ? [join(folder, 'issue')] : [...python, join(folder, 'issue.py')];
  return [...program, join(repositoryRoot, 'protos/service-config.json')];
}
