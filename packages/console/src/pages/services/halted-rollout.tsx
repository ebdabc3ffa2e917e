import { isJsonObject } from '@lockstep/contract/json';
import { describeRolloutChange, listRolloutChanges, type RolloutChange } from '@lockstep/reports/rollout-changes';
import type { RolloutStatus } from '@lockstep/reports/rollout-status';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { buildKvApiPath, buildKvPolicyPath } from '../../api/kv.ts';
import { type Session, useSession } from '../../api/session.ts';
import { toApiError, useQuery } from '../../api/use-query.ts';
import { ErrorMessage } from '../../components/notices.tsx';
import { type SeenState, unknownState } from '../../api/precondition.ts';
import { readState } from '../../api/request.ts';
import { findServiceVersion, readServiceStatus, replaceService } from '../../api/services.ts';
import { RollbackDialog } from '../rollback-dialog.tsx';

interface HaltedRolloutProps {
  readonly name: string;
  readonly rollout: RolloutStatus;
  readonly onChange: () => void;
}

/** Lists the changes of a halted rollout, and offers to undo them if the token can undo them all. */
export function HaltedRollout({ name, rollout, onChange }: HaltedRolloutProps): JSX.Element {
  const session = useSession();
  const [isOpen, setOpen] = useState(false);
  const [closedCount, setClosedCount] = useState(0);
  const changes = listRolloutChanges(rollout);
  const steps = changes.flatMap((change) => planRollback(session, name, change) ?? []);
  const canRollBack = steps.length > 0 && steps.length === changes.length;
  const [seen, readAgain] = useQuery(JSON.stringify([changes, canRollBack, closedCount]), async (signal) => {
    if (!canRollBack) return undefined;
    const read = await Promise.all(steps.map((step) => step.readState(signal)));
    // The states are newer than `rollout`, so they could include a deletion that the page does not show.
    const latest = (await readServiceStatus(session.request, name, signal)).rollout;
    if (latest?.newest.id === rollout.newest.id) return read;
    onChange();
    return undefined;
  });
  // Each refresh of the page repeats a read that has failed.
  useEffect(() => {
    if (seen.kind === 'failed') readAgain();
  }, [rollout]);
  /** The state of each step's object when the page showed these changes. */
  const states = seen.kind === 'loaded' ? seen.value : undefined;
  /** A further attempt in the same dialog starts at the step that failed, and can force only that step. */
  const restoredCount = useRef(0);
  const rollBack = async (force: boolean): Promise<void> => {
    const first = restoredCount.current;
    for (const [at, { description, run }] of [...steps.entries()].slice(first)) {
      await run(states?.[at] ?? unknownState, force && at === first).catch((error: unknown) => {
        const restored = steps.slice(0, at).map((step) => `Restored ${step.description}. `);
        throw new Error(
          `${restored.join('')}Could not restore ${description}: ${toApiError(error).message.replace(/\.$/, '')}. Cancel to see the current state.`,
          { cause: error },
        );
      });
      restoredCount.current = at + 1;
    }
  };
  return (
    <section class="notice refused" aria-label="Rollout">
      <strong>The rollout is halted</strong>
      {changes.map((change) => (
        <p>It changes {describeRolloutChange(change)}.</p>
      ))}
      {canRollBack ? (
        <p>
          <button type="button" disabled={states === undefined} onClick={() => setOpen(true)}>
            Roll back
          </button>
        </p>
      ) : (
        <p class="muted">A rollback needs an earlier version of all that changed, and permission to update it.</p>
      )}
      {seen.kind === 'failed' ? <ErrorMessage text={`Cannot prepare a rollback: ${seen.error.message}`} /> : null}
      {isOpen ? (
        <RollbackDialog
          question={`Roll back ${name}?`}
          onRollBack={rollBack}
          onClose={() => {
            restoredCount.current = 0;
            setOpen(false);
            setClosedCount(closedCount + 1);
            onChange();
          }}
        >
          This restores {steps.map(({ description }) => description).join(' and ')}, and starts a new rollout.
          {changes.some(({ path }) => path !== undefined)
            ? ' Every reader of a restored secret gets its earlier value.'
            : ''}
          {changes.some(({ path }) => path === undefined)
            ? " Change the service's file too, or lockstep apply will undo this."
            : ''}
        </RollbackDialog>
      ) : null}
    </section>
  );
}

interface RollbackStep {
  readonly description: string;
  readonly readState: (signal: AbortSignal) => Promise<SeenState>;
  /** Also writes with check-and-set, so that a correction made since the page was loaded is not undone. */
  readonly run: (precondition: SeenState, force: boolean) => Promise<unknown>;
}

/** Returns undefined if a version is missing, or if the token may not write. */
function planRollback(
  { request, mounts, permissions }: Session,
  name: string,
  { path, from, to }: RolloutChange,
): RollbackStep | undefined {
  const description = `version ${from} of ${path ?? 'the definition'}`;
  if (path === undefined) {
    const servicePath = `sys/services/${name}`;
    const run = async (precondition: SeenState): Promise<void> => {
      const definition = (await findServiceVersion(request, name, from))?.definition;
      if (!isJsonObject(definition)) throw new Error('that version is no longer kept');
      await replaceService(request, name, { ...definition, cas: to }, precondition);
    };
    return permissions.can(servicePath, 'update')
      ? { description, readState: (signal) => readState(request, servicePath, signal), run }
      : undefined;
  }
  const found = mounts.find((mount) => path.startsWith(`${mount.path}/`));
  if (found === undefined || from === 0 || to === 0) return undefined;
  const mount = { ...found, description: '', isVersioned: true };
  const secret = path.slice(found.path.length + 1);
  if (!permissions.can(buildKvPolicyPath(mount, 'data', secret), 'update')) return undefined;
  const stateKind = permissions.can(buildKvPolicyPath(mount, 'metadata', secret), 'read') ? 'metadata' : 'data';
  return {
    description,
    readState: (signal) => readState(request, buildKvApiPath(mount, stateKind, secret), signal),
    run: (precondition, force) => {
      const body = { version: from, options: { cas: to, ...(force && { force }) } };
      return request(buildKvApiPath(mount, 'rollback', secret), { method: 'POST', precondition, body });
    },
  };
}
