import { appendFileSync } from 'node:fs';

/**
 * Passes a measurement of speed or memory to `npm run bench -- aims`, which compares it with its aim in
 * benchmarks/src/aims.ts. Does nothing in an ordinary test run, whose result must not depend on the machine.
 */
export function recordFigure(figure: string, value: number): void {
  const file = process.env['LOCKSTEP_FIGURES'];
  if (file !== undefined) appendFileSync(file, `${figure}\t${value}\n`);
}
