import { expect, test } from 'vitest';
import { minimiseRunsMax } from './limits.ts';
import { minimise, type Smaller } from './minimise.ts';
import { active } from './simplify.ts';
import { simulate, type SimulationOptions, type SimulationResult, swarmOf } from './simulate.ts';

const passed = simulate({ seed: 1, seconds: 1 });
const seed = 3;
const run: Smaller = { seed, seconds: 40, simplified: {} };

/** Returns a fake `simulate` that fails whenever `isBroken` returns a rule. */
function failing(
  isBroken: (options: SimulationOptions) => string | undefined,
): (o: SimulationOptions) => SimulationResult {
  return (options) => {
    const rule = isBroken(options);
    return rule === undefined ? passed : { ...passed, failure: { rule, message: '', atMs: 7_500 } };
  };
}

const shrink = (isBroken: (options: SimulationOptions) => string | undefined): Smaller | undefined =>
  minimise(run, { simulate: failing(isBroken), swarmOf, say: () => undefined });

test('removes everything that the failure does not depend on', () => {
  const [needed = ''] = active(swarmOf(run));
  const least = shrink((options) => (active(swarmOf(options)).includes(needed) ? 'a' : undefined));
  expect(least).toMatchObject({ seed, seconds: 1, simplified: { clients: 1, keys: 1 } });
  expect(active(swarmOf(least ?? run))).toEqual([needed]);
});

test('discards reductions that violate a different rule', () => {
  const least = shrink((options) => ((options.simplified?.without ?? []).length > 0 ? 'another' : 'a'));
  expect(least?.simplified.without).toBeUndefined();
});

test('returns undefined for a passing run', () => {
  expect(shrink(() => undefined)).toBeUndefined();
});

test('stops at the run limit', () => {
  let runs = 0;
  shrink(() => {
    runs++;
    return 'a';
  });
  expect(runs).toBeLessThanOrEqual(minimiseRunsMax);
});
