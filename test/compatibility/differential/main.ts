// npm run test:system -- differential: checks that Lockstep never allows a request that OpenBao denies.
import { parseArgs } from 'node:util';
import { BenchmarkArgs, UsageError } from '../../support/benchmark-args.ts';
import { type ScenarioCheckOptions, checkScenario } from './check-scenario.ts';
import { comparePkiResponses } from './pki-responses.ts';
import { createProbeSecretsRequests } from './probes.ts';
import { reintroducedBugPatches } from './reverted-fixes.ts';
import type { Scenario } from './scenario.ts';
import { aclParameterBypassScenario, aclPathBypassScenario } from './scenarios/acl.ts';
import { entitiesScenario, externalGroupsScenario } from './scenarios/identity.ts';
import { appRoleScenario, jwtScenario, kubernetesScenario, userpassScenario } from './scenarios/logins.ts';
import { namespaceLocksScenario, namespacePoliciesScenario, namespaceTokensScenario } from './scenarios/namespaces.ts';
import { tokenRolesScenario, tokensScenario, limitedUseTokenScenario } from './scenarios/tokens.ts';
import { wrappingScenario } from './scenarios/wrapping.ts';
import { CommandSequenceRunner } from './sequence.ts';
import { type DifferentialTestServers, withServers } from './servers.ts';

const scenarios = [
  aclPathBypassScenario,
  aclParameterBypassScenario,
  wrappingScenario,
  tokensScenario,
  tokenRolesScenario,
  limitedUseTokenScenario,
  userpassScenario,
  appRoleScenario,
  jwtScenario,
  kubernetesScenario,
  entitiesScenario,
  externalGroupsScenario,
  namespacePoliciesScenario,
  namespaceTokensScenario,
  namespaceLocksScenario,
];
const scenarioNames = [...scenarios.map(({ name }) => name), 'pki'];
const defaultRuns = 20;

const usage = `usage: npm run test:system -- differential [options]

Sends generated request sequences to Lockstep and to OpenBao (\`bao\` on the PATH).
Fails if Lockstep allows a request that OpenBao denies, or if their PKI responses differ.

  --seed N         seed of the generator; by default a new one, which is printed
  --runs ${defaultRuns}        sequences per scenario
  --scenario NAME  run only this scenario; may be repeated
  --sabotage FIX   revert a security fix and run its scenario, which must then fail
  --survey         report every kind of divergence instead of shrinking the first
  --verbose        count the outcomes of each operation, including requests that only Lockstep denies

Scenarios: ${scenarioNames.join(', ')}
Fixes: ${reintroducedBugPatches.map(({ name }) => name).join(', ')}
`;

try {
  const {
    values: { scenario: requested, ...values },
  } = parseArgs({
    options: {
      seed: { type: 'string' },
      runs: { type: 'string' },
      scenario: { type: 'string', multiple: true },
      sabotage: { type: 'string' },
      survey: { type: 'boolean' },
      verbose: { type: 'boolean' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help === true) {
    process.stdout.write(usage);
    process.exit(0);
  }
  const fix = reintroducedBugPatches.find(({ name }) => name === values.sabotage);
  if (values.sabotage !== undefined && fix === undefined) throw new UsageError(`unknown fix "${values.sabotage}"`);
  const nodeArguments =
    fix === undefined ? [] : ['--import', `${new URL('./sabotage.mjs', import.meta.url).href}?${fix.name}`];
  const names = requested ?? (fix === undefined ? scenarioNames : [fix.scenario]);
  const unknown = names.find((name) => !scenarioNames.includes(name));
  if (unknown !== undefined) throw new UsageError(`unknown scenario "${unknown}"`);
  const choices = new BenchmarkArgs(values);
  const options = {
    seed: choices.count('seed', (Date.now() % 2 ** 30) + 1, 2 ** 31 - 1),
    runs: choices.count('runs', defaultRuns, 100_000),
    mode: choices.has('survey') ? 'survey' : 'shrink',
    isVerbose: choices.has('verbose'),
  } as const;
  const selected = scenarios.filter(({ name }) => names.includes(name));
  console.log(`seed ${options.seed}`);
  const failed = await withServers(
    nodeArguments,
    async (servers) =>
      (await runScenarios(servers, selected, options)) + (names.includes('pki') ? await runPkiComparison(servers) : 0),
  );
  console.log(`${new Set(names).size - failed} passed, ${failed} failed`);
  process.exitCode = failed === 0 ? 0 : 1;
} catch (error) {
  const isParseError = error instanceof TypeError && 'code' in error && String(error.code).startsWith('ERR_PARSE_ARGS');
  if (!(error instanceof UsageError || isParseError)) throw error;
  process.stderr.write(`differential: ${error.message}\n\n${usage}`);
  process.exitCode = 2;
}

/** Prints the result of each scenario, and returns the number that failed. */
async function runScenarios(
  servers: DifferentialTestServers,
  selected: readonly Scenario[],
  options: ScenarioCheckOptions & { readonly isVerbose: boolean },
): Promise<number> {
  await new CommandSequenceRunner(servers, () => {}).prepare(createProbeSecretsRequests);
  let failed = 0;
  for (const scenario of selected) {
    const startedMs = performance.now();
    const { failures, outcomes } = await checkScenario(servers, scenario, options);
    const requests = [...outcomes.values()].reduce((sum, count) => sum + count, 0);
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    console.log(
      `${failures.length === 0 ? 'ok  ' : 'FAIL'} ${scenario.name}: ${requests} requests compared in ${seconds} s`,
    );
    if (options.isVerbose)
      for (const key of [...outcomes.keys()].sort()) console.log(`${String(outcomes.get(key)).padStart(9)} ${key}`);
    if (failures.length === 0) continue;
    failed++;
    for (const failure of failures) console.log(`  ${failure}`);
    console.log(`  Reproduce with --seed ${options.seed} --runs ${options.runs} --scenario ${scenario.name}`);
  }
  return failed;
}

/** Prints the differences between the servers' PKI responses. Returns 1 if there are any, and otherwise 0. */
async function runPkiComparison(servers: DifferentialTestServers): Promise<number> {
  const startedMs = performance.now();
  const { failures, requests } = await comparePkiResponses(servers);
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  console.log(`${failures.length === 0 ? 'ok  ' : 'FAIL'} pki: ${requests} requests compared in ${seconds} s`);
  for (const failure of failures) console.log(`  ${failure}`);
  return Math.min(failures.length, 1);
}
