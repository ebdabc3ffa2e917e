import { isJsonObject } from '@lockstep/contract/json';
import { describeRolloutChange, listRolloutChanges, type RolloutChange } from '@lockstep/reports/rollout-changes';
import type { RolloutStatus } from '@lockstep/reports/rollout-status';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asObjectArray } from '../../api/fields.ts';
import { buildKvApiPath, buildKvPolicyPath } from '../../api/kv.ts';
import { type Session, useSession } from '../../api/session.ts';
import { toApiError } from '../../api/use-query.ts';
import { ConfirmDialog } from '../../components/confirm-button.tsx';

interface HaltedRolloutProps {
  readonly name: string;
  readonly rollout: RolloutStatus;
  readonly onChange: () => void;
}

/** Lists the changes of a halted rollout, and offers to undo them if the token can undo them all. */
export function HaltedRollout({ name, rollout, onChange }: HaltedRolloutProps): JSX.Element {
  const session = useSession();
  const [isOpen, setOpen] = useState(false);
  const changes = listRolloutChanges(rollout);
  const steps = changes.flatMap((change) => planRollback(session, name, change) ?? []);
  const rollBack = async (): Promise<void> => {
    for (const [at, { description, run }] of steps.entries())
      await run().catch((error: unknown) => {
        const restored = steps.slice(0, at).map((step) => `Restored ${step.description}. `);
        throw new Error(
          `${restored.join('')}Could not restore ${description}: ${toApiError(error).message}. Cancel to see the current state.`,
        );
      });
  };
  return (
    <section class="notice refused" aria-label="Rollout">
      <strong>The rollout is halted</strong>
      {changes.map((change) => (
        <p>It changes {describeRolloutChange(change)}.</p>
      ))}
      {steps.length > 0 && steps.length === changes.length ? (
        <p>
          <button type="button" onClick={() => setOpen(true)}>
            Roll back
          </button>
        </p>
      ) : (
        <p class="muted">A rollback needs an earlier version of all that changed, and permission to update it.</p>
      )}
      {isOpen ? (
        <ConfirmDialog
          label="Roll back"
          question={`Roll back ${name}?`}
          isDangerous={false}
          onConfirm={rollBack}
          onClose={() => {
            setOpen(false);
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
        </ConfirmDialog>
      ) : null}
    </section>
  );
}

interface RollbackStep {
  readonly description: string;
  /** Writes with check-and-set, so that a correction made since the page was loaded is not undone. */
  readonly run: () => Promise<unknown>;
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
    const run = async (): Promise<unknown> => {
      const { data } = await request('sys/history', { query: { path: servicePath } });
      const definition = asObjectArray(data['versions']).find(({ version }) => version === from)?.['data'];
      if (!isJsonObject(definition)) throw new Error('that version is no longer kept');
      return await request(servicePath, { method: 'POST', body: { ...definition, cas: to } });
    };
    return permissions.can(servicePath, 'update') ? { description, run } : undefined;
  }
  const found = mounts.find((mount) => path.startsWith(`${mount.path}/`));
  if (found === undefined || from === 0 || to === 0) return undefined;
  const mount = { ...found, description: '', isVersioned: true };
  const secret = path.slice(found.path.length + 1);
  if (!permissions.can(buildKvPolicyPath(mount, 'data', secret), 'update')) return undefined;
  const body = { version: from, options: { cas: to } };
  return { description, run: () => request(buildKvApiPath(mount, 'rollback', secret), { method: 'POST', body }) };
}
