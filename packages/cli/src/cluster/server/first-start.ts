import { setTimeout } from 'node:timers/promises';
import { getErrorMessage } from '@lockstep/contract/errors';
import type { FirstStartCallbackArgs } from '@lockstep/server/run-server';
import { type ApiClient, createApiClient } from '../../connection/api.ts';
import { applyPlanStep, buildPlan, getFullPath, requirePossibleSteps } from '../../config/cluster-file/plan.ts';
import { readClusterFile } from '../../config/cluster-file/read-file.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { resolveClientSettings } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';

/** Delay before retrying, for example while a database starts or the file is being corrected. */
const retryDelayMs = 5_000;
const leaderPollMs = 1_000;
/** Failures logged as warnings before they become errors. Elections and starting databases cause a few. */
const toleratedFailuresMax = 6;

/**
 * Configures a new cluster from the cluster file, then revokes the initial root token. After a failure, rereads the
 * file and retries.
 *
 * Every node calls this function, but only the leader makes changes. Setup therefore finishes even if the first node is
 * lost.
 */
export async function applyClusterFileOnFirstStart(
  file: string,
  { address, rootToken, log }: FirstStartCallbackArgs,
  terminal: Terminal,
): Promise<void> {
  const environment = { VAULT_TOKEN: rootToken.revealText() };
  // Skip TLS verification, because this client connects to a listener in the same process.
  const api = createApiClient({
    ...resolveClientSettings({ address, tlsSkipVerify: true }, { ...terminal, environment }),
    isPinned: true,
    hasExactPaths: true,
    onWarning: (warning) => log.warn('first-start-warning', { warning }),
  });
  let failures = 0;
  for (;;) {
    try {
      const { data: seal } = await api.call('read', 'sys/seal-status');
      if (seal?.['sealed'] === false) {
        if (await isRootTokenRevoked(api)) return;
        if (await applyAsLeader(api, { file, log, terminal })) return log.info('first-start-done', { file });
      }
      await setTimeout(leaderPollMs, undefined, { ref: false });
    } catch (error) {
      const level = ++failures > toleratedFailuresMax ? 'error' : 'warn';
      log[level]('first-start-retrying', { reason: getErrorMessage(error) });
      await setTimeout(retryDelayMs, undefined, { ref: false });
    }
  }
}

/**
 * Applies the cluster file and revokes the root token. Stops and returns false if this node is not the leader or loses
 * leadership.
 */
async function applyAsLeader(
  api: ApiClient,
  {
    file,
    log,
    terminal,
  }: { readonly file: string; readonly log: FirstStartCallbackArgs['log']; readonly terminal: Terminal },
): Promise<boolean> {
  const isLeader = async (): Promise<boolean> => (await api.call('read', 'sys/leader')).data?.['is_self'] === true;
  if (!(await isLeader())) return false;
  const declared = readClusterFile(file, terminal.environment);
  // A cluster file without resources is allowed. It starts an empty cluster, into which a snapshot can be restored.
  if (declared.length > 0 && !declared.some((resource) => getFullPath(resource).startsWith('sys/auth/')))
    throw createLocalError(`${file}: auth must have a login method, because the root token is revoked after setup`);
  const { steps } = await buildPlan(api, declared);
  requirePossibleSteps(steps);
  for (const step of steps) {
    if (!(await isLeader())) return false;
    await applyPlanStep(api, step);
    log.info('declared', { path: getFullPath(step) });
  }
  await api.call('write', 'auth/token/revoke-self');
  return true;
}

/** Returns whether the root token is revoked, which means that the setup has finished. */
async function isRootTokenRevoked(api: ApiClient): Promise<boolean> {
  try {
    await api.call('read', 'auth/token/lookup-self');
    return false;
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return true;
    throw error;
  }
}
