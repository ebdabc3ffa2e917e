import { openHttpClient } from '@lockstep/client/http-client';
import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import { BenchmarkError, type WriteLine } from '../benchmark.ts';
import { type BenchmarkOutput, type MeasurementOptions, measureScenario, type Terminal } from './bench-scenario.ts';
import type { LoadClientPool } from './clients.ts';
import { searchStepsMax } from './rate-search.ts';
import { type Removal, setUpScenarios } from './scenarios.ts';

/** Time for the set-up and for late responses, by which the load's token outlasts the longest possible run. */
const tokenMarginSeconds = 300;
/** Each attempt has the client's deadline of ten seconds. Together they outlast an election or the load's backlog. */
const removalAttemptsMax = 3;
const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Measures a scenario on a running cluster with Vault's API. It removes what it has created there, also after a failure
 * or a signal. If a removal fails, it reports the request and sets the process's exit code.
 *
 * @throws {BenchmarkError} If the set-up or every request of the warm-up fails, or a signal arrives.
 */
export async function benchExternalCluster(
  target: BenchmarkTarget,
  options: MeasurementOptions,
  terminal: Terminal,
): Promise<BenchmarkOutput> {
  const { scenario, seconds, warmUpSeconds, p99BoundMs } = options;
  // A step of the search first opens its connections, for at most the time that it then measures.
  const tokenTtlSeconds =
    warmUpSeconds + seconds * (p99BoundMs === undefined ? 1 : 2 * searchStepsMax) + tokenMarginSeconds;
  const removals: Removal[] = [];
  const stopping = new AbortController();
  // npm forwards the terminal's signal, so a second signal must not end the clean-up.
  const stop = (): void => stopping.abort();
  // The listeners of temporary folders would exit at once. The folders are also removed at a normal exit.
  for (const name of stopSignals) process.removeAllListeners(name).on(name, stop);
  try {
    const admin = await AdminClient.open(target);
    const getRequests = await setUpScenarios({ admin, tokenTtlSeconds, removals }, [scenario]).finally(() =>
      admin.close(),
    );
    const measure = async (clients: LoadClientPool) => ({ result: await clients.run(seconds * 1000) });
    return await measureScenario(
      { target, requests: getRequests(scenario), measure, signal: stopping.signal },
      options,
      terminal,
    );
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    throw new BenchmarkError(stopping.signal.aborted ? 'interrupted' : error.message.trim(), { cause: error });
  } finally {
    await removeAll(target, removals, terminal.report);
    for (const name of stopSignals) process.off(name, stop);
  }
}

async function removeAll(
  { addresses, ca, token }: BenchmarkTarget,
  removals: readonly Removal[],
  report: WriteLine,
): Promise<void> {
  const client = openHttpClient({ addresses, token, ...(ca !== undefined && { caPem: ca }), idempotencyKeys: 'none' });
  for (const [operation, path, data] of removals.toReversed()) {
    let outcome = await client.request(operation, path, data);
    for (let attempt = 1; attempt < removalAttemptsMax && outcome.kind !== 'applied'; attempt++)
      outcome = await client.request(operation, path, data);
    const [object, advice] =
      operation === 'delete' ? [path, `run \`lockstep delete ${path}\``] : ["the load's token", 'it expires by itself'];
    report(
      outcome.kind === 'applied' ? `removed ${object}` : `cannot remove ${object} (${advice}): ${outcome.message}`,
    );
    if (outcome.kind !== 'applied') process.exitCode = 1;
  }
  client.close();
}
