import { type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { ignoreUpdates } from '@lockstep/contract/read-set';
import { readWriteJournalHeader, listPathsWrittenAfter } from '@lockstep/engine-system/forwarding/journal';
import { isMountForwarded } from '@lockstep/engine-system/forwarding/records';
import {
  type ForwardingFact,
  forwardingFacts,
  type StoredJournal,
} from '@lockstep/engine-system/forwarding/facts.generated';
import { clusterMounts } from '@lockstep/storage/mounts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';

// While the importer copies a mount, clients keep writing to the source Vault through this cluster. The migration
// journal lists those writes so that none is lost. Once the journal has started, a write is acknowledged only after it
// is journaled. The mount switches to this cluster only after the importer has read the whole journal.

/**
 * Records a forwarded write in the migration journal. Call it after the source Vault responds and before responding to
 * the client.
 *
 * @throws {LockstepError} `outcome-unknown` if the mount may have been migrated without this write.
 */
export async function recordForwardedWrite(runtime: LogWriter, mount: string, path: string): Promise<void> {
  const reason = 'the source Vault took this write, but its mount may have moved without it: read before writing again';
  const isSafe = await appendToJournal(runtime, mount, path).catch((cause: unknown) => {
    throw cause instanceof LockstepError ? new LockstepError('outcome-unknown', reason, { cause }) : cause;
  });
  if (!isSafe) throw new LockstepError('outcome-unknown', reason);
}

async function appendToJournal(runtime: LogWriter, mount: string, path: string): Promise<boolean> {
  const deadline = performance.now() + requestDeadlineMs;
  await runtime.confirmRead(deadline);
  const state = runtime.state(clusterMounts.forwarding);
  if (readWriteJournalHeader(state, mount) === undefined) return isMountForwarded(state, mount);
  const fact = forwardingFacts.encode({ type: 'writeJournaled', mount, path });
  const facts = [{ mount: clusterMounts.forwarding, factVersion: runtime.factVersion, fact }];
  const [result] = await runtime.recordFacts({ facts, expects: [] }, deadline);
  return result?.['forwarded'] === true;
}

/** Returns the `sys/forwarding/journal` routes, which `lockstep import vault --switch` uses. */
export function migrationJournalRoutes(): readonly Route<ForwardingFact>[] {
  const route = createRouteFactory<ForwardingFact>();
  const common = { path: 'forwarding/journal/:path*', needsSudo: true };
  const path = textField({ description: 'Path of a forwarded mount', required: true });
  return [
    route.reviewed({
      ...common,
      operation: 'write',
      summary: 'Start a new journal of the writes that are forwarded for a mount',
      fields: { path },
      handle: (call, fields) => {
        const mount = `${fields.path}/`;
        if (!isMountForwarded(call.state, mount))
          throw new LockstepError('failed-precondition', `${mount} is not forwarded`);
        const id = call.random(8).toString('hex');
        return {
          facts: [{ type: 'journalStarted', mount, id }],
          reply: { data: { cursor: formatCursor({ id, count: 0 }) } },
        };
      },
    }),
    route.harmless({
      ...common,
      operation: 'read',
      summary: 'List the paths written after a cursor, and return the next cursor',
      fields: { path, cursor: textField({ description: 'Cursor from the previous response', required: true }) },
      handle: ({ state }, fields) => ({ reply: { data: readAfter(state, `${fields.path}/`, fields.cursor) } }),
    }),
    route.reviewed({
      ...common,
      operation: 'delete',
      summary: 'End the journal of a mount',
      fields: { path },
      handle: ({ state }, fields) => {
        const mount = `${fields.path}/`;
        return {
          facts:
            readWriteJournalHeader(ignoreUpdates(state, 'each forwarded write updates the journal'), mount) ===
            undefined
              ? []
              : [{ type: 'journalEnded', mount }],
          reply: {},
        };
      },
    }),
  ];
}

export function requireNoForwardedWritesSince(state: ReadableState, mount: string, cursor: string): void {
  if (readAfter(state, mount, cursor).paths.length > 0)
    throw new LockstepError('failed-precondition', `${mount} was written after this cursor`);
}

/**
 * Reads the migration journal after a cursor. Throws `failed-precondition` if some of those writes are missing from it.
 */
function readAfter(
  state: ReadableState,
  mount: string,
  cursor: string,
): { readonly cursor: string; readonly paths: readonly string[] } {
  const [, id, count] = /^(\w+)-(\d{1,15})$/.exec(cursor) ?? [];
  const journal = readWriteJournalHeader(state, mount);
  if (journal === undefined || journal.id !== id)
    throw new LockstepError('failed-precondition', `the journal of ${mount} has ended, or another switch restarted it`);
  const paths = listPathsWrittenAfter(state, mount, Number(count));
  if (paths === undefined)
    throw new LockstepError('failed-precondition', `${mount} was written faster than its journal was read`);
  return { cursor: formatCursor(journal), paths };
}

function formatCursor({ id, count }: StoredJournal): string {
  return `${id}-${count}`;
}
