import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { RecordingScenario, ScenarioRequest } from '@lockstep/contract/recording-scenario';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';

/** Runs the scenarios that engines keep in their own folders, in the order of their paths. */
export const runEngineScenarios: RecordingScenario = async (send) => {
  const queries: ScenarioRequest[] = [];
  for (const path of globSync('packages/*/src/**/recording.fixture.ts', { cwd: repositoryRoot }).toSorted()) {
    const module: { readonly runScenario: RecordingScenario } = await import(join(repositoryRoot, path));
    queries.push(...(await module.runScenario(send)));
  }
  return queries;
};
