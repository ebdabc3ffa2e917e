import { setTimeout } from 'node:timers/promises';
import type { Command } from 'commander';
import type { JsonObject } from '@lockstep/client/client';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { addImpactOptions, approveChange, type ImpactOptions } from '../../access/reports/approve-change.ts';
import { command, type CommandSession, type SessionFactory } from '../../program/command.ts';
import { readIfExists } from '../../config/cluster-file/kinds/resource-handler.ts';
import { CliError, remoteErrorExitCode } from '../../program/failure.ts';
import { locateNamespace, parseDescendantPath } from './namespaces.ts';
import { formatJson, formatValue } from '../../program/output.ts';

interface DeleteOptions extends ImpactOptions {
  readonly wait: boolean;
  readonly force?: boolean;
}

/** The interval between status reads doubles up to this limit. An empty namespace is deleted within a second or two. */
const pollMsMax = 1_000;
const pollMsInitial = 50;

/** Builds the `lockstep namespace delete` command. */
export function buildNamespaceDeleteCommand(connect: SessionFactory): Command {
  const cmd = command('delete', 'delete a namespace with all its secrets, and revoke its tokens and leases', [
    'lockstep namespace delete shop/staging',
  ]);
  return addImpactOptions(cmd)
    .argument('<path>', 'relative to the current namespace; it must have no child namespaces')
    .option('--no-wait', 'return once the deletion has started')
    .option('--force', 'finish a deletion without revoking its remaining leases; their credentials stay valid')
    .action(async (path: string, options: DeleteOptions, self: Command) => {
      const session = connect(self);
      const { parent, entry } = locateNamespace(session.api, path);
      if (await approveChange({ ...session, api: parent }, { operation: 'delete', path: entry }, options))
        await deleteNamespace(session, path, options);
    });
}

async function deleteNamespace(
  { api, format, terminal }: CommandSession,
  path: string,
  { wait, force }: DeleteOptions,
): Promise<void> {
  const { parent, entry } = locateNamespace(api, path);
  const { data = {}, warnings } = await parent.call('delete', entry, { force });
  for (const warning of warnings) terminal.printError(`WARNING! ${warning}\n`);
  for (const id of [data['abandoned_leases'] ?? []].flat()) terminal.printError(`not revoked: ${formatValue(id)}\n`);
  const isStarted = data['status'] !== undefined;
  if (isStarted && wait) await waitForDeletion(parent, entry, terminal.printError);
  const name = `${api.namespace}${parseDescendantPath(path)}/`;
  if (format === 'json') terminal.print(formatJson(isStarted && wait ? { ...data, status: 'deleted' } : data));
  else if (isStarted) terminal.print(`Success! Namespace ${wait ? 'deleted' : 'deletion scheduled'}: ${name}\n`);
}

/** Prints each change of the deletion's progress. Throws if it has stalled on leases that cannot be revoked now. */
async function waitForDeletion(parent: ApiClient, entry: string, print: (text: string) => void): Promise<void> {
  let printed = '';
  for (let polls = 0; ; polls++) {
    await setTimeout(computeBackoffMs(polls, pollMsInitial, pollMsMax));
    const namespace = await readIfExists(parent, entry);
    // A namespace that is not tainted was created again under the same name.
    if (namespace?.['tainted'] !== true) return;
    const deletion = getObjectField(namespace, 'deletion');
    if (deletion === undefined) continue;
    const { mounts_remaining: mounts, leases_remaining: leases } = deletion;
    const progress = `deleting: ${formatValue(mounts)} mounts and ${formatValue(leases)} leases remain\n`;
    if (progress !== printed) print(progress);
    else requireProgress(deletion);
    printed = progress;
  }
}

function requireProgress({ stuck_leases: leases, leases_remaining: remaining, forced, paused }: JsonObject): void {
  if (forced === true) return;
  if (paused === true && remaining !== 0)
    throw new CliError(
      remoteErrorExitCode,
      'the deletion waits, because revocations are paused after a restore or recovery',
      'It continues after lockstep lease resume.',
    );
  const stuck = [leases].flat().filter(isJsonObject);
  if (stuck.length === 0) return;
  const lines = stuck.map(({ lease_id: id, error }) => `* ${formatValue(id)}: ${formatValue(error)}`);
  throw new CliError(
    remoteErrorExitCode,
    `the deletion waits for leases that cannot be revoked:\n\n${lines.join('\n')}`,
    'The cluster keeps trying. Repair the external system, or pass --force and remove these credentials yourself.',
  );
}
