import { writeFileSync } from 'node:fs';
import { describeMachine } from '../support/machine.ts';

export interface RunReport {
  readonly run: string;
  readonly options: { readonly [name: string]: number };
  readonly rows: readonly (readonly [name: string, value: string])[];
  readonly violations: readonly string[];
  /** Number of times each fault was injected and observed. */
  readonly faults?: readonly { readonly name: string; readonly injected: number; readonly shown: number }[];
}

/** Writes a run's results and machine details to a JSON file. */
export function writeReport(file: string, { run, options, rows, violations, faults }: RunReport): void {
  const report = {
    run,
    ...options,
    machine: describeMachine(),
    violations,
    figures: rows.map(([name, value]) => (name === '' ? value : `${name}: ${value}`)),
    ...(faults === undefined
      ? {}
      : {
          faults_shown_of_injected: Object.fromEntries(
            faults.map((one) => [one.name, `${one.shown} of ${one.injected}`]),
          ),
        }),
  };
  writeFileSync(file, `${JSON.stringify(report, null, 2)}\n`);
}
