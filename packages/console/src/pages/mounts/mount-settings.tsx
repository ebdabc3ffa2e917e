import type { ProposedChange } from '@lockstep/reports/access-reports';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { canReadReport, mayDeny } from '../../api/access-reports.ts';
import { buildEnableBody, getMountSystemPath, type Mount, readMountForm } from '../../api/mounts.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { ConfirmButton, ConfirmDialog } from '../../components/confirm-button.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { declareMount } from '../../forms/cluster-file.ts';
import { GeneratedForm } from '../../forms/generated-form.tsx';
import { navigate } from '../../router.ts';
import { getMountListLink } from './mount-list.tsx';

interface MountSettingsProps {
  readonly mount: Mount;
  readonly onChange: () => void;
}

/** Tunes or disables a mount. */
export function MountSettings({ mount, onChange }: MountSettingsProps): JSX.Element {
  const { request, permissions } = useSession();
  const { path, type, settings } = mount;
  const mountClass = path.startsWith('auth/') ? 'auth' : 'secret';
  const [form] = useQuery(mountClass, (signal) => readMountForm(request, mountClass, signal));
  const systemPath = decodeURIComponent(getMountSystemPath(path));
  const isTunable = ({ name }: { readonly name: string }): boolean =>
    name !== 'type' && (mount.isPlugin || !name.startsWith('plugin_'));
  const [isSaved, setSaved] = useState(false);
  const [pending, setPending] = useState<ProposedChange>();
  const save = async ({ fields }: ProposedChange): Promise<void> => {
    await request(`${getMountSystemPath(path)}/tune`, { method: 'POST', body: fields });
    setSaved(true);
    onChange();
  };
  return (
    <>
      <QueryResult query={form} resource="the mount settings">
        {(schema) => (
          <GeneratedForm
            form={{ ...schema, fields: schema.fields.filter(isTunable) }}
            stored={settings}
            submitLabel="Save"
            savePath={`${systemPath}/tune`}
            declare={({ changes }) => declareMount(path, buildEnableBody({ type, ...settings, ...changes }))}
            onSubmit={async ({ changes }) => {
              setSaved(false);
              const change: ProposedChange = { operation: 'write', path: `${systemPath}/tune`, fields: changes };
              if (canReadReport(permissions, 'impact') && (await mayDeny(request, change))) setPending(change);
              else await save(change);
            }}
          />
        )}
      </QueryResult>
      {pending === undefined ? null : (
        <ConfirmDialog
          label="Save"
          question={`Tune ${path}/?`}
          change={pending}
          onConfirm={() => save(pending)}
          onClose={() => setPending(undefined)}
        />
      )}
      {isSaved ? (
        <p class="verdict" role="status">
          The settings are saved.
        </p>
      ) : null}
      {path === 'auth/token' || !permissions.can(systemPath, 'delete') ? null : (
        <DisableButton path={path} mountClass={mountClass} />
      )}
    </>
  );
}

function DisableButton({
  path,
  mountClass,
}: {
  readonly path: string;
  readonly mountClass: 'auth' | 'secret';
}): JSX.Element {
  const { request } = useSession();
  return (
    <ConfirmButton
      label="Disable this mount"
      question={`Disable ${path}/?`}
      confirmation={path}
      change={{ operation: 'delete', path: decodeURIComponent(getMountSystemPath(path)) }}
      onConfirm={async () => {
        await request(getMountSystemPath(path), { method: 'DELETE' });
        navigate(getMountListLink(mountClass).href);
      }}
    >
      This deletes all of its data and revokes its {mountClass === 'auth' ? 'tokens' : 'leases'}. It cannot be undone.
    </ConfirmButton>
  );
}
