import { repositoryRoot } from '../source-tree.ts';
import { runCommand } from './command.ts';
import { steps } from './steps.ts';

process.exitCode = await runCommand(repositoryRoot, steps, process.argv.slice(2));
