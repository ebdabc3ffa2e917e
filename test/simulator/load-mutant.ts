import { type LoadFnOutput, registerHooks } from 'node:module';
import { LockstepError } from '@lockstep/contract/errors';
import type { SourceEdit, Mutant } from './mutants/mutant.ts';
import { mutants } from './mutants/mutants.ts';

const root: string = new URL('../..', import.meta.url).href;

/** Returns the mutant (a deliberate bug) with this name. Throws `invalid-input` if it does not exist. */
export function getMutant(name: string): Mutant {
  const mutant = mutants.find((candidate) => candidate.name === name);
  if (mutant !== undefined) return mutant;
  const names = mutants.map((candidate) => candidate.name).join(', ');
  throw new LockstepError('invalid-input', `mutant "${name}" does not exist; there are ${names}`);
}

/**
 * Registers a module hook that applies a mutant's source edits (a deliberate bug) in this thread. Call it before
 * importing the affected files.
 */
export function loadMutant(mutant: Mutant): void {
  registerHooks({
    load: (url, context, nextLoad) => {
      const loaded = nextLoad(url, context);
      const edits = mutant.edits.filter((edit) => url === root + edit.file);
      if (edits.length === 0) return loaded;
      return { ...loaded, source: edits.reduce(applySourceEdit, sourceToString(loaded.source)) };
    },
  });
}

function sourceToString(source: LoadFnOutput['source']): string {
  if (typeof source === 'string') return source;
  return source === undefined || source === null ? '' : Buffer.from(source as Uint8Array).toString();
}

/**
 * Applies a text replacement to source code. Throws `failed-precondition` if the text to replace is missing or occurs
 * more than once.
 */
export function applySourceEdit(source: string, edit: SourceEdit): string {
  const parts = source.split(`${edit.from}\n`);
  if (parts.length !== 2) {
    throw new LockstepError(
      'failed-precondition',
      `mutant: target text occurs ${parts.length - 1} times in ${edit.file}, expected once: ${edit.from.trim()}`,
    );
  }
  return parts.join(`${edit.to}\n`);
}
