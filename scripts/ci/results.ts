import { hash } from 'node:crypto';
import { globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Step } from './step.ts';

/** One completed run of a step. The step passed if `failed` is 0. */
export interface Result {
  readonly tree: string;
  readonly step: string;
  readonly command: string;
  /** The end of the run, in milliseconds since the Unix epoch. */
  readonly finishedMs: number;
  readonly seconds: number;
  readonly passed: number;
  readonly failed: number;
  /** The lines of the output that describe the failures. */
  readonly excerpt: string;
  /** The cause of a failure, from `.ci/run explain`, or empty. */
  readonly explanation: string;
}

const textFields = ['tree', 'step', 'command', 'excerpt', 'explanation'] as const;
const numberFields = ['finishedMs', 'seconds', 'passed', 'failed'] as const;
/** A result from the future would take precedence over later failures. */
const clockSkewMaxMs = 60_000;

/** Returns the results of a step's exact command on a tree, oldest first. */
export function readResults(folder: string, tree: string, step: Step): readonly Result[] {
  return globSync(`${tree}/${step.name}.*.json`, { cwd: folder })
    .flatMap((file) => readResultFile(join(folder, file)))
    .filter((result) => result.tree === tree && result.command === step.command)
    .sort((a, b) => a.finishedMs - b.finishedMs || a.failed - b.failed);
}

/** Stores a result atomically, in a file of its own. Storing it again can only add or replace its explanation. */
export function saveResult(folder: string, result: Result): void {
  const id = hash('sha256', JSON.stringify(result, ['command', ...numberFields])).slice(0, 16);
  const name = `${result.tree}/${result.step}.${id}.json`;
  if (result.explanation === '' && globSync(name, { cwd: folder }).length > 0) return;
  const file = join(folder, name);
  mkdirSync(join(folder, result.tree), { recursive: true });
  writeFileSync(`${file}.${process.pid}`, JSON.stringify([result]), { flush: true });
  renameSync(`${file}.${process.pid}`, file);
}

/** Reads the output of `.ci/run export`. Throws unless each result belongs to `tree` and to one of `steps`. */
export function readExportedResults(file: string, tree: string, steps: readonly Step[]): readonly Result[] {
  const results = readResultFile(file);
  for (const result of results) {
    const step = steps.find(({ name }) => name === result.step);
    if (result.tree !== tree) throw new Error(`${file}: tree must be ${tree}; check out the commit that was tested`);
    if (step === undefined) throw new Error(`${file}: step "${result.step}" does not exist`);
    if (result.command !== step.command) throw new Error(`${file}: command of ${step.name} must be "${step.command}"`);
    if (result.finishedMs > Date.now() + clockSkewMaxMs) throw new Error(`${file}: finishedMs must be in the past`);
  }
  return results;
}

function readResultFile(file: string): readonly Result[] {
  try {
    const results: unknown = JSON.parse(readFileSync(file, 'utf8'));
    if (!Array.isArray(results)) throw new Error('the content must be an array of results');
    return results.map(validateResult);
  } catch (error) {
    throw new Error(`${file}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
  }
}

function validateResult(result: Result | null): Result {
  if (result === null) throw new Error('a result must be an object');
  for (const field of textFields) if (typeof result[field] !== 'string') throw new Error(`${field} must be a string`);
  for (const field of numberFields)
    if (!Number.isSafeInteger(result[field]) || result[field] < 0) throw new Error(`${field} must be a whole number`);
  if (result.passed + result.failed === 0) throw new Error('passed or failed must be above 0');
  return result;
}
