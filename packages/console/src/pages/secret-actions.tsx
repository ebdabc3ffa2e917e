// The buttons that delete and restore a secret or one of its versions.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { buildKvApiPath, buildKvPolicyPath, type KvMount } from '../api/kv.ts';
import type { SeenState } from '../api/precondition.ts';
import { useSession } from '../api/session.ts';
import { ActionButton } from '../components/action.tsx';
import { ConfirmButton } from '../components/confirm-button.tsx';
import { IfAllowed } from '../components/if-allowed.tsx';
import { buildLink, navigate } from '../router.ts';
import { RollbackDialog } from './rollback-dialog.tsx';

interface SecretActionProps {
  readonly mount: KvMount;
  readonly name: string;
  readonly state: SeenState;
}

interface VersionActionProps extends SecretActionProps {
  readonly version: number;
  readonly onDone: () => void;
}

/** Names a secret in a question. Several mounts may have a secret with the same name. */
const formatSecretPath = (mount: KvMount, name: string): string => `${mount.path}/${name}`;

export function DeletePermanentlyButton({ mount, name, state }: SecretActionProps): JSX.Element {
  const { request } = useSession();
  const path = buildKvPolicyPath(mount, 'metadata', name);
  return (
    <IfAllowed path={path} to="delete">
      <span class="permanent">
        <ConfirmButton
          label="Delete permanently"
          question={`Permanently delete ${formatSecretPath(mount, name)}?`}
          confirmation={name}
          change={{ operation: 'delete', path }}
          onConfirm={async () => {
            await request(buildKvApiPath(mount, 'metadata', name), { method: 'DELETE', precondition: state });
            navigate(buildLink('secrets', [mount.path, ...name.split('/').slice(0, -1), '']));
          }}
        >
          This deletes the secret{mount.isVersioned ? ' with all its versions and metadata' : ''}. It cannot be undone.
        </ConfirmButton>
      </span>
    </IfAllowed>
  );
}

/** `version` is the latest, or 0 if its number is unknown. */
export function DeleteLatestButton({ mount, name, state, version, onDone }: VersionActionProps): JSX.Element {
  const { request } = useSession();
  const path = buildKvPolicyPath(mount, 'data', name);
  return (
    <IfAllowed path={path} to="delete">
      <ConfirmButton
        label="Delete latest version"
        question={`Delete ${version === 0 ? 'the latest version' : `version ${version}`} of ${formatSecretPath(mount, name)}?`}
        change={{ operation: 'delete', path }}
        onConfirm={async () => {
          await request(buildKvApiPath(mount, 'data', name), { method: 'DELETE', precondition: state });
          onDone();
        }}
      >
        Clients can no longer read the secret, and do not get an earlier version. The version can be undeleted.
      </ConfirmButton>
    </IfAllowed>
  );
}

/** Deletes a live version, or undeletes a deleted one. */
export function VersionButton(props: VersionActionProps & { readonly isDeleted: boolean }): JSX.Element | null {
  const { mount, name, state, version, isDeleted, onDone } = props;
  const { request, permissions } = useSession();
  const kind = isDeleted ? 'undelete' : 'delete';
  const path = buildKvPolicyPath(mount, kind, name);
  if (!permissions.can(path, 'update')) return null;
  const body = { versions: [version] };
  const change = async (): Promise<void> => {
    await request(buildKvApiPath(mount, kind, name), { method: 'POST', precondition: state, body }).finally(onDone);
  };
  return isDeleted ? (
    <ActionButton label={`Undelete version ${version}`} onAction={change}>
      Undelete
    </ActionButton>
  ) : (
    <ConfirmButton
      label="Delete"
      name={`version ${version}`}
      question={`Delete version ${version} of ${formatSecretPath(mount, name)}?`}
      change={{ operation: 'write', path, fields: body }}
      onConfirm={change}
    >
      Clients can no longer read this version. It can be undeleted.
    </ConfirmButton>
  );
}

/** Writes an earlier version again, and opens the new one. `current` is the latest version. */
export function RollbackButton(
  props: SecretActionProps & { readonly version: number; readonly current: number },
): JSX.Element {
  const { mount, name, state, version, current } = props;
  const { request } = useSession();
  const [isOpen, setOpen] = useState(false);
  return (
    <IfAllowed path={buildKvPolicyPath(mount, 'data', name)} to="update">
      <button type="button" class="quiet" aria-label={`Roll back to version ${version}`} onClick={() => setOpen(true)}>
        Roll back
      </button>
      {isOpen ? (
        <RollbackDialog
          question={`Roll ${formatSecretPath(mount, name)} back to version ${version}?`}
          onClose={() => setOpen(false)}
          onRollBack={async (force) => {
            const body = { version, options: { cas: current, ...(force && { force }) } };
            await request(buildKvApiPath(mount, 'rollback', name), { method: 'POST', precondition: state, body });
            navigate(buildLink('secrets', [mount.path, ...name.split('/')]));
          }}
        >
          This writes the fields of version {version} as version {current + 1}, which clients then read.
          {version === current - 1 ? ' It undoes the last write, even if a service needs a field of that write.' : ''}
        </RollbackDialog>
      ) : null}
    </IfAllowed>
  );
}
