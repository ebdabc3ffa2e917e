import { expect, test } from 'vitest';
import { failureMinimizationRunsMax } from './limits.ts';
import { minimiseFailure, type MinimizableSimulationOptions } from './minimise.ts';
import { listEnabledFaults } from './simplify.ts';
import { simulate, type SimulationOptions, type SimulationResult, getFaultAndLoadConfig } from './simulate.ts';

const passed = simulate({ seed: 1, seconds: 1 });
const seed = 3;
const run: MinimizableSimulationOptions = { seed, seconds: 40, simplified: {} };

/** Returns a fake `simulate` that fails whenever `isBroken` returns a rule. */
function fakeSimulate(
  isBroken: (options: SimulationOptions) => string | undefined,
): (o: SimulationOptions) => SimulationResult {
  return (options) => {
    const rule = isBroken(options);
    return rule === undefined ? passed : { ...passed, failure: { rule, message: '', atMs: 7_500 } };
  };
}

const shrink = (
  isBroken: (options: SimulationOptions) => string | undefined,
): MinimizableSimulationOptions | undefined =>
  minimiseFailure(run, {
    simulate: fakeSimulate(isBroken),
    getSwarmConfig: getFaultAndLoadConfig,
    print: () => undefined,
  });

test('removes everything that the failure does not depend on', () => {
  const [needed = ''] = listEnabledFaults(getFaultAndLoadConfig(run));
  const minimal = shrink((options) =>
    listEnabledFaults(getFaultAndLoadConfig(options)).includes(needed) ? 'a' : undefined,
  );
  expect(minimal).toMatchObject({ seed, seconds: 1, simplified: { clients: 1, keys: 1 } });
  expect(listEnabledFaults(getFaultAndLoadConfig(minimal ?? run))).toEqual([needed]);
});

test('discards reductions that violate a different rule', () => {
  const minimal = shrink((options) => ((options.simplified?.without ?? []).length > 0 ? 'another' : 'a'));
  expect(minimal?.simplified.without).toBeUndefined();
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
  expect(runs).toBeLessThanOrEqual(failureMinimizationRunsMax);
});
