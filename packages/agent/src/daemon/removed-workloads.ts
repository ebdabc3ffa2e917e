// The state directory has `workloads/NAME` for each configured workload. The state of a removed one moves to
// `removed/`, and stays there until its credentials are revoked.
// So a revocation survives an outage, a restart, and the return of the name.
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentSettings } from '../config/agent-config.ts';
import { removeWorkloadDirectory } from '../directory/workload-directory.ts';
import type { AgentContext } from '../workload/context.ts';
import type { Requester } from '../workload/options.ts';
import { revokeWorkload } from '../workload/workload-state.ts';

type Directories = Pick<AgentSettings, 'directory' | 'stateDirectory'>;

export const getWorkloadStateDirectory = ({ stateDirectory }: Directories, name: string): string =>
  join(stateDirectory, 'workloads', name);

/**
 * Deletes the files of each workload that has a state but is not in use, and revokes the credentials of all removed
 * workloads.
 *
 * @throws The first failure, after it has tried every workload.
 */
export async function cleanUpRemovedWorkloads(
  context: AgentContext,
  directories: Directories,
  { host, isInUse }: { readonly host: Requester; readonly isInUse: (name: string) => boolean },
): Promise<void> {
  const removed = join(directories.stateDirectory, 'removed');
  const unused = listEntries(getWorkloadStateDirectory(directories, '')).filter((name) => !isInUse(name));
  // Each function runs without a pause, so the name cannot come into use meanwhile.
  const moves = unused.map(async (name) => markRemoved(directories, name));
  const revocations = listEntries(removed).map(async (entry) => {
    await revokeWorkload(context, join(removed, entry), host);
    context.log('info', 'revoked the leases and tokens', { workload: entry.replace(/@.*/, '') });
  });
  for (const result of await Promise.allSettled([...moves, ...revocations]))
    if (result.status === 'rejected') throw result.reason;
}

/** Deletes the files of a stopped workload, and moves its state. */
function markRemoved(directories: Directories, name: string): void {
  const removed = join(directories.stateDirectory, 'removed');
  try {
    removeWorkloadDirectory(join(directories.directory, name));
  } finally {
    mkdirSync(removed, { recursive: true, mode: 0o700 });
    renameSync(getWorkloadStateDirectory(directories, name), join(removed, `${name}@${randomUUID()}`));
  }
}

const listEntries = (directory: string): readonly string[] => (existsSync(directory) ? readdirSync(directory) : []);
