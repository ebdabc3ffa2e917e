import { findMissingPrerequisites } from './prerequisites.ts';
import { readResults, type Result } from './results.ts';
import type { Step } from './step.ts';

interface StepStatus {
  readonly name: string;
  /** The state and duration are those of the latest result. */
  readonly state: 'passed' | 'failed' | 'not run';
  readonly seconds: number | undefined;
  /** What this machine lacks to run the step. */
  readonly missing: string | undefined;
  readonly failures: readonly Result[];
}

/** The output of `.ci/run status --json`. */
export interface Status {
  readonly tree: string;
  /** True if every one of `steps` has passed, and each of their earlier failures has an explanation. */
  readonly hasPassed: boolean;
  readonly steps: readonly StepStatus[];
  readonly separate: readonly StepStatus[];
}

export function readStatus(folder: string, tree: string, required: readonly Step[], separate: readonly Step[]): Status {
  const missing = findMissingPrerequisites(required.filter((step) => readResults(folder, tree, step).length === 0));
  const describe = (step: Step): StepStatus => {
    const results = readResults(folder, tree, step);
    const latest = results.at(-1);
    const verdict = latest?.failed === 0 ? 'passed' : 'failed';
    return {
      name: step.name,
      state: latest === undefined ? 'not run' : verdict,
      seconds: latest?.seconds,
      missing: missing.get(step.name),
      failures: results.filter(({ failed }) => failed > 0),
    };
  };
  const steps = required.map(describe);
  const hasPassed = steps.every(({ state }) => state === 'passed') && countUnexplained(steps) === 0;
  return { tree, hasPassed, steps, separate: separate.map(describe) };
}

export function formatStatus({ tree, steps, separate }: Status): string {
  const counts = ['passed', 'failed', 'not run'].map(
    (state) => `${steps.filter((step) => step.state === state).length} ${state}`,
  );
  const minutes = Math.round(steps.reduce((sum, { seconds = 0 }) => sum + seconds, 0) / 60);
  return [
    `tree ${tree}`,
    ...steps.flatMap(formatStep),
    ...(separate.length > 0 ? ['', 'Not required:', ...separate.flatMap(formatStep)] : []),
    `\nsteps: ${counts.join(', ')}; unexplained failures: ${countUnexplained(steps)}; duration: ${minutes} min`,
  ].join('\n');
}

function countUnexplained(steps: readonly StepStatus[]): number {
  return steps.flatMap(({ failures }) => failures).filter(({ explanation }) => explanation.trim() === '').length;
}

function formatStep({ name, state, seconds, missing = '', failures }: StepStatus): readonly string[] {
  return [
    `${state.padEnd(9)}${name.padEnd(28)}${seconds === undefined ? missing : `${seconds} s`}`.trimEnd(),
    ...failures.flatMap(({ finishedMs, explanation, excerpt }) => [
      `  failed at ${new Date(finishedMs).toISOString()}: ${explanation || `run \`.ci/run explain ${name} CAUSE\``}`,
      ...(explanation === '' ? [excerpt.replace(/^/gm, '    ')] : []),
    ]),
  ];
}
